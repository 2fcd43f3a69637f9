import { getEventListeners } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { reportDrain, type SendQueue } from '../../src/core/transport.ts';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import { drained, systemClock, trySend, type Channel, type Transport } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { createTransport } from '../../src/entries/transport/custom.ts';
import { openGossipTransport } from '../../src/entries/transport/gossip.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../src/entries/transport/udp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { openPortTransport } from '../../src/entries/transport/worker.ts';
import { Relay } from '../support/relay.ts';

const cluster = 'test';
const listen = { host: '127.0.0.1', port: 0 };
const limits = { maxQueuedBytes: 8192 };
const MESSAGE = new Uint8Array(1000);

type Pair = readonly [Transport, Transport];

async function streamPair(open: typeof openTcpTransport | typeof openWebSocketTransport): Promise<Pair> {
  const b = await open({ id: 'b', cluster, listen });
  const a = await open({
    id: 'a',
    cluster,
    listen: null,
    addresses: { b: b.address! },
    maxFrameBytes: 2048,
    ...limits,
  });
  await a.connected('b');
  return [a, b];
}

/** Two connected transports of each kind. The queue of the first holds fewer than 100 messages. */
const PAIRS: Record<string, () => Pair | Promise<Pair>> = {
  TCP: () => streamPair(openTcpTransport),
  WebSocket: () => streamPair(openWebSocketTransport),
  async worker() {
    const { port1, port2 } = new MessageChannel();
    const a = openPortTransport({ id: 'a', cluster, ports: { b: port1 }, maxMessageBytes: 2048, ...limits });
    const b = openPortTransport({ id: 'b', cluster, ports: { a: port2 } });
    await a.connected('b');
    return [a, b];
  },
  memory() {
    const network = new MemoryNetwork({ maxQueuedMessages: 8 });
    return [network.transport('a'), network.transport('b')];
  },
  async UDP() {
    const b = await openUdpTransport({ id: 'b', cluster, listen });
    return [await openUdpTransport({ id: 'a', cluster, listen, addresses: { b: b.address }, ...limits }), b];
  },
  async gossip() {
    const b = await openGossipTransport({ id: 'b', cluster, listen });
    const a = await openGossipTransport({
      id: 'a',
      cluster,
      listen,
      addresses: { b: b.address },
      maxMessageBytes: 4096,
    });
    a.channel('c', { stream: true });
    return [a, b];
  },
  custom() {
    const b = createTransport({ id: 'b', address: 'B', send() {} });
    return [createTransport({ id: 'a', address: 'A', addresses: { b: 'B' }, send: b.receive, ...limits }), b];
  },
};

async function openPair(kind: string) {
  const [a, b] = await PAIRS[kind]!();
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])));
  const received: unknown[] = [];
  b.channel('c').listen({ message: (_, message) => received.push(message) });
  return { a, b, channel: a.channel('c'), received };
}

/** Repeats a step until a timer has fired, which never happens if the steps run in microtasks. */
async function repeatUntilTimer(step: () => Promise<void>): Promise<void> {
  let hasFired = false;
  systemClock.after(1, () => (hasFired = true));
  for (let steps = 0; !hasFired; steps++) {
    expect(steps).toBeLessThan(1000);
    await step();
  }
}

describe.each(Object.keys(PAIRS))('`drained` on the %s transport', (kind) => {
  it('resolves for all callers once a full queue has room, and no message is lost', async () => {
    const { a, channel, received } = await openPair(kind);
    const holds = processHolds();
    let sent = 0;
    for (let round = 0; round < 3; round++) {
      while (channel.send('b', MESSAGE)) sent++;
      if (round === 0) expect(trySend(channel, 'b', MESSAGE)).toBe('queue-full');
      await Promise.all([drained(channel, 'b'), drained(a.channel('other'), 'b')]);
      expect(a.status().peers[0]!.queuedBytes).toBe(0);
    }
    expect(processHolds()).toBe(holds);
    await expect.poll(() => received.length, { interval: 1 }).toBe(sent);
  });

  it('resolves although another sender keeps the queue filled', async () => {
    const { channel } = await openPair(kind);
    const flood = async (signal: AbortSignal): Promise<void> => {
      for (;;) while (!channel.send('b', MESSAGE)) await drained(channel, 'b', { signal });
    };
    const stop = new AbortController();
    const flooding = flood(stop.signal);
    await drained(channel, 'b');
    stop.abort('stopped');
    await expect(flooding).rejects.toBe('stopped');
  });

  it('lets timers run in a loop, whether or not its messages are accepted', async () => {
    const { channel } = await openPair(kind);
    await repeatUntilTimer(() => drained(channel, 'b'));
    await repeatUntilTimer(() => (channel.send('b', 1), drained(channel, 'b')));
  });

  it('rejects with `unreachable` for an unknown peer', async () => {
    const { channel } = await openPair(kind);
    await expect(drained(channel, 'nobody')).rejects.toMatchObject({ code: 'unreachable' });
  });

  it('rejects with `closed` during and after `close`', async () => {
    const { a, channel } = await openPair(kind);
    channel.send('b', MESSAGE);
    const waiting = drained(channel, 'b');
    void a.close();
    await expect(waiting).rejects.toMatchObject({ code: 'closed' });
    await expect(drained(channel, 'b')).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('`drained` rejects with `unreachable`', () => {
  it.each([
    ['TCP', openTcpTransport, ''],
    ['WebSocket', openWebSocketTransport, 'ws://'],
    ['gossip', openGossipTransport, ''],
  ] as const)('if a %s connection breaks during a write', async (_, open, scheme) => {
    await using b = await open({ id: 'b', cluster, listen });
    await using relay = await Relay.open(Number(/:(\d+)/.exec(b.address!)![1]));
    await using a = await open({ id: 'a', cluster, listen, addresses: { b: scheme + relay.address } });
    const channel = a.channel('c', { stream: true });
    await expect.poll(() => channel.send('b', 1) && relay.connections > 0, { interval: 1 }).toBe(true);
    relay.freeze();
    const large = new Uint8Array(1_000_000);
    const sendForever = async (): Promise<void> => {
      for (;;) {
        while (channel.send('b', large));
        const waiting = drained(channel, 'b');
        relay.cut();
        await waiting;
      }
    };
    await expect(sendForever()).rejects.toMatchObject({ code: 'unreachable' });
  });

  it.each(['worker', 'memory'])('if a peer of the %s transport closes', async (kind) => {
    const { b, channel } = await openPair(kind);
    const closing = kind === 'worker' ? b.close() : undefined;
    channel.send('b', MESSAGE);
    const waiting = drained(channel, 'b');
    void (closing ?? b.close());
    await expect(waiting).rejects.toMatchObject({ code: 'unreachable' });
  });

  it('if the `send` of a custom transport fails, but not after the next one succeeds', async () => {
    const results = [() => Promise.reject(new Error('down')), () => {}];
    await using a = createTransport({ id: 'a', send: () => results.shift()!(), onError() {} });
    const channel = a.channel('c');
    channel.send('b', 1);
    await expect(drained(channel, 'b')).rejects.toMatchObject({ code: 'unreachable' });
    channel.send('b', 2);
    await drained(channel, 'b');
  });
});

describe('`drained` on a queue that does not move', () => {
  function waitOnStuckQueue() {
    const queue: SendQueue = { queuedBytes: 10 };
    const channel: Channel = {
      name: 'c',
      supports: { ordered: true, maxBytes: 1 },
      send: () => false,
      listen: () => () => {},
      sendQueueTo: () => queue,
    };
    const stop = new AbortController();
    return { queue, stop, waiting: drained(channel, 'b', { signal: stop.signal }) };
  }

  it('keeps the process alive until the signal aborts, and then rejects with its reason', async () => {
    const holds = processHolds();
    const { queue, stop, waiting } = waitOnStuckQueue();
    expect(processHolds()).toBe(holds + 1);
    stop.abort('stopped');
    await expect(waiting).rejects.toBe('stopped');
    expect([processHolds(), queue.watchers?.size]).toEqual([holds, 0]);
  });

  it('leaves no watcher and no abort listener once the queue has drained', async () => {
    const { queue, stop, waiting } = waitOnStuckQueue();
    reportDrain(queue, 10);
    await waiting;
    expect([queue.watchers?.size, getEventListeners(stop.signal, 'abort')]).toEqual([0, []]);
  });
});

it('`drained` waits on the clock of a simulated network, and not for later messages', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 10 });
  const channel = network.transport('a').channel('c');
  network.transport('b');
  const times: number[] = [];
  for (let index = 0; index < 3; index++) {
    channel.send('b', index);
    void drained(channel, 'b').then(() => times.push(clock.now()));
    await clock.run(4);
  }
  await clock.run(20);
  void drained(channel, 'b').then(() => times.push(clock.now()));
  await clock.run(20);
  expect(times).toEqual([10, 14, 18, 33]);
});

it("`drained` pauses on a user's own channel, and uses the optional methods that it has", async () => {
  const channel: Channel = {
    name: 'c',
    supports: { ordered: true, maxBytes: 1 },
    send: () => false,
    listen: () => () => {},
  };
  await repeatUntilTimer(() => drained(channel, 'b'));
  await expect(drained({ ...channel, maxBytesTo: () => undefined }, 'b')).rejects.toMatchObject({
    code: 'unreachable',
  });
  const closed = { ...channel, localEnd: () => ({ id: 'a', isClosed: true }) };
  await expect(drained(closed, 'b')).rejects.toMatchObject({ code: 'closed' });
});
