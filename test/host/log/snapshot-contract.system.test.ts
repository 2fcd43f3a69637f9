import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { AnyStateMachine, LogNodeOptions, LogNodeStatus, ReplicatedLog } from '../../../src/entries/host.ts';
import { plainCommand, withSessions } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';

type Node = Required<Pick<ReplicatedLog, 'propose' | 'read' | 'ready' | 'snapshot' | 'close'>> & {
  status(): LogNodeStatus;
};
type Open = (options: LogNodeOptions<unknown, AnyStateMachine>) => Promise<Node>;

const logs: Record<string, Open> = {
  Raft: (options) => RaftNode.open(options),
  Zab: (options) => ZabNode.open(options),
  'primary-backup': (options) => openOnStore(options as LogNodeOptions),
  'Multi-Paxos': (options) => MultiPaxosNode.open(options),
  sessions: (options) => RaftNode.open({ ...options, stateMachine: withSessions(options.stateMachine) }),
};

/** Three counters, which each command increments in place. */
class Counters {
  readonly bytes = Uint8Array.of(0, 10, 20);
  readonly list = [this.bytes.slice()];

  readonly apply = (commands: readonly unknown[]): null[] => {
    this.bytes.set(this.bytes.map((count) => count + commands.length));
    this.list[0] = this.bytes.slice();
    return commands.map(() => null);
  };

  readonly restore = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    const read: number[] = [];
    for await (const chunk of chunks) read.push(...chunk);
    this.bytes.set(read);
  };
}

function* throughOneBuffer(bytes: Uint8Array): Generator<Uint8Array> {
  const buffer = new Uint8Array(1);
  for (const byte of bytes) yield buffer.fill(byte);
}

type Pause = (ms: number) => Promise<void>;

async function* slowChunks(bytes: Uint8Array, pause: Pause, ms = 10): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at++) yield pause(ms).then(() => bytes.slice(at, at + 1));
}

type Methods = (state: Counters, pause: Pause) => Partial<AnyStateMachine>;

const plain: Methods = ({ bytes, restore }) => ({ snapshot: () => bytes, restore });
const applyOnly: Methods = () => ({});
const hanging: Methods = ({ restore }) => ({ snapshot: () => new Promise<never>(() => {}), restore });

const forms: Record<string, Methods> = {
  'bare bytes': plain,
  'a list of live bytes': ({ bytes, restore }) => ({ restore, snapshot: () => [bytes] }),
  'a live list': ({ list, restore }) => ({ restore, snapshot: () => list }),
  'a promise': ({ bytes, restore }, pause) => ({ restore, snapshot: () => pause(10).then(() => [bytes]) }),
  'a generator that reuses its buffer': ({ bytes, restore }) => ({ restore, snapshot: () => throughOneBuffer(bytes) }),
  'an async generator': ({ bytes, restore }, pause) => ({ restore, snapshot: () => slowChunks(bytes, pause) }),
  'a stream': ({ bytes, restore }, pause) => ({ restore, snapshot: () => Readable.from(slowChunks(bytes, pause)) }),
  'a generator that freezes a copy': ({ bytes, restore }, pause) => ({
    restore,
    snapshotIsFrozen: true,
    async *snapshot() {
      yield* slowChunks(bytes.slice(), pause);
    },
  }),
};

/** Creates a cluster on a virtual clock. Journals survive restarts. */
function clusterOf(open: Open, ids = ['a'], more = {}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const stores = new Map(ids.map((id) => [id, new MemoryStore()]));
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  const warnings: string[] = [];
  const errors: unknown[] = [];
  const log = (_: string, message: string): void => void warnings.push(message);
  const shared = { clock, members, log, onError: (error: unknown) => errors.push(error), seed: 1, ...more };

  async function settled<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    for (let step = 0; !isSettled; step++) {
      if (step === 1000) throw new Error('the call hangs');
      await clock.run(50);
      await new Promise(setImmediate); // for streams
    }
    return promise;
  }

  async function start(methods: Methods, id = 'a') {
    const state = new Counters();
    const pause: Pause = (ms) => new Promise((resolve) => clock.after(ms, resolve));
    const stateMachine = { apply: state.apply, ...methods(state, pause) };
    const journal = new MemoryJournal({ store: stores.get(id)! });
    const transport = network.transport(id);
    const node = await open({ ...shared, transport, journal, stateMachine });
    if (ids.length === 1) await settled(node.ready());
    const add = (count: number) =>
      settled(Promise.all(Array.from({ length: count }, () => node.propose(plainCommand(Uint8Array.of(1))))));
    return {
      id,
      node,
      journal,
      add,
      counts: () => [...state.bytes],
      stop: () => node.close().then(() => transport.close()),
    };
  }

  return { clock, network, warnings, errors, settled, start };
}

async function skipIfCurrent(chunks: AsyncIterable<Uint8Array>, isCurrent = true): Promise<void> {
  if (!isCurrent) await new Counters().restore(chunks);
}

const failure = (text: string) => ({ code: 'state-machine', message: expect.stringContaining(text) as string });

describe.each(Object.entries(logs))('%s', (_, open) => {
  async function afterThreeCommands(methods: Methods, more = {}) {
    const cluster = clusterOf(open, ['a'], more);
    const member = await cluster.start(methods);
    await member.add(3);
    const restarted = async (next = methods) => (await member.stop().then(() => cluster.start(next))).counts();
    return { ...cluster, ...member, restarted };
  }

  /** Starts three members, one of which misses the last 9 of 12 commands. */
  async function withLaggard(methods: Methods, laggardMethods: Methods, more = {}) {
    const ids = ['a', 'b', 'c'];
    const cluster = clusterOf(open, ids, { trailingEntries: 0, maxTrailingEntries: 0, ...more });
    const all = await Promise.all(ids.map((id) => cluster.start(methods, id)));
    await cluster.settled(Promise.all(all.map(({ node }) => node.ready())));
    const leader = all.find(({ id, node }) => node.status().leader === id)!;
    const follower = all.find((member) => member !== leader)!;
    const others = all.filter((member) => member !== follower);
    await follower.stop();
    const laggard = await cluster.start(laggardMethods, follower.id);
    await leader.add(3);
    await cluster.settled(laggard.node.ready());
    for (const { id } of others) cluster.network.disconnect(id, laggard.id);
    await leader.add(9);
    const cutLogs = () =>
      cluster.settled(Promise.all(others.map(({ node }) => node.read().then(() => node.snapshot()))));
    const rejoin = async () => {
      for (const { id } of others) cluster.network.connect(id, laggard.id);
      await cluster.clock.run(3000);
    };
    return { ...cluster, laggard, cutLogs, rejoin };
  }

  it.each(Object.entries(forms))(
    'stores a consistent snapshot from %s, and keeps applying during the write',
    async (_, form) => {
      const { node, journal, add, settled, restarted, warnings } = await afterThreeCommands(form);
      const disk = Promise.withResolvers<void>();
      const checkpoint = journal.checkpoint.bind(journal);
      async function* late(chunks: AsyncIterable<Uint8Array>) {
        await disk.promise;
        yield* chunks;
      }
      journal.checkpoint = (group, chunks, options) => checkpoint(group, late(chunks), options);
      const taken = node.snapshot();
      await add(4);
      disk.resolve();
      await settled(taken);
      expect(await restarted()).toEqual([7, 17, 27]);
      expect(warnings).toEqual([]);
    },
  );

  it('stores a slow but progressing snapshot, and suggests `snapshotIsFrozen` once', async () => {
    const slow: Methods = ({ bytes, restore }, pause) => ({
      restore,
      snapshot: () => slowChunks(bytes.slice(), pause, 3000),
    });
    const { node, add, restarted, warnings } = await afterThreeCommands(slow);
    await Promise.all([node.snapshot(), add(4)]);
    expect(await restarted()).toEqual([7, 17, 27]);
    expect(warnings).toEqual([expect.stringContaining('snapshotIsFrozen')]);
  });

  it('abandons a hung snapshot only when the snapshot blocks a command', async () => {
    const { node, clock, add, errors, restarted } = await afterThreeCommands(hanging);
    node.snapshot().catch((error: unknown) => errors.push(error));
    await clock.run(8000);
    expect(errors).toEqual([]);
    await add(1);
    expect(errors).toMatchObject([failure('no progress')]);
    expect(node.status().lastSnapshot).toBeNull();
    expect(await restarted(applyOnly)).toEqual([4, 14, 24]);
  });

  it('keeps applying commands while a frozen snapshot hangs', async () => {
    const frozen: Methods = (...args) => ({ ...hanging(...args), snapshotIsFrozen: true });
    const { add, errors, warnings } = await afterThreeCommands(frozen, { snapshotEveryBytes: 3 });
    await add(4);
    expect([...errors, ...warnings]).toEqual([]);
  });

  it('closes while a snapshot hangs', async () => {
    const { node, clock, restarted } = await afterThreeCommands(hanging);
    const taken = node.snapshot().catch((error: unknown) => error);
    await clock.run(10);
    expect(await restarted()).toEqual([3, 13, 23]);
    expect(await taken).toMatchObject({ code: 'closed' });
  });

  it('never compacts the log if the state machine has only `apply`', async () => {
    const { node, settled, restarted, errors, warnings } = await afterThreeCommands(applyOnly, {
      snapshotEveryEntries: 2,
    });
    await expect(settled(node.snapshot())).rejects.toMatchObject(failure('add snapshot and restore'));
    expect(await restarted()).toEqual([3, 13, 23]);
    expect([...errors, ...warnings]).toEqual([]);
  });

  it('catches a follower up from the log if state machines have only `apply`', async () => {
    const { laggard, rejoin } = await withLaggard(applyOnly, applyOnly, { snapshotEveryEntries: 2 });
    await rejoin();
    expect(laggard.counts()).toEqual([12, 22, 32]);
  });

  it('fails a follower that receives a snapshot but has no `restore`', async () => {
    const { cutLogs, rejoin } = await withLaggard(plain, applyOnly);
    await cutLogs();
    expect(await uncaughtDuring(rejoin)).toContainEqual(expect.objectContaining(failure('has no restore')));
  });

  it.each([false, true])(
    'installs an incoming snapshot while a local snapshot hangs (frozen: %s)',
    async (snapshotIsFrozen) => {
      const { laggard, cutLogs, rejoin, clock } = await withLaggard(plain, (...args) => ({
        ...hanging(...args),
        snapshotIsFrozen,
      }));
      await cutLogs();
      laggard.node.snapshot().catch(() => {});
      await rejoin();
      await clock.run(15_000);
      expect(laggard.counts()).toEqual([12, 22, 32]);
    },
  );

  it('takes snapshots of a stateless machine with stub `snapshot` and `restore`', async () => {
    const { node, settled, restarted } = await afterThreeCommands(() => ({
      snapshot: () => [],
      restore() {},
    }));
    await settled(node.snapshot());
    expect(await restarted()).toEqual([0, 10, 20]);
  });

  it.each<[string, Methods, string]>([
    ['is missing', applyOnly, 'has no restore'],
    [
      'does not await its stream',
      ({ bytes }) => ({ snapshot: () => bytes, restore: (chunks) => void Readable.from(chunks).resume() }),
      'unread',
    ],
    [
      'is not awaited',
      ({ bytes, restore }) => ({ snapshot: () => bytes, restore: (chunks) => void restore(chunks) }),
      'unread',
    ],
  ])('fails to open from a snapshot if `restore` %s', async (_, methods, text) => {
    const { node, settled, restarted } = await afterThreeCommands(plain);
    await settled(node.snapshot());
    await expect(restarted(methods)).rejects.toMatchObject(failure(text));
  });

  it.each<[string, NonNullable<AnyStateMachine['restore']>]>([
    ['a stub', () => {}],
    ['conditional', skipIfCurrent],
  ])('refuses to open if `restore` skips the data and is %s', async (_, restore) => {
    const { node, settled, restarted } = await afterThreeCommands(plain);
    await settled(node.snapshot());
    await expect(restarted(({ bytes }) => ({ snapshot: () => bytes, restore }))).rejects.toMatchObject(
      failure('unread'),
    );
  });

  it('accepts a `restore` that reads all the data but returns before its iterator ends', async () => {
    const { node, settled, restarted } = await afterThreeCommands(({ bytes }) => ({
      snapshot: () => bytes,
      async restore(chunks) {
        for await (const chunk of chunks) return bytes.set(chunk);
      },
    }));
    await settled(node.snapshot());
    expect(await restarted()).toEqual([3, 13, 23]);
  });
});
