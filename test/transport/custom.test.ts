import { describe, expect, it, vi } from 'vitest';
import type { NodeId } from '../../src/entries/core.ts';
import { RegisterNode } from '../../src/entries/paxos.ts';
import { counter, defineState, map } from '../../src/entries/state.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { transportCases } from '../../src/entries/testing.ts';
import {
  createTransport,
  type CustomTransport,
  type CustomTransportOptions,
} from '../../src/entries/transport/custom.ts';
import { CausalBroadcast } from '../../src/replication/broadcast/causal-broadcast.ts';
import { encodePacket } from '../../src/transport/custom/packet.ts';
import { ids, StateCluster } from '../replication/state/cluster.ts';

/** Opens transports whose packets arrive at once. */
function network(
  hasAddresses: boolean,
  options: Partial<CustomTransportOptions> = {},
): (id: NodeId) => CustomTransport {
  const nodes = new Map<string, CustomTransport>();
  return (id) => {
    const transport = createTransport({
      id,
      ...(hasAddresses && { address: `at ${id}` }),
      send: (packet, to) => nodes.get(hasAddresses ? to.address : to.id)!.receive(packet),
      maxQueuedBytes: 1 << 22,
      ...options,
    });
    nodes.set(transport.status().address ?? id, transport);
    return transport;
  };
}

describe('createTransport', () => {
  const supports = { ordered: false, loss: false, duplicates: false, notices: false, addresses: true };
  const more = { copies: true, checksValues: true, queuedMessages: 100, reopens: true };
  for (const { name, run } of transportCases({ network: () => ({ open: network(true) }) }, { ...supports, ...more }))
    it(name, run);

  it('exposes `address`, like the TCP transport', () => {
    expect([network(true)('a').address, network(false)('a').address]).toEqual(['at a', null]);
  });

  it('supports a replicated state, even without addresses', async () => {
    const state = defineState({ sum: counter() }, { add: ({ sum }) => sum.add() });
    const [cluster, open] = [new StateCluster<typeof state>(), network(false)];
    for (const id of ids) await cluster.open(id, state, {}, open(id));
    const sums = [];
    for (const replica of cluster.replicas.values()) sums.push(await cluster.settled(replica.state.add()));
    expect(sums).toEqual([1, 2, 3]);
  });
});

describe('a small maxMessageBytes', () => {
  it('still replicates many concurrent calls whose updates exceed the limit', async () => {
    const state = defineState(
      { texts: map<string>() },
      { put: ({ texts }, key: string, text: string) => void texts.set(key, text.repeat(10)) },
    );
    const cluster = new StateCluster<typeof state>();
    const open = network(false, { maxMessageBytes: 7000 });
    for (const id of ids) await cluster.open(id, state, {}, open(id));
    for (const replica of cluster.replicas.values()) {
      const calls = Array.from({ length: 20 }, (_, i) => replica.state.put(`key ${i}`, 'x'.repeat(1000)));
      expect(await cluster.settled(Promise.all(calls))).toHaveLength(20);
    }
  });

  it("lowers RegisterNode's default sizes, but rejects an explicit size that is too large", async () => {
    const transport = network(false, { maxMessageBytes: 30_000 })('a');
    const options = { transport, journal: new MemoryJournal(), members: { a: null }, changes: {} };
    await expect(RegisterNode.open({ ...options, maxValueBytes: 30_000 })).rejects.toThrow('maxValueBytes');
    await (await RegisterNode.open(options)).close();
  });

  it('causes one `too-large` error for each oversized `CausalBroadcast` value', async () => {
    const onError = vi.fn();
    const transport = createTransport({ id: 'a', send() {}, maxMessageBytes: 1000 });
    const broadcast = new CausalBroadcast({ transport, members: ids, onError });
    for (const length of [2000, 3000]) broadcast.send('x'.repeat(length));
    await broadcast.close();
    expect(onError.mock.calls.map(([{ code }]) => code)).toEqual(['too-large', 'too-large']);
  });
});

describe('custom transport status and limits', () => {
  const open = (options: Partial<CustomTransportOptions> = {}): CustomTransport =>
    createTransport({ id: 'a', send: () => {}, ...options });
  const packet = (other: object = {}): Uint8Array =>
    encodePacket({ from: 'b', replyTo: '', to: 'a', channel: 'c', body: Uint8Array.of(1), ...other });

  it.each([
    ['malformed', packet().subarray(0, -1)],
    ['malformed', packet().fill(2, 0, 1)],
    ['malformed', packet({ from: 'no id' })],
    ['malformed', packet({ body: Uint8Array.of(0xc1) })],
    ['unexpected-id', packet({ to: 'z' })],
    ['too-large', packet({ body: new Uint8Array(11) })],
    ['unknown-channel', packet({ channel: 'other' })],
  ])('rejects an invalid packet, and counts it as %s (%#)', (reason, bytes) => {
    const [transport, message] = [open({ maxMessageBytes: 10 }), vi.fn()];
    transport.channel('c').listen({ message });
    transport.receive(bytes);
    expect([transport.status().refused, message.mock.calls]).toEqual([{ [reason]: 1 }, []]);
  });

  it('reports why a peer is unreachable until a send succeeds', async () => {
    const send = vi.fn().mockRejectedValueOnce(new Error('no route'));
    const transport = open({ send });
    const peerAfterSending = async (): Promise<unknown> => {
      transport.channel('c').send('b', 1);
      await expect.poll(() => transport.status().peers[0]!.queuedBytes, { interval: 1 }).toBe(0);
      return transport.status().peers[0];
    };
    expect(await peerAfterSending()).toMatchObject({ connected: false, problem: { message: 'no route' } });
    expect(await peerAfterSending()).not.toHaveProperty('problem');
  });

  it('limits the number of small packets in flight', () => {
    const channel = open({ maxQueuedBytes: 8192 }).channel('c');
    expect([1, 2, 3].map((n) => channel.trySend!('b', n))).toEqual([null, null, 'queue-full']);
  });

  it('tracks at most 4096 peers', () => {
    const transport = open();
    transport.channel('c').listen({ message: () => {} });
    for (let i = 0; i <= 4096; i++) transport.receive(packet({ from: `n${i}` }));
    const { peers } = transport.status();
    expect([peers.length, peers[0]!.id]).toEqual([4096, 'n1']);
  });

  it('calls the `close` option only once', async () => {
    const close = vi.fn();
    const transport = open({ close });
    await Promise.all([transport.close(), transport.close()]);
    expect(close).toHaveBeenCalledOnce();
  });
});

it("a custom transport replies to a peer's latest `replyTo` address unless `setAddress` was called", async () => {
  const used: string[] = [];
  await using node = createTransport({ id: 'a', address: 'here', send: (_, to) => void used.push(to.address) });
  const channel = node.channel('c');
  channel.listen({ message: (from) => void channel.send(from, 1) });
  for (const replyTo of ['first', 'second', 'third']) {
    if (replyTo === 'third') node.setAddress('b', 'given');
    node.receive(encodePacket({ from: 'b', to: 'a', replyTo, channel: 'c', body: Uint8Array.of(1) }));
  }
  await new Promise((resolve) => setImmediate(resolve));
  expect(used).toEqual(['first', 'second', 'given']);
});

it('a custom transport frees queue capacity after each failed send', async () => {
  const send = () => Promise.reject(new Error('no'));
  await using node = createTransport({ id: 'a', send, onError() {} });
  for (const message of [1, 2, 3]) node.channel('c').send('b', message);
  await new Promise((resolve) => setImmediate(resolve));
  expect(node.status().peers).toMatchObject([{ sent: 3, queuedBytes: 0 }]);
});

it("a custom transport frees queue capacity even if `send` transfers the packet's buffer", async () => {
  await using node = createTransport({
    id: 'a',
    send: (packet) => void structuredClone(packet, { transfer: [packet.buffer] }),
  });
  for (const length of [10, 5000, 70_000]) node.channel('c').send('b', new Uint8Array(length));
  await new Promise((resolve) => setImmediate(resolve));
  expect(node.status().peers).toMatchObject([{ sent: 3, dropped: 0, queuedBytes: 0 }]);
});

it('a custom transport keeps messages intact when the buffer passed to `receive` is reused', async () => {
  const sent = [10, 5000, 9000].map((length) => new Uint8Array(length).fill(7));
  const received: unknown[] = [];
  await using receiver = createTransport({ id: 'b', send() {} });
  await using sender = createTransport({
    id: 'a',
    send(packet) {
      receiver.receive(packet);
      packet.fill(0);
    },
  });
  receiver.channel('c').listen({ message: (_, message) => void received.push(message) });
  for (const message of sent) sender.channel('c').send('b', message);
  await new Promise((resolve) => setImmediate(resolve));
  expect(received).toEqual(sent);
});

it.each(['a', 'not an id'])('a custom transport with id "a" refuses to send to %j', (to) => {
  expect(createTransport({ id: 'a', send() {} }).channel('c').trySend!(to, 1)).toBe('unreachable');
});

describe("a custom transport's `cluster` option", () => {
  type Cluster = CustomTransportOptions['cluster'];
  const packetOf = (cluster: Cluster): Promise<Uint8Array> =>
    new Promise((send) => createTransport({ id: 'b', cluster, send }).channel('c').send('a', 7));

  it.each<[Cluster]>([[undefined], [[null, 'live']]])('sends no name when set to %j', async (cluster) => {
    expect([...(await packetOf(cluster))]).toEqual([1, 1, 98, 0, 1, 97, 1, 99, 0, 0, 0, 1, 7]);
  });

  it.each<[Cluster, Cluster, boolean]>([
    ['живой', 'живой', true],
    ['live', 'test', false],
    ['live', undefined, false],
    [undefined, [null, 'live'], true],
    [[null, 'live'], ['live', null], true],
    [['live', null], 'live', true],
    [['live', null], 'test', false],
  ])("nodes with cluster %j and %j accept each other's packets: %s", async (one, other, hears) => {
    for (const [cluster, sender] of [
      [one, other],
      [other, one],
    ]) {
      const message = vi.fn();
      const onError = vi.fn();
      const transport = createTransport({ id: 'a', cluster, send() {}, onError });
      transport.channel('c').listen({ message });
      for (let i = 0; i < 3; i++) transport.receive(await packetOf(sender));
      expect([message.mock.calls.length, onError.mock.calls.length]).toEqual(hears ? [3, 0] : [0, 1]);
    }
  });
});

it('a custom transport cancels the body of an error `Response`', async () => {
  const cancel = vi.fn();
  const send = () => new Response(new ReadableStream({ cancel }), { status: 503 });
  createTransport({ id: 'a', send }).channel('c').send('b', 1);
  await expect.poll(() => cancel, { interval: 1 }).toHaveBeenCalledOnce();
});
