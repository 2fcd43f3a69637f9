import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DropReason, Transport } from '../../../src/entries/core.ts';
import { Heartbeats, parseMessage, type HeartbeatsOptions } from '../../../src/entries/detector/heartbeats.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../../src/entries/transport/udp.ts';
import { VirtualWire } from '../../transport/virtual-wire.ts';
import { gpidOf } from './any-message.ts';

describe('the heartbeat link', () => {
  it('announces its silence when it closes', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, latencyMs: 1 });
    const types: unknown[] = [];
    const channel = network.transport('a').channel('heartbeats');
    channel.listen({ message: (_from, message) => void types.push(parseMessage(message)?.type) });
    const sender = new Heartbeats({ gpid: gpidOf(2, 1), transport: network.transport('b'), clock });
    sender.beatTo('a');
    await clock.run(10);
    expect(types.splice(0)).toContain('beat');
    await sender.close();
    await clock.run(10);
    expect(types).toEqual(['silence']);
  });
});

describe('messages that the transport refuses', () => {
  /** Starts a sender b and its monitor a. The transport of b drops the messages for which `refuse` gives a reason. */
  async function start(refuse: (message: object) => DropReason | null, options: Partial<HeartbeatsOptions> = {}) {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, latencyMs: 1 });
    const [a, b] = [network.transport('a'), network.transport('b')];
    const channel = b.channel('heartbeats');
    const trySend = channel.trySend!.bind(channel);
    channel.trySend = (to, message) => refuse(message as object) ?? trySend(to, message);
    const log = vi.fn();
    const monitor = new Heartbeats({ gpid: gpidOf(1, 1), transport: a, clock, watchAll: true });
    const sender = new Heartbeats({ gpid: gpidOf(2, 1), transport: b, clock, log, ...options });
    onTestFinished(async () => void (await Promise.all([monitor.close(), sender.close()])));
    a.channel('data').listen({ message: () => {} });
    sender.beatTo('a');
    await clock.run(10);
    return { clock, monitor, sender, log, data: b.channel('data') };
  }

  it('sends a heartbeat without the metadata that makes it too large, and warns once', async () => {
    const { clock, monitor, sender, log } = await start((message) => ('metadata' in message ? 'too-large' : null));
    sender.report({ load: 3, metadata: { status: 'long' } });
    await clock.run(20_000);
    expect(monitor.peer('b')).toMatchObject({ condition: 'trusted', load: 3, metadata: null });
    expect(log.mock.calls).toEqual([['warn', expect.stringContaining('without its metadata'), expect.anything()]]);
  });

  it.each<[DropReason, string[]]>([
    ['too-large', ['a heartbeat to a is too large for the transport, and is dropped; raise the size limit']],
    ['queue-full', [expect.stringContaining('the send queue for a is full, and has dropped 5 heartbeats in a row')]],
    ['unreachable', []],
  ])('warns of heartbeats that are dropped as %s only if the sender can fix that', async (reason, warnings) => {
    const { clock, log } = await start(() => reason);
    await clock.run(20_000);
    expect(log.mock.calls.map(([, message]) => message as string)).toEqual(warnings);
  });

  it.each<DropReason>(['queue-full', 'dropped'])('repeats the announcement of a stuck sender: %s', async (reason) => {
    let drops = 1;
    const refuse = (message: object) => ('run' in message || drops-- <= 0 ? null : reason);
    const { clock, monitor, data } = await start(refuse, { progressTimeoutMs: 1500 });
    for (let second = 0; second < 15; second++) {
      data.send('a', second);
      await clock.run(1000);
    }
    expect(monitor.peer('b')?.condition).toBe('suspected');
  });
});

const local = { id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } };

it.each<[string, () => Transport | Promise<Transport>]>([
  ['custom', () => createTransport({ id: 'a', cluster: 'test', address: 'http://a', send: () => {} })],
  ['self-addressed', () => createTransport({ id: 'a', cluster: 'test', address: 'a', send: () => {} })],
  ['TCP', () => openTcpTransport(local)],
  ['UDP', () => openUdpTransport(local)],
])('warns once if a %s transport has no address for a peer', async (_, open) => {
  const [clock, log] = [new VirtualClock(), vi.fn()];
  await using transport = await open();
  await using heartbeats = new Heartbeats({ gpid: gpidOf(1, 1), transport, clock, log });
  heartbeats.beatTo('b');
  await clock.run(60_000);
  const message = expect.stringContaining('to b: the transport has no address for it') as unknown;
  expect(log.mock.calls).toEqual([['warn', message, { code: 'heartbeat-dropped' }]]);
});

it.each<[string, () => Transport]>([
  ['needs no addresses', () => new MemoryNetwork().transport('a')],
  ['has its address', () => new VirtualWire().node('a', { addresses: { b: 'b' } })],
])('does not warn of a peer that has not started if the transport %s', async (_, open) => {
  const [clock, log] = [new VirtualClock(), vi.fn()];
  await using transport = open();
  await using heartbeats = new Heartbeats({ gpid: gpidOf(1, 1), transport, clock, log });
  heartbeats.beatTo('b');
  await clock.run(60_000);
  expect(log).not.toHaveBeenCalled();
});
