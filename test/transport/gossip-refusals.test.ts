import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { openGossipTransport, type GossipTransportOptions } from '../../src/entries/transport/gossip.ts';
import { Envelope } from '../../src/transport/gossip/envelope.ts';
import { GossipKeyring } from '../../src/transport/gossip/keyring.ts';
import { encodePacket, parsePacket, type PacketHeader } from '../../src/transport/gossip/packet.ts';
import { freePorts } from '../e2e/process/free-ports.ts';

const HOST = '127.0.0.1';
const secret = 'a secret of more than sixteen bytes';
const header = { kind: 'message', cluster: 'test', from: 'b', to: 'a', channel: 'c' } as const;
const fastPoll = { interval: 1 };

function packet(fields: Partial<PacketHeader> = {}, value: unknown = 'bad', envelope = new Envelope(null)): Buffer {
  return envelope.wrap(encodePacket({ ...header, ...fields }, messagePackCodec().encode(value)));
}

const greeting = packet({ kind: 'greeting', channel: '' });

async function open(options: Partial<GossipTransportOptions> = {}) {
  const node = await openGossipTransport({ id: 'a', cluster: 'test', listen: { host: HOST, port: 0 }, ...options });
  onTestFinished(() => node.close());
  const received: unknown[] = [];
  node.channel('c').listen({ message: (_, message) => received.push(message) });
  return { node, heard: received, port: Number(node.address.split(':')[1]) };
}

/** Sends packets over a new connection. Resolves when the other side has closed it. */
function sendOverTcp(port: number, ...packets: Buffer[]): Promise<unknown> {
  const socket = connect(port, HOST).on('error', () => {});
  for (const bytes of packets) socket.write(Buffer.concat([Buffer.of(0, 0, 0, bytes.length), bytes]));
  return new Promise((resolve) => socket.resume().on('close', resolve));
}

describe('gossip transport rejections', () => {
  it.each<[string, Buffer, string]>([
    ['from another cluster', packet({ cluster: 'another' }), 'cluster'],
    [
      'with an identity probe from another cluster',
      packet({ kind: 'question', cluster: 'x', to: '', channel: '' }),
      'cluster',
    ],
    ['for another node', packet({ to: 'c' }), 'receiver'],
    ["that claims the receiver's own id", packet({ from: 'a' }), 'own-id'],
    ['above the size limit', packet({}, 'x'.repeat(1200)), 'too-large'],
    ['that contains a connection greeting', greeting, 'malformed'],
    ['of one byte', Buffer.of(2), 'malformed'],
    ['with unknown flags', packet().fill(2, 1, 2), 'malformed'],
  ])('rejects a datagram %s', async (_, bytes, reason) => {
    const { node, heard: received, port } = await open();
    const socket = createSocket('udp4');
    onTestFinished(() => void socket.close());
    for (const datagram of [bytes, packet({}, 'good')]) socket.send(datagram, port, HOST);
    await expect.poll(() => received, fastPoll).toEqual(['good']);
    expect(node.status().refused).toEqual({ [reason]: 1 });
  });

  it.each([
    ['that sends a message before its greeting', [packet(), packet()]],
    ['that greets twice', [greeting, greeting]],
    ['with a message from a different sender', [greeting, packet({ from: 'c' })]],
  ])('closes a connection %s', async (_, packets) => {
    const { node, heard: received, port } = await open();
    await sendOverTcp(port, ...packets);
    expect([received, node.status().refused]).toEqual([[], { malformed: 1 }]);
  });

  it('rejects a connection beyond `maxConnections`, and keeps identified peers connected', async () => {
    const { node, heard: received, port } = await open({ maxConnections: 1 });
    void sendOverTcp(port, greeting, packet({}, 'good'));
    await expect.poll(() => received, fastPoll).toEqual(['good']);
    await sendOverTcp(port, greeting, packet());
    expect([received, node.status().refused]).toEqual([['good'], { 'too-many-connections': 1 }]);
  });

  it('dials at `maxConnections` only when it can evict an idle connection', async () => {
    const [b, c] = [await open({ id: 'b' }), await open({ id: 'c' })];
    const { node } = await open({ maxConnections: 1, addresses: { b: b.node.address, c: c.node.address } });
    const channel = node.channel('c', { stream: true });
    expect([channel.trySend!('b', 1), channel.trySend!('c', 1)]).toEqual([null, 'queue-full']);
    await expect.poll(() => b.heard, fastPoll).toEqual([1]);
    expect(channel.trySend!('c', 2)).toBe(null);
    await expect.poll(() => c.heard, fastPoll).toEqual([2]);
  });

  it('fails to open if the UDP port is in use, and releases the TCP port', async () => {
    const listen = { host: HOST, port: (await freePorts(1))[0]! };
    const socket = createSocket('udp4').bind(listen.port, HOST);
    await once(socket, 'listening');
    await expect(open({ listen })).rejects.toMatchObject({ code: 'address-in-use' });
    await once(socket.close(), 'close');
    expect((await open({ listen })).port).toBe(listen.port);
  });

  it('rejects identify() after close()', async () => {
    const { node } = await open();
    await node.close();
    await expect(node.identify(node.address)).rejects.toMatchObject({ code: 'closed' });
  });
});

it('a sealed packet fails to decrypt when any byte is changed or missing', () => {
  const envelope = new Envelope(new GossipKeyring([secret]));
  const sealed = packet({}, 'good', envelope);
  expect(envelope.unwrap(sealed)).toBeInstanceOf(Buffer);
  for (const [i, byte] of sealed.entries()) {
    expect(envelope.unwrap(Buffer.from(sealed).fill(byte ^ 1, i, i + 1))).toBeTypeOf('string');
    expect(envelope.unwrap(sealed.subarray(0, i))).toBeTypeOf('string');
  }
});

it.each<Partial<PacketHeader>>([
  { from: 'x'.repeat(200) },
  { to: 'x'.repeat(200) },
  { cluster: '' },
  { channel: '' },
  { channel: 'a b' },
  { channel: 'x'.repeat(65) },
  { kind: 'greeting' },
])('parsePacket rejects an invalid header field: %#', (fields) => {
  expect(parsePacket(encodePacket({ ...header, ...fields }, Uint8Array.of(1)))).toBe(null);
});
