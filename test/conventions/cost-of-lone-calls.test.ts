/** Counts what one call costs when no other call is in flight. Unlike times, the counts are exact on any machine. */
import { createHook } from 'node:async_hooks';
import { Socket } from 'node:net';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { Mutex } from '../../src/entries/coordination.ts';
import { openStoreClient, openStoreReplica } from '../../src/entries/coordination/embedded.ts';
import type { Clock } from '../../src/entries/core.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { RedisRateLimiter, SqlRateLimiter } from '../../src/entries/resilience.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../src/entries/rpc.ts';
import { postgresDatabase } from '../../src/entries/sql.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { LocalChannel } from '../../src/transport/port.ts';

type Counters = Record<string, () => number>;

const MEMBERS = { a: null, b: null, c: null };

afterEach(() => void vi.restoreAllMocks());

function callsOf(object: object, name: string): () => number {
  const spy = vi.spyOn(object as Record<string, () => unknown>, name);
  return () => spy.mock.calls.length;
}

/** Counts the immediates and timers of the real event loop. */
function eventLoopCounters(): Counters {
  const created: Record<string, number> = { Immediate: 0, Timeout: 0 };
  const hook = createHook({ init: (_id, kind) => void (kind in created && created[kind]!++) }).enable();
  onTestFinished(() => void hook.disable());
  return { turns: () => created.Immediate!, timers: () => created.Timeout! };
}

/** The median counts of a call in a steady series. The median leaves out heartbeats and shared timers. */
async function countsOf(counters: Counters, call: () => Promise<unknown>): Promise<Record<string, number>> {
  const samples: number[][] = [];
  for (let count = 0; count < 61; count++) {
    const before = Object.values(counters).map((read) => read());
    await call();
    samples.push(Object.values(counters).map((read, at) => read() - before[at]!));
  }
  const median = (at: number) => samples.map((sample) => sample[at]!).sort((a, b) => a - b)[30]!;
  return Object.fromEntries(Object.keys(counters).map((name, at) => [name, median(at)]));
}

/** Three members on a fast virtual network. As a real clock does, theirs advances between two readings. */
function virtualCluster() {
  const time = new VirtualClock();
  let readings = 0;
  const clock: Clock = {
    now: () => time.now() + readings++ / 1e9,
    wall: () => time.wall(),
    after: (ms, callback) => time.after(ms, callback),
    soon: (callback) => time.soon(callback),
  };
  const network = new MemoryNetwork({ clock: time, latencyMs: 0.01, codec: messagePackCodec() });
  const options = Object.keys(MEMBERS).map((id, seed) => {
    return { transport: network.transport(id), journal: new MemoryJournal(), members: MEMBERS, clock, seed };
  });
  async function run<Result>(work: Promise<Result>, stepMs = 10): Promise<Result> {
    let isDone = false;
    const result = work.finally(() => (isDone = true));
    while (!isDone) await time.run(stepMs);
    return result;
  }
  const count = (call: () => Promise<unknown>) => {
    const counters = {
      messages: callsOf(LocalChannel.prototype, 'trySend'),
      fsyncs: callsOf(MemoryJournal.prototype, 'append'),
      turns: callsOf(clock, 'soon'),
      timers: callsOf(clock, 'after'),
      abortListeners: callsOf(AbortSignal.prototype, 'addEventListener'),
    };
    return run(countsOf(counters, call), 0.1);
  };
  const closeAtEnd = (parts: readonly { close(): Promise<void> }[]) =>
    onTestFinished(async () => void (await run(Promise.all(parts.map((part) => part.close())))));
  return { clock, network, options, run, count, closeAtEnd };
}

async function openStore() {
  const cluster = virtualCluster();
  const members = await cluster.run(Promise.all(cluster.options.map((options) => openStoreReplica(options))));
  const transport = cluster.network.transport('client');
  const store = openStoreClient({ transport, members: Object.keys(MEMBERS), clock: cluster.clock });
  cluster.closeAtEnd([store, ...members]);
  await cluster.run(new Mutex(store, 'first').run(() => {}));
  return { store, count: cluster.count };
}

it('a Raft proposal takes one round trip to each follower, and one fsync on each member', async () => {
  const { options, run, count, closeAtEnd } = virtualCluster();
  const stateMachine = {
    apply: (commands: readonly unknown[]) => commands.map(() => null),
    snapshot: () => [],
    restore: async () => {},
  };
  const nodes = await run(Promise.all(options.map((each) => RaftNode.open({ ...each, stateMachine }))));
  closeAtEnd(nodes);
  await run(Promise.all(nodes.map((node) => node.ready())));
  const leader = nodes.find((node) => node.status().role === 'leader')!;
  const counts = await count(() => leader.propose(Uint8Array.of(1)));
  expect(counts).toEqual({ messages: 4, fsyncs: 3, turns: 5, timers: 0, abortListeners: 0 });
});

it("a store's put adds only the client's round trip to the cost of a proposal", async () => {
  const { store, count } = await openStore();
  const counts = await count(() => store.put('key', 'value'));
  expect(counts).toEqual({ messages: 6, fsyncs: 3, turns: 5, timers: 0, abortListeners: 0 });
});

it('taking and releasing a free lock takes two commits', async () => {
  const { store, count } = await openStore();
  const counts = await count(async () => (await new Mutex(store, 'lock').lock()).release());
  expect(counts).toEqual({ messages: 12, fsyncs: 6, turns: 10, timers: 0, abortListeners: 1 });
});

it('an RPC over TCP takes one write on each side, and neither a timer nor another turn', async () => {
  const echo = defineService('echo', { say: method({ input: type<string>(), output: type<string>() }) });
  await using serving = await openTcpTransport({ id: 'server', cluster: 'c', listen: { host: '127.0.0.1', port: 0 } });
  const addresses = { server: serving.address! };
  await using transport = await openTcpTransport({ id: 'client', cluster: 'c', listen: null, addresses });
  await using server = rpcServer({ services: [implement(echo, { say: (text) => text })] });
  server.listen(serving);
  await using client = rpcClient({ transport, servers: ['server'] });
  await client.ready();
  const counters = { writes: callsOf(Socket.prototype, 'write'), ...eventLoopCounters() };
  expect(await countsOf(counters, () => client.service(echo).say('hello'))).toEqual({ writes: 2, turns: 0, timers: 0 });
});

const LIMIT = { name: 'api', limit: 1000, windowMs: 1000, whenAway: 'refuse' } as const;

it('a rate limiter on Redis sends one script, without waiting for another turn', async () => {
  const redis = { eval: async () => 0 };
  const counters = { requests: callsOf(redis, 'eval'), ...eventLoopCounters() };
  const limiter = new RedisRateLimiter({ ...LIMIT, redis });
  expect(await countsOf(counters, () => limiter.consume('ann'))).toEqual({ requests: 1, turns: 0, timers: 0 });
});

it('a rate limiter on PostgreSQL sends one statement, and times only its wait for the pool', async () => {
  const client = {
    query: async (text: string, [id]: unknown[]) => ({
      rows: /^INSERT|AS size/.test(text) ? [{ id, debt: 0, size: 0 }] : [],
    }),
    release() {},
  };
  const counters = {
    statements: callsOf(client, 'query'),
    abortListeners: callsOf(AbortSignal.prototype, 'addEventListener'),
    ...eventLoopCounters(),
  };
  const pool = { options: { max: 10 }, connect: async () => client };
  const limiter = new SqlRateLimiter({ ...LIMIT, database: postgresDatabase(pool) });
  const counts = await countsOf(counters, () => limiter.consume('ann'));
  expect(counts).toEqual({ statements: 1, abortListeners: 0, turns: 1, timers: 1 });
});
