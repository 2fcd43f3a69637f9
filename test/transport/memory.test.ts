import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { type Transport } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import type { ChannelRecorder } from '../../src/tools/testing/conformance/channel-recorder.ts';
import { transportSuite, watch, type TransportSetup } from './transport-suite.ts';

function memorySetup(make: () => MemoryNetwork): TransportSetup {
  let network = make();
  let open: Transport[] = [];
  return {
    async open(id) {
      const transport = network.transport(id);
      open.push(transport);
      return transport;
    },
    settle: () => new Promise((resolve) => setImmediate(resolve)),
    async reset() {
      await Promise.all(open.map((transport) => transport.close()));
      network = make();
      open = [];
    },
  };
}

transportSuite(
  'memory',
  memorySetup(() => new MemoryNetwork()),
);
transportSuite(
  'memory with a codec',
  memorySetup(() => new MemoryNetwork({ codec: messagePackCodec() })),
);

function pairOn(network: MemoryNetwork): { a: Transport; b: Transport; atA: ChannelRecorder; atB: ChannelRecorder } {
  const a = network.transport('a');
  const b = network.transport('b');
  return { a, b, atA: watch(a.channel('c')), atB: watch(b.channel('c')) };
}

describe('MemoryNetwork', () => {
  it('passes messages by reference, or copies them with a codec', async () => {
    const shared = pairOn(new MemoryNetwork());
    const copied = pairOn(new MemoryNetwork({ codec: messagePackCodec() }));
    const message = { bytes: Uint8Array.of(1) };
    for (const { a, atB } of [shared, copied]) {
      a.channel('c').send('b', message);
      await atB.count(1);
    }
    expect(shared.atB.messages[0]!.message).toBe(message);
    expect(copied.atB.messages[0]!.message).not.toBe(message);
    expect(copied.atB.messages[0]!.message).toEqual(message);
  });

  it('delays each message by `latencyMs` on the given clock', async () => {
    const clock = new VirtualClock();
    const { a, atB } = pairOn(new MemoryNetwork({ latencyMs: 10, clock }));
    await clock.run(0);
    a.channel('c').send('b', 1);
    await clock.run(4);
    a.channel('c').send('b', 2);
    await clock.run(5.9);
    expect(atB.messages).toHaveLength(0);
    await clock.run(0.1);
    expect(atB.messages).toHaveLength(1);
    await clock.run(4);
    expect(atB.messages).toHaveLength(2);
  });

  it('drops in-flight messages on disconnect(), and notifies both nodes', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ latencyMs: 10, clock });
    const { a, atA, atB } = pairOn(network);
    await clock.run(0);
    a.channel('c').send('b', 'lost');
    network.disconnect('b', 'a');
    expect(a.channel('c').send('b', 'refused')).toBe(false);
    await clock.run(20);
    network.connect('a', 'b');
    expect(a.channel('c').send('b', 'arrives')).toBe(true);
    await clock.run(20);
    expect(atB.messages.map(({ message }) => message)).toEqual(['arrives']);
    expect(atA.peerEvents).toEqual(['b up', 'b down', 'b up']);
    expect(atB.peerEvents).toEqual(['a up', 'a down', 'a up']);
  });

  it('drops the rest of a batch when a listener disconnects the link', async () => {
    const network = new MemoryNetwork();
    const [a, b] = [network.transport('a'), network.transport('b')];
    const atB = watch(b.channel('c'), (_, message) => {
      if (message === 2) network.disconnect('a', 'b');
    });
    for (const message of [1, 2, 3, 4]) a.channel('c').send('b', message);
    await atB.untilPeerEvent('a down');
    network.connect('a', 'b');
    a.channel('c').send('b', 5);
    await atB.until('the message 5', () => atB.contents.at(-1) === 5);
    expect(atB.messages.map(({ message }) => message)).toEqual([1, 2, 5]);
  });

  it('drops and counts messages beyond `maxQueuedMessages`', async () => {
    const { a, atB } = pairOn(new MemoryNetwork({ maxQueuedMessages: 3, codec: messagePackCodec() }));
    await new Promise((resolve) => setImmediate(resolve));
    expect([1, 2, 3, 4, 5].map((i) => a.channel('c').send('b', i))).toEqual([true, true, true, false, false]);
    expect(a.status().peers).toMatchObject([{ id: 'b', sent: 3, dropped: 2, queuedBytes: 3 }]);
    await atB.count(3);
    expect(a.channel('c').send('b', 6)).toBe(true);
    expect(a.status().peers).toMatchObject([{ queuedBytes: 1 }]);
  });

  it('counts only undelivered messages toward `maxQueuedMessages`', async () => {
    const clock = new VirtualClock();
    const { a } = pairOn(new MemoryNetwork({ latencyMs: 10, clock, maxQueuedMessages: 5 }));
    await clock.run(0);
    a.channel('c').send('b', 1);
    await clock.run(5);
    for (const message of [2, 3, 4, 5]) a.channel('c').send('b', message);
    await clock.run(5);
    expect([6, 7].map((message) => a.channel('c').send('b', message))).toEqual([true, false]);
  });

  it('notifies a new listener exactly once of a peer that joins in the same tick', async () => {
    const network = new MemoryNetwork();
    const channel = network.transport('a').channel('c');
    const stop = channel.listen({ message() {} });
    await new Promise((resolve) => setImmediate(resolve));
    stop();
    network.transport('b');
    const notices: string[] = [];
    channel.listen({ message() {}, peer: (id, up) => notices.push(`${id} ${up ? 'up' : 'down'}`) });
    await new Promise((resolve) => setImmediate(resolve));
    expect(notices).toEqual(['b up']);
  });

  it('reports down and then up for a node that closes and reopens in the same tick', async () => {
    const network = new MemoryNetwork();
    const { b, atA } = pairOn(network);
    await atA.until('one notice', () => atA.peerEvents.length === 1);
    void b.close();
    network.transport('b');
    await atA.until('b up,b down,b up', () => atA.peerEvents.join() === 'b up,b down,b up');
  });

  it('removes closed nodes from status(), even if they opened and closed in one tick', async () => {
    const network = new MemoryNetwork();
    const a = network.transport('a');
    for (let i = 0; i < 20; i++) {
      const client = network.transport(`client-${i}`);
      if (i % 2 === 0) await new Promise((resolve) => setImmediate(resolve));
      await client.close();
    }
    expect(a.status().peers).toEqual([]);
  });

  it('applies disconnect() to nodes that are opened later', async () => {
    const network = new MemoryNetwork();
    network.disconnect('a', 'b');
    const { a, atA } = pairOn(network);
    await new Promise((resolve) => setImmediate(resolve));
    expect(atA.peerEvents).toEqual([]);
    expect(a.channel('c').send('b', 1)).toBe(false);
  });

  it('supports per-node message size limits', () => {
    const network = new MemoryNetwork({ codec: messagePackCodec() });
    const [a, b] = [network.transport('a'), network.transport('b', { maxMessageBytes: 100 })];
    const [fromA, fromB] = [a.channel('c'), b.channel('c')];
    expect([fromA.maxBytesTo!('b'), fromB.maxBytesTo!('a')]).toEqual([100, 100]);
    expect([fromA.supports.maxBytes, fromB.supports.maxBytes]).toEqual([Infinity, 100]);
    expect(fromA.trySend!('b', new Uint8Array(98))).toBeNull(); // with two bytes of header
    expect(fromA.trySend!('b', new Uint8Array(99))).toBe('too-large');
    expect(a.status().peers).toMatchObject([{ id: 'b', sent: 1, dropped: 1 }]);
    expect(() => new MemoryNetwork().transport('a', { maxMessageBytes: 100 })).toThrow('codec is undefined');
  });

  it('caches at most 255 channels without listeners', () => {
    const a = new MemoryNetwork().transport('a');
    const [first, second] = [a.channel('first'), a.channel('second')];
    for (let i = 0; i < 254; i++) a.channel(`c${i}`);
    expect(a.channel('second')).toBe(second);
    expect(a.channel('first')).not.toBe(first);
  });

  it('rejects invalid options and a duplicate node id', () => {
    expect(() => new MemoryNetwork({ latencyMs: 5 })).toThrow('clock is undefined');
    expect(() => new MemoryNetwork({ latencyMs: -1 })).toThrow('latencyMs is -1');
    const network = new MemoryNetwork();
    network.transport('a');
    expect(() => network.transport('a')).toThrow(expect.objectContaining({ code: 'address-in-use' }));
    expect(() => network.transport('')).toThrow('id is ""');
  });
});

it('holds 2,000 nodes, and lists the peers that a node has never talked to', () => {
  const network = new MemoryNetwork();
  const [first] = Array.from({ length: 2000 }, (_, n) => network.transport(`n${n}`));
  expect(first!.status().peers).toHaveLength(1999);
  expect(first!.status().peers[0]).toEqual({
    id: 'n1',
    connected: true,
    sent: 0,
    received: 0,
    dropped: 0,
    queuedBytes: 0,
  });
});
