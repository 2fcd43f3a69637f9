import { createSocket, Socket } from 'node:dgram';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import type { QuorateError, Transport } from '../../src/entries/core.ts';
import { transportCases, type TransportSupports } from '../../src/entries/testing.ts';
import { openUdpTransport, type UdpTransport, type UdpTransportOptions } from '../../src/entries/transport/udp.ts';
import { Authenticator } from '../../src/transport/udp/authenticator.ts';
import { encodeDatagram, type Header } from '../../src/transport/udp/datagram.ts';
import { spinUntil } from '../support/until.ts';
import { runCases } from '../tools/testing/conformance/run-cases.ts';
import { hasIpv6 } from './ipv6.ts';
import { watch } from './transport-suite.ts';
import { LOOPBACK, sockets, openNode, reset } from './udp-setup.ts';

const SECRET = 'a secret of more than sixteen bytes';
const codec = messagePackCodec();

async function openPair(options: Partial<UdpTransportOptions> = {}): Promise<[UdpTransport, UdpTransport]> {
  const a = await openNode('a', options);
  const b = await openNode('b', { ...options, addresses: { a: a.address } });
  a.setAddress('b', b.address);
  return [a, b];
}

/** Opens a raw UDP socket that records received datagrams and can send to a transport. */
async function openRawSocket(): Promise<{ send(to: Transport, bytes: Uint8Array): void; received: Buffer[] }> {
  const socket = createSocket('udp4');
  sockets.push(socket);
  const received: Buffer[] = [];
  socket.on('message', (bytes) => received.push(bytes));
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  const send = (to: Transport, bytes: Uint8Array): void =>
    socket.send(bytes, Number(to.status().address!.split(':')[1]), '127.0.0.1');
  return { send, received };
}

function datagram(fields: Partial<Header> = {}, body: Uint8Array = codec.encode('hello')): Buffer {
  return encodeDatagram({ cluster: 'test', from: 'x', to: 'a', channel: 'c', tagged: false, ...fields }, body);
}

function signed(secret: string, fields: Partial<Header> = {}): Buffer {
  const bytes = datagram({ ...fields, tagged: true });
  new Authenticator([Buffer.from(secret)]).sign(bytes);
  return bytes;
}

const peerOf = (transport: Transport, id: string) => transport.status().peers.find((peer) => peer.id === id);

const supports: TransportSupports = {
  ordered: false,
  loss: true,
  duplicates: true,
  notices: false,
  addresses: true,
  copies: true,
  checksValues: true,
  queuedMessages: null, // skipped: that test's messages do not fit into a datagram
  reopens: true,
};

describe.each<[string, Partial<UdpTransportOptions>]>([
  ['over IPv4, with datagrams of the default size', {}],
  [
    'over IPv6, with large datagrams and a secret',
    { listen: { host: '::1', port: 0 }, secret: SECRET, maxDatagramBytes: 65_507 },
  ],
])('the UDP transport %s', (_how, options) => {
  const open = (id: string): Promise<Transport> =>
    openUdpTransport({ id, cluster: 'test', listen: LOOPBACK, ...options });
  runCases(transportCases({ network: () => ({ open }) }, supports));
});

describe('incoming datagram validation', () => {
  afterEach(reset);

  const plain: readonly [string, string, () => Buffer][] = [
    ['that is malformed', 'malformed', () => Buffer.of(1, 0, 4)],
    ['whose body cannot be decoded', 'malformed', () => datagram({}, Uint8Array.of(0xc1))],
    ['with another protocol version', 'version', () => Buffer.of(9, 0, 0)],
    ['from another cluster', 'cluster', () => datagram({ cluster: 'other' })],
    ['for another node', 'receiver', () => datagram({ to: 'b' })],
    ['that claims to come from this node', 'own-id', () => datagram({ from: 'a' })],
    ['for an unknown channel', 'unknown-channel', () => datagram({ channel: 'unknown' })],
    ['for a channel without a listener', 'no-listener', () => datagram({ channel: 'silent' })],
    ['with an authentication tag that cannot be verified', 'unauthenticated', () => signed(SECRET)],
    ['that is one byte too large', 'too-large', () => datagram({}, new Uint8Array(1201 - 13))],
  ];
  const withSecret: readonly [string, string, () => Buffer][] = [
    ['without an authentication tag', 'unauthenticated', () => datagram()],
    ['signed with another secret', 'unauthenticated', () => signed('another secret of enough bytes')],
  ];

  const check = async (reason: string, bytes: Buffer, options: Partial<UdpTransportOptions>): Promise<void> => {
    const a = await openNode('a', options);
    a.channel('silent');
    const atA = watch(a.channel('c'));
    const { send, received } = await openRawSocket();
    send(a, bytes);
    await spinUntil(() => (a.status().refused[reason] ?? 0) > 0, reason);
    send(a, options.secret === undefined ? datagram() : signed(SECRET)); // a valid datagram is still delivered
    await atA.count(1);
    expect(a.status().refused).toEqual({ [reason]: 1 });
    expect(atA.contents).toEqual(['hello']);
    expect(received).toEqual([]);
  };
  it.each(plain)('drops and counts a datagram %s', (_what, reason, make) => check(reason, make(), {}));
  it.each(withSecret)('with a secret, drops and counts a datagram %s', (_what, reason, make) =>
    check(reason, make(), { secret: SECRET }),
  );

  it('accepts a datagram of exactly the maximum size', async () => {
    const a = await openNode('a');
    const atA = watch(a.channel('c'));
    const bytes = codec.encode(new Uint8Array(1200 - 13 - 3));
    expect(datagram({}, bytes)).toHaveLength(1200);
    (await openRawSocket()).send(a, datagram({}, bytes));
    await atA.count(1);
  });
});

describe('UDP replies', () => {
  afterEach(reset);

  it('replies to the latest source address of a peer without a configured address', async () => {
    const a = await openNode('a');
    const atA = watch(a.channel('c'));
    const [first, second] = [await openRawSocket(), await openRawSocket()];
    first.send(a, datagram());
    await atA.count(1);
    second.send(a, datagram());
    await atA.count(2);
    expect(a.channel('c').send('x', 'answer')).toBe(true);
    await spinUntil(() => second.received.length > 0, 'an answer');
    expect(first.received).toEqual([]);
  });

  it("replies to the configured address even if another socket claims the peer's id", async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'));
    const atA = watch(a.channel('c'));
    const liar = await openRawSocket();
    liar.send(a, datagram({ from: 'b' }));
    await atA.count(1);
    a.channel('c').send('b', 'answer');
    await atB.count(1);
    expect(liar.received).toEqual([]);
  });

  it('can reply only to the most recent `maxLearnedPeers` learned peers', async () => {
    const a = await openNode('a', { maxLearnedPeers: 2 });
    const atA = watch(a.channel('c'));
    const { send } = await openRawSocket();
    for (const [i, from] of ['x', 'y', 'x', 'z'].entries()) {
      send(a, datagram({ from }));
      await atA.count(i + 1);
    }
    expect(['x', 'y', 'z'].map((id) => a.channel('c').send(id, 1))).toEqual([true, false, true]);
    expect(a.status().refused).toEqual({ 'peer-evicted': 1 });
  });

  it('does not learn an address from an unauthenticated datagram', async () => {
    const a = await openNode('a', { secret: SECRET });
    const { send } = await openRawSocket();
    send(a, datagram());
    await spinUntil(() => a.status().refused.unauthenticated === 1, 'the refusal');
    expect(a.channel('c').send('x', 1)).toBe(false);
    expect(a.status().peers).toEqual([]);
  });
});

describe('a UDP transport', () => {
  afterEach(reset);

  it('limits datagrams to 1200 bytes by default', async () => {
    const [a, b] = await openPair({ codec: { encode: (value) => value as Uint8Array, decode: (bytes) => bytes } });
    const { maxBytes } = a.channel('c').supports;
    // 128 is the maximum length of the receiver's id.
    expect(maxBytes).toBe(1200 - (6 + 'test'.length + 'a'.length + 128 + 'c'.length));
    const atB = watch(b.channel('c'));
    expect(a.channel('c').send('b', new Uint8Array(maxBytes + 1))).toBe(false);
    expect(a.channel('c').send('b', new Uint8Array(maxBytes))).toBe(true);
    await atB.count(1);
    expect(peerOf(a, 'b')).toMatchObject({ sent: 1, dropped: 1 });
  });

  it('limits unsent datagrams to `maxQueuedBytes`', async () => {
    const [a, b] = await openPair({ maxQueuedBytes: 3000 });
    const atB = watch(b.channel('c'));
    const bytes = new Uint8Array(984); // a 1000-byte datagram, including MessagePack overhead and header
    expect([1, 2, 3, 4].map(() => a.channel('c').send('b', bytes))).toEqual([true, true, true, false]);
    expect(peerOf(a, 'b')).toMatchObject({ sent: 3, dropped: 1, queuedBytes: 3000 });
    await spinUntil(() => peerOf(a, 'b')!.queuedBytes === 0, 'that all is sent');
    expect(a.channel('c').send('b', bytes)).toBe(true);
    await atB.count(4);
  });

  it('keeps working after datagrams overflow a small receive buffer', async () => {
    const a = await openNode('a');
    const b = await openNode('b', { receiveBufferBytes: 4096 });
    a.setAddress('b', b.address);
    const atB = watch(b.channel('c'));
    for (let i = 0; i < 500; i++) a.channel('c').send('b', new Uint8Array(900));
    await spinUntil(() => peerOf(a, 'b')!.queuedBytes === 0, 'that all is sent');
    await atB.until('a later message', () => {
      if (atB.contents.includes('later')) return true;
      setImmediate(() => a.channel('c').send('b', 'later'));
      return false;
    });
    expect(peerOf(b, 'a')!.received).toBeLessThan(peerOf(a, 'b')!.sent);
    expect(b.status().refused).toEqual({});
  });

  it('counts a datagram that the OS rejects as dropped', async () => {
    const a = await openNode('a', { addresses: { b: '255.255.255.255:9' } }); // the socket is not allowed to broadcast
    expect(a.channel('c').send('b', 1)).toBe(true);
    await spinUntil(() => peerOf(a, 'b')!.dropped === 1, 'the drop');
    expect(peerOf(a, 'b')).toMatchObject({ sent: 0, queuedBytes: 0 });
  });

  it('counts a peer as connected once it was heard from', async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'));
    expect(peerOf(b, 'a')!.connected).toBe(false);
    a.channel('c').send('b', 1);
    await atB.count(1);
    expect(peerOf(b, 'a')!.connected).toBe(true);
    expect(peerOf(a, 'b')!.connected).toBe(false);
  });

  it('lists configured peer addresses in status(), but not learned addresses', async () => {
    const [a, b] = await openPair();
    expect(peerOf(a, 'b')).toMatchObject({ address: b.address });
    const atA = watch(a.channel('c'));
    b.channel('c').send('a', 1);
    await atA.count(1);
    a.setAddress('b', null);
    expect(peerOf(a, 'b')).toMatchObject({ address: null });
  });

  it('accepts the previous secret during a rotation', async () => {
    const a = await openNode('a', { secret: ['the next secret of enough bytes', SECRET] });
    const b = await openNode('b', { secret: SECRET, addresses: { a: a.address } });
    const atA = watch(a.channel('c'));
    b.channel('c').send('a', 1);
    await atA.count(1);
  });

  it('reaches a peer by name', async () => {
    const a = await openNode('a', { listen: { host: 'localhost', port: 0 } });
    const b = await openNode('b', { listen: { host: '::', port: 0 } });
    b.setAddress('a', `localhost:${a.address.split(':').at(-1)}`);
    const atA = watch(a.channel('c'), (from) => a.channel('c').send(from, 'answer'));
    const atB = watch(b.channel('c'));
    expect(b.channel('c').send('a', 'too early')).toBe(false);
    await spinUntil(() => b.channel('c').send('a', 'question'), 'the lookup');
    await atA.count(1);
    await atB.count(1);
  });

  it('reports a failed DNS lookup to `onLookupFailed`', async () => {
    const errors: QuorateError[] = [];
    await openNode('a', { addresses: { b: 'no-such-host.invalid:1' }, onLookupFailed: (error) => errors.push(error) });
    await spinUntil(() => errors.length > 0, 'the error');
    expect(errors).toMatchObject([{ code: 'address-unresolved' }]);
    expect(errors[0]!.message).toContain('no-such-host.invalid was not found');
  });

  it('suggests a fix when its port is in use, and frees the port on close()', async () => {
    const a = await openNode('a');
    const port = Number(a.address.split(':')[1]);
    await expect(openNode('b', { listen: { host: '127.0.0.1', port } })).rejects.toMatchObject({
      code: 'address-in-use',
      message: expect.stringContaining('choose another port (0 takes a free one)'),
    });
    await a.close();
    const b = await openNode('b', { listen: { host: '127.0.0.1', port } });
    expect(b.address).toBe(`127.0.0.1:${port}`);
  });

  it('rejects a non-local listen address with `address-unavailable`', async () => {
    for (const host of ['192.0.2.1', 'no-such-host.invalid']) {
      await expect(openNode('a', { listen: { host, port: 0 } })).rejects.toMatchObject({ code: 'address-unavailable' });
    }
  });

  it.each<[string, Record<string, unknown>]>([
    ['id is "with space"', { id: 'with space' }],
    ['cluster is ""', { cluster: '' }],
    ['1 to 255 bytes as UTF-8', { cluster: 'ü'.repeat(128) }],
    ['listen is null; it must be { host, port }; a client takes port 0', { listen: null }],
    ['listen.port is 65536', { listen: { host: '127.0.0.1', port: 65_536 } }],
    ['addresses.b is "nowhere"', { addresses: { b: 'nowhere' } }],
    ['addresses is a value of type Map; it must be a record', { addresses: new Map([['b', '10.0.0.1:1']]) }],
    ['15 bytes long', { secret: 'x'.repeat(15) }],
    ['of type number', { secret: [SECRET, 5] }],
    ['it must be one secret, or 1 to 4 of them', { secret: Array(5).fill(SECRET) }],
    ['it must be one secret, or 1 to 4 of them', { secret: [] }],
    ['maxDatagramBytes is 65508; it must be a whole number from 267 to 65507', { maxDatagramBytes: 65_508 }],
    ['maxQueuedBytes is 1199', { maxQueuedBytes: 1199 }],
    ['maxLearnedPeers is -1', { maxLearnedPeers: -1 }],
  ])('rejects invalid options: %s', async (message, options) => {
    await expect(openNode('a', options)).rejects.toThrow(message);
  });

  it.runIf(hasIpv6)('reports an IPv4 peer as unreachable when bound to a specific IPv6 address', async () => {
    const errors: QuorateError[] = [];
    const options = { listen: { host: '::1', port: 0 }, onLookupFailed: (error: QuorateError) => errors.push(error) };
    const a = await openNode('a', { ...options, addresses: { b: '127.0.0.1:9' } });
    expect(errors).toMatchObject([
      { code: 'address-unresolved', message: expect.stringContaining('listen on ::, which serves both versions') },
    ]);
    expect(a.channel('c').trySend!('b', 1)).toBe('unreachable');
  });

  it('frees queue capacity when the OS rejects datagrams', async () => {
    const [a, b] = await openPair({ maxQueuedBytes: 2000 });
    const atB = watch(b.channel('c'));
    const send = vi.spyOn(Socket.prototype, 'send').mockImplementation((...given: unknown[]) => {
      const callback = given.at(-1) as (error: Error) => void;
      queueMicrotask(() => callback(new Error('ENETUNREACH')));
    });
    for (let i = 0; i < 5; i++) {
      expect(a.channel('c').send('b', new Uint8Array(900))).toBe(true);
      await new Promise((resolve) => setImmediate(resolve));
    }
    send.mockRestore();
    expect(peerOf(a, 'b')).toMatchObject({ sent: 0, dropped: 5, queuedBytes: 0 });
    expect(a.channel('c').send('b', new Uint8Array(900))).toBe(true);
    await atB.count(1);
  });
});
