import { describe, expect, it, vi } from 'vitest';
import { isBytes } from '../../../src/core/bytes.ts';
import { type NodeId, type Transport } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { isWorthRepeating } from '../../../src/entries/host/sessions.ts';
import { counter, defineState, openClient } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { splitBatch, encodeBatch, isBatch, noBatchesError } from '../../../src/replication/state/batch.ts';
import { CommandRequests } from '../../../src/replication/state/command-requests.ts';
import { openStateRequests } from '../../../src/replication/state/service.ts';
import { ids, StateCluster } from './cluster.ts';

const commands = { add: ({ sum }: { sum: { add(n: number): number } }, n: number) => sum.add(n) };
const state = defineState({ sum: counter() }, commands);

/** Starts a cluster with batching enabled, and a client. `requests` records the number of commands in each request. */
async function start() {
  const cluster = await StateCluster.start(state);
  const requests: number[] = [];
  const transport = watched(cluster.network.transport('client'), (body) => {
    if (isBytes(body)) requests.push(splitBatch(body).length);
  });
  const newer = defineState({ sum: counter() }, { ...commands, newer: () => {} });
  const client = openClient({ transport, members: ids, state: newer, clock: cluster.clock });
  await cluster.settled(client.state.add(0));
  await cluster.clock.run(1000);
  requests.length = 0;
  return { cluster, client, requests };
}

function watched(transport: Transport, onBody: (body: unknown) => void): Transport {
  const channel: Transport['channel'] = (name, options) => {
    const inner = transport.channel(name, options);
    const send = (to: NodeId, message: unknown): boolean => {
      onBody((message as { body?: unknown }).body);
      return inner.send(to, message);
    };
    return { name, supports: inner.supports, send, listen: (listener) => inner.listen(listener) };
  };
  return new Proxy(transport, {
    get(target, name) {
      const value = Reflect.get(target, name) as unknown;
      return name === 'channel' ? channel : typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

describe("a client's concurrent commands", () => {
  it('are sent as one request, and applied in order', async () => {
    const { cluster, client, requests } = await start();
    const sums = await cluster.settled(Promise.all([1, 10, 100].map((n) => client.state.add(n))));
    expect({ sums, requests }).toEqual({ sums: [1, 11, 111], requests: [3] });
  });

  it('succeed even if another command in the batch is unknown to the members', async () => {
    const { cluster, client } = await start();
    const all = await cluster.settled(Promise.allSettled([client.state.add(1), client.state.newer()]));
    expect(all).toMatchObject([{ value: 1 }, { reason: { code: 'unknown-function', outcome: 'failed' } }]);
  });

  it('are applied once when their leader dies before it answers', async () => {
    const { cluster, client } = await start();
    const leader = cluster.leader!;
    const other = [...cluster.replicas.values()].find((replica) => replica !== leader)!;
    leader.onApplied(() => void leader.transport.close());
    const sums = await cluster.settled(Promise.all([1, 10, 100].map((n) => client.state.add(n))));
    expect([sums, await cluster.settled(other.state.add(0))]).toEqual([[1, 11, 111], 111]);
  });

  it('are rejected as a whole if the batch exceeds 64 KiB', async () => {
    const { cluster } = await start();
    const requests = openStateRequests(cluster.network.transport('stranger'), 'raft', { clock: cluster.clock });
    await cluster.clock.run(100);
    const ask = (bytes: number) => requests.request(cluster.leader!.transport.id, encodeBatch([new Uint8Array(bytes)]));
    expect(await cluster.settled(ask(65_531))).toEqual([{ type: 'refused', code: 'malformed' }]);
    expect(await cluster.rejection(ask(65_532))).toMatchObject({ code: 'no-batches', outcome: 'failed' });
  });
});

describe('falling back from batches', () => {
  const tooLarge = new RequestError('reply-dropped', '', { outcome: 'unknown', details: { reason: 'too-large' } });

  function open(answerBatch: () => Promise<unknown>) {
    const clock = new VirtualClock();
    const requests: number[] = [];
    const propose = async (bytes: Uint8Array): Promise<never> => {
      requests.push(splitBatch(bytes).length);
      return (isBatch(bytes) ? await answerBatch() : { type: 'done' }) as never;
    };
    const sender = new CommandRequests({ propose }, clock);
    const two = () => Promise.all([sender.propose(Uint8Array.of(7)), sender.propose(Uint8Array.of(8))]);
    return { clock, requests, two };
  }

  it('sends commands individually for ten seconds if the log does not accept batches', async () => {
    const { clock, requests, two } = open(() => Promise.reject(noBatchesError()));
    expect(await two()).toEqual([{ type: 'done' }, { type: 'done' }]);
    clock.advance(9999);
    await two();
    expect(requests.splice(0)).toEqual([2, 1, 1, 1, 1]);
    clock.advance(1);
    await two();
    expect(requests[0]).toBe(2);
  });

  it("retries commands individually if the batch's response was too large", async () => {
    const { requests, two } = open(() => Promise.reject(tooLarge));
    const error: unknown = await two().catch((reason: unknown) => reason);
    expect([error, isWorthRepeating(error)]).toMatchObject([{ outcome: 'unknown' }, true]);
    await two();
    expect(requests).toEqual([2, 1, 1]);
  });
});

it.each([
  ['reply-dropped', [3, 1, 1, 1]],
  ['timeout', [3, 3]],
])('after a batch fails with %s, its commands can be retried (commands per request: %j)', async (code, sizes) => {
  const error = new RequestError(code, 'lost', { outcome: 'unknown', details: { reason: 'too-large' } });
  const propose = vi.fn((_: Uint8Array) => Promise.reject(error));
  const requests = new CommandRequests({ propose }, new VirtualClock());
  const sendThree = () =>
    Promise.all([1, 2, 3].map((n) => requests.propose(Uint8Array.of(0xf8, n)).catch(isWorthRepeating)));
  expect(await sendThree()).toEqual([true, true, true]);
  await sendThree();
  expect(propose.mock.calls.map(([bytes]) => splitBatch(bytes).length)).toEqual(sizes);
});
