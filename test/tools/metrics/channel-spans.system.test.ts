import * as api from '@opentelemetry/api';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openRequests, type RequestHandler, type Requests } from '../../../src/entries/host.ts';
import { callSpans } from '../../../src/entries/metrics.ts';
import { MultiPaxosNode, type MultiPaxosNodeOptions } from '../../../src/entries/paxos.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../../src/entries/rpc.ts';
import { defineState, map, type StateClient } from '../../../src/entries/state.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { startCluster } from '../../raft/node-cluster.ts';
import { StateCluster } from '../../replication/state/cluster.ts';
import { StoreCluster } from '../../services/coordination/embedded/store-cluster.ts';
import { line, startLogCluster } from '../../support/log-cluster.ts';
import { Traces } from './real-opentelemetry.ts';

const state = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => void values.set(key, value) },
  { get: ({ values }, key: string) => values.get(key) },
);

const TO_LEADER = 'put > request raft/calls > serve raft/calls > propose';

/** Starts a cluster with batching enabled, and a client that has a session and knows the leader. */
async function start(): Promise<{
  readonly cluster: StateCluster<typeof state>;
  readonly client: StateClient<typeof state>;
}> {
  const cluster = await StateCluster.start(state);
  const client = cluster.client(state);
  await cluster.clock.run(2000);
  await cluster.settled(client.state.put('first', 0));
  return { cluster, client };
}

describe('tracing a replicated state call', () => {
  it('starts a trace that includes the proposal on the leader', async () => {
    const { cluster, client } = await start();
    const traces = new Traces();
    await cluster.settled(client.state.put('a', 1));
    expect(traces.paths('propose')).toEqual([TO_LEADER]);
    const request = traces.spans.find(({ kind }) => kind === api.SpanKind.CLIENT)!;
    expect(request.attributes).toEqual({
      'quorate.channel': 'raft/calls',
      'quorate.peer': cluster.leader!.transport.id,
    });
  });

  it('makes the proposal a direct child span when called on the leader', async () => {
    const { cluster } = await start();
    const traces = new Traces();
    await cluster.settled(traces.within('checkout', () => cluster.leader!.state.put('a', 1)));
    expect(traces.paths('propose')).toEqual(['checkout > put > propose']);
  });

  it('traces a query to the leader', async () => {
    const { cluster, client } = await start();
    const traces = new Traces();
    await cluster.settled(client.state.get('a'));
    expect(traces.paths('serve raft/calls')).toEqual(['get > request raft/calls > serve raft/calls']);
  });

  it.each([
    ['shares an entry with others', 3],
    ['waits for its turn in the session', 100],
  ])("records one proposal span in each call's trace when the call %s", async (_, count) => {
    const { cluster, client } = await start();
    const traces = new Traces();
    const before = cluster.leader!.status().commitIndex;
    const names = Array.from({ length: count }, (_, i) => `caller ${i}`);
    await cluster.settled(Promise.all(names.map((name) => traces.within(name, () => client.state.put(name, 1)))));
    expect(cluster.leader!.status().commitIndex - before).toBeLessThan(count);
    expect(traces.paths('propose').sort()).toEqual(names.map((name) => `${name} > ${TO_LEADER}`).sort());
  });

  it('records the error code on the span of a failed call', async () => {
    const { client } = await start();
    const traces = new Traces();
    await client.close();
    await expect(client.state.put('a', 1)).rejects.toMatchObject({ code: 'closed' });
    expect(traces.spans).toMatchObject([
      { status: { code: api.SpanStatusCode.ERROR }, attributes: { 'error.type': 'closed' } },
    ]);
  });

  it("applies the command outside the caller's trace", async () => {
    const { cluster } = await start();
    const traces = new Traces();
    const alone = await cluster.open('alone', state, { members: { alone: null }, group: 'alone' });
    await cluster.settled(alone.state.put('first', 0));
    const active: unknown[] = [];
    alone.onApplied(() => active.push(api.trace.getActiveSpan()));
    await cluster.settled(traces.within('checkout', () => alone.state.put('a', 1)));
    expect(active).toEqual([undefined]);
  });

  it('creates no spans after `channelSpans` is stopped', async () => {
    const { cluster, client } = await start();
    const traces = new Traces();
    traces.end();
    await cluster.settled(client.state.put('a', 1));
    expect(traces.spans).toEqual([]);
  });
});

describe('tracing a proposal', () => {
  it('traces a proposal forwarded by a Raft follower to the leader', async () => {
    const cluster = await startCluster({ forwardProposals: true });
    const { node } = cluster.get(cluster.others((await cluster.leader()).id)[0]!);
    const traces = new Traces();
    await cluster.settled(traces.within('checkout', () => node.propose(line('one'))));
    expect(traces.paths('propose')).toEqual(['checkout > request raft/forward > serve raft/forward > propose']);
  });

  it('makes a Multi-Paxos proposal a child of the active span', async () => {
    const open = (options: MultiPaxosNodeOptions<string>): Promise<MultiPaxosNode<string>> =>
      MultiPaxosNode.open(options);
    const cluster = await startLogCluster(open, {});
    const { node } = await cluster.leader();
    const traces = new Traces();
    await cluster.settled(traces.within('checkout', () => node.propose(line('one'))));
    expect(traces.paths('propose')).toEqual(['checkout > propose']);
  });
});

it('a write to a store is traced to its proposal', async () => {
  const cluster = await StoreCluster.start();
  const follower = [...cluster.members].find(([id]) => id !== cluster.leader)![1];
  await cluster.settled(follower.put('first', ''));
  const traces = new Traces();
  await cluster.settled(traces.within('checkout', () => follower.put('a', '1')));
  expect(traces.paths('propose')).toEqual([expect.stringMatching(/^checkout > .* > serve .* > propose$/)]);
});

it('an idle cluster creates no spans', async () => {
  const traces = new Traces();
  const cluster = await StateCluster.start(state);
  cluster.client(state);
  await cluster.clock.run(61_000);
  expect(traces.spans).toEqual([]);
});

describe('tracing a request', () => {
  function asking(handler: RequestHandler = () => 1): Requests {
    const network = new MemoryNetwork();
    const served = openRequests(network.transport('b').channel('calls'), { handler });
    const requests = openRequests(network.transport('a').channel('calls'));
    onTestFinished(async () => void (await Promise.all([served.close(), requests.close()])));
    return requests;
  }

  it('runs the handler with the server span active', async () => {
    const traces = new Traces();
    const requests = asking(() => traces.within('handler', async () => 1));
    await traces.within('checkout', () => requests.request('b', 1));
    expect(traces.paths('handler')).toEqual(['checkout > request calls > serve calls > handler']);
  });

  it('creates no request span when the active parent span has already ended', async () => {
    const traces = new Traces();
    const requests = asking(() => traces.within('handler', async () => 1));
    const ended = await traces.within('checkout', async () => api.context.active());
    await api.context.with(ended, () => requests.request('b', 1));
    expect([traces.paths('request calls'), traces.paths('handler')]).toEqual([[], ['handler']]);
  });

  it('continues a trace from another process', async () => {
    const traces = new Traces();
    const traceId = '0af7651916cd43dd8448eb211c80319c';
    const remote = api.propagation.extract(api.ROOT_CONTEXT, { traceparent: `00-${traceId}-b7ad6b7169203331-01` });
    await api.context.with(remote, () => asking().request('b', 1));
    expect(traces.spans.map((span) => span.spanContext().traceId)).toEqual([traceId, traceId]);
  });

  it('adds no extra spans to an RPC call that `callSpans` already traces', async () => {
    const traces = new Traces();
    const stock = defineService('stock', { reserve: method({ input: type<number>(), output: type<number>() }) });
    const network = new MemoryNetwork();
    const services = [implement(stock, { reserve: (count) => count })];
    await using server = rpcServer({ services, middleware: [callSpans(api, { side: 'server' })] });
    server.listen(network.transport('server'));
    const middleware = [callSpans(api, { side: 'client' })];
    await using client = rpcClient({ transport: network.transport('client'), servers: ['server'], middleware });
    await client.service(stock).reserve(1);
    expect(traces.spans).toHaveLength(2);
    expect(traces.paths('stock/reserve')).toEqual(['stock/reserve > stock/reserve', 'stock/reserve']);
  });
});
