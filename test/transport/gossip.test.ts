import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Transport } from '../../src/entries/core.ts';
import { transportCases, type TransportSupports } from '../../src/entries/testing.ts';
import {
  openGossipTransport,
  type GossipTransport,
  type GossipTransportOptions,
} from '../../src/entries/transport/gossip.ts';
import { spinUntil } from '../support/until.ts';
import { runCases } from '../tools/testing/conformance/run-cases.ts';
import { LOOPBACK, sockets, openNode, reset } from './gossip-setup.ts';
import { watch } from './transport-suite.ts';

const [SECRET, NEXT] = ['a secret of more than sixteen bytes', 'the next secret of enough bytes'];

async function openPair(options: Partial<GossipTransportOptions> = {}): Promise<[GossipTransport, GossipTransport]> {
  const a = await openNode('a', options);
  const b = await openNode('b', { ...options, addresses: { a: a.address } });
  a.setAddress('b', b.address);
  return [a, b];
}

/** Opens a raw TCP connection to a transport, without a greeting. */
async function dial(to: Transport): Promise<Socket> {
  const socket = connect(Number(to.status().address!.split(':')[1]), '127.0.0.1');
  sockets.push(socket);
  socket.on('error', () => {});
  await new Promise((resolve) => socket.once('connect', resolve));
  return socket;
}

const closed = (socket: Socket): Promise<unknown> => new Promise((resolve) => socket.once('close', resolve));

const peerOf = (transport: Transport, id: string) => transport.status().peers.find((peer) => peer.id === id);

const supports: TransportSupports = {
  ordered: false,
  loss: true,
  duplicates: false,
  notices: false,
  addresses: true,
  copies: true,
  checksValues: true,
  queuedMessages: 40,
  reopens: true,
};

describe.each<[string, Partial<GossipTransportOptions>]>([
  ['without encryption', {}],
  ['over IPv6 with a secret', { listen: { host: '::1', port: 0 }, secret: SECRET }],
])('the gossip transport %s', (_how, options) => {
  const limits = { maxMessageBytes: 1 << 20 };
  const open = (id: string): Promise<Transport> =>
    openGossipTransport({ id, cluster: 'test', listen: LOOPBACK, ...limits, ...options });
  runCases(transportCases({ network: () => ({ open }) }, supports));
});

describe('a gossip transport', () => {
  afterEach(reset);

  it('sends a small message as a datagram, without opening a connection', async () => {
    const [a, b] = await openPair({ maxConnections: 1 });
    const { maxDatagramBytes } = a.channel('c').supports;
    const atB = watch(b.channel('c'));
    const rawSocket = await dial(b); // any new connection would evict this socket
    a.channel('c').send('b', new Uint8Array(maxDatagramBytes! - 3));
    await atB.count(1);
    expect(rawSocket.destroyed).toBe(false);
    expect(b.status().refused).toEqual({});
  });

  it('sends a message that exceeds a datagram over TCP', async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'));
    const large = new Uint8Array(3_000_000).fill(7);
    expect(a.channel('c').send('b', large)).toBe(true);
    await atB.count(1);
    expect(Buffer.compare(large, atB.contents[0] as Uint8Array)).toBe(0);
  });

  it('drops a message larger than `maxMessageBytes`', async () => {
    const [a] = await openPair({ maxMessageBytes: 2000 });
    expect(a.channel('c').trySend!('b', new Uint8Array(2001))).toBe('too-large');
    expect(peerOf(a, 'b')).toMatchObject({ sent: 0, dropped: 1 });
  });

  it('sends small messages over TCP on a channel opened with `stream: true`', async () => {
    const [a, b] = await openPair({ maxConnections: 1 });
    const atB = watch(b.channel('c'));
    const rawSocket = await dial(b);
    a.channel('c', { stream: true }).send('b', 'hello');
    await Promise.all([closed(rawSocket), atB.count(1)]); // the new connection evicted the raw socket
    expect(atB.contents).toEqual(['hello']);
  });

  it('sends small and large replies to a peer whose address is not configured', async () => {
    const a = await openNode('a');
    const b = await openNode('b', { addresses: { a: a.address } });
    const large = new Uint8Array(5000);
    const atA = watch(a.channel('c'), (from) => {
      a.channel('c').send(from, 'small');
      a.channel('c').send(from, large);
    });
    const atB = watch(b.channel('c'));
    b.channel('c').send('a', large); // sent over TCP, which does not reveal b's UDP address
    await atA.count(1);
    await atB.count(2);
    expect(atB.contents).toEqual(['small', large]);
  });

  it('closes an idle connection, and reconnects on demand', async () => {
    const a = await openNode('a', { idleTimeoutMs: 20 });
    const server = createServer((socket) => socket.resume());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    a.setAddress('b', `127.0.0.1:${(server.address() as AddressInfo).port}`);
    for (let round = 1; round <= 2; round++) {
      const ended = new Promise((resolve) =>
        server.once('connection', (socket: Socket) => socket.once('end', resolve)),
      );
      a.channel('c').send('b', new Uint8Array(5000));
      await ended;
    }
    await new Promise((resolve) => server.close(resolve));
  });

  it('counts messages lost on a failed connection as dropped', async () => {
    const [a, b] = await openPair();
    await b.close();
    expect(a.channel('c').send('b', new Uint8Array(5000))).toBe(true);
    await spinUntil(() => peerOf(a, 'b')!.dropped === 1, 'the drop');
    expect(peerOf(a, 'b')).toMatchObject({ sent: 0, queuedBytes: 0 });
  });

  it('flushes queued messages before closing', async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'));
    a.channel('c').send('b', new Uint8Array(100_000));
    await a.close();
    await atB.count(1);
  });

  it('holds its automatically chosen port until close()', async () => {
    const a = await openNode('a');
    const port = Number(a.address.split(':')[1]);
    await expect(openNode('b', { listen: { host: '127.0.0.1', port } })).rejects.toMatchObject({
      code: 'address-in-use',
    });
    await a.close();
    expect((await openNode('b', { listen: { host: '127.0.0.1', port } })).address).toBe(a.address);
  });

  it.each<[string, Record<string, unknown>]>([
    ['id is "with space"', { id: 'with space' }],
    ['15 bytes long', { secret: 'x'.repeat(15) }],
    ['of type number', { secret: [SECRET, 5] }],
    ['secret is "a list of 9"', { secret: Array(9).fill(SECRET) }],
    ['maxDatagramBytes is 270; it must be a whole number at least 30', { maxDatagramBytes: 270, secret: SECRET }],
    ['maxMessageBytes is 5', { maxMessageBytes: 5 }],
    ['maxConnections is 0', { maxConnections: 0 }],
    ['idleTimeoutMs is 0', { idleTimeoutMs: 0 }],
  ])('rejects invalid options: %s', async (message, options) => {
    await expect(openNode('a', options)).rejects.toThrow(message);
  });
});

describe('a connection to a gossip transport', () => {
  afterEach(reset);

  it.each<[string, string, Buffer]>([
    ['announces a greeting that is too large', 'bad-frame-length', Buffer.of(0, 0, 4, 1)],
    ['speaks a different protocol', 'version', Buffer.from('\0\0\0\x05GET /', 'latin1')],
    ['begins with a malformed packet', 'malformed', Buffer.of(0, 0, 0, 3, 2, 0, 9)],
  ])('is closed when it %s', async (_what, reason, bytes) => {
    const a = await openNode('a');
    const socket = await dial(a);
    socket.write(bytes);
    await closed(socket);
    expect(a.status().refused).toEqual({ [reason]: 1 });
  });

  it('is closed if it sends nothing within `handshakeTimeoutMs`', async () => {
    const a = await openNode('a', { handshakeTimeoutMs: 20 });
    await closed((await dial(a)).resume());
  });

  it('is evicted at the connection limit if it has not identified itself', async () => {
    const a = await openNode('a', { maxConnections: 2 });
    const [first] = [await dial(a), await dial(a), await dial(a)];
    await closed(first);
    expect(a.status().refused).toEqual({ 'too-many-connections': 1 });
  });
});

describe('GossipTransport.identify', () => {
  afterEach(reset);

  it.each([{}, { secret: SECRET }])('resolves with the id of the node at an address (options %o)', async (options) => {
    const a = await openNode('a', options);
    const b = await openNode('b', options);
    expect(await a.identify(b.address)).toBe('b');
    expect(await a.identify(a.address)).toBe('a');
  });

  it('fails when another process has the same id', async () => {
    const [one, other] = [await openNode('a'), await openNode('a')];
    await expect(one.identify(other.address)).rejects.toMatchObject({ code: 'same-id' });
  });

  it('retries until a node answers', async () => {
    const a = await openNode('a');
    const b = await openNode('b');
    await b.close();
    const answer = a.identify(b.address);
    await openNode('c', { listen: { host: '127.0.0.1', port: Number(b.address.split(':')[1]) } });
    expect(await answer).toBe('c');
  });

  it('rejects when the signal aborts or the transport closes', async () => {
    const a = await openNode('a');
    const b = await openNode('b', { cluster: 'another' }); // a node of another cluster does not answer
    const controller = new AbortController();
    const [aborted, ended] = [a.identify(b.address, { signal: controller.signal }), a.identify(b.address)];
    controller.abort(new Error('enough'));
    await expect(aborted).rejects.toThrow('enough');
    void a.close();
    await expect(ended).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('gossip keys', () => {
  afterEach(reset);

  /** Sends a message of the given size, and returns whether it passed authentication. */
  const isDelivered = async (from: GossipTransport, to: GossipTransport, bytes: number): Promise<boolean> => {
    const before = to.status().refused.unauthenticated ?? 0;
    const atTo = watch(to.channel('c'));
    from.channel('c').send(to.id, new Uint8Array(bytes));
    const refused = (): boolean => (to.status().refused.unauthenticated ?? 0) > before;
    await spinUntil(() => atTo.contents.length > 0 || refused(), 'an end');
    atTo.stop();
    return !refused();
  };

  const deliveredOverUdpAndTcp = async (from: GossipTransport, to: GossipTransport): Promise<boolean[]> => [
    await isDelivered(from, to, 10),
    await isDelivered(from, to, 5000),
  ];

  it('rejects peers that have no key or a different key', async () => {
    const a = await openNode('a', { secret: SECRET });
    const b = await openNode('b', { addresses: { a: a.address } });
    const c = await openNode('c', { addresses: { a: a.address }, secret: NEXT });
    expect([...(await deliveredOverUdpAndTcp(b, a)), ...(await deliveredOverUdpAndTcp(c, a))]).toEqual([
      false,
      false,
      false,
      false,
    ]);
  });

  it('rotates keys without interrupting traffic', async () => {
    const [a, b] = await openPair({ secret: SECRET });
    const old = a.keyring!.status()[0]!.id;
    const next = a.keyring!.add(NEXT);
    expect(await deliveredOverUdpAndTcp(a, b)).toEqual([true, true]); // b has only the old key so far
    expect(b.keyring!.add(NEXT)).toBe(next);
    a.keyring!.use(next);
    expect([...(await deliveredOverUdpAndTcp(a, b)), ...(await deliveredOverUdpAndTcp(b, a))]).toEqual([
      true,
      true,
      true,
      true,
    ]); // b still encrypts with the old key
    b.keyring!.use(next);
    for (const { keyring } of [a, b]) keyring!.remove(old);
    expect([...(await deliveredOverUdpAndTcp(a, b)), ...(await deliveredOverUdpAndTcp(b, a))]).toEqual([
      true,
      true,
      true,
      true,
    ]);
    expect(a.keyring!.status()).toEqual([{ id: next, isPrimary: true }]);
  });

  it('ignores a trailing newline or byte order mark in a secret', async () => {
    const a = await openNode('a', { secret: `\ufeff${SECRET}\r\n` });
    const b = await openNode('b', { secret: `${SECRET}\n`, addresses: { a: a.address } });
    expect(await isDelivered(b, a, 10)).toBe(true);
  });

  it('holds at most eight keys', async () => {
    const { keyring } = await openNode('a', { secret: SECRET });
    for (let i = 1; i < 8; i++) keyring!.add(`${NEXT} ${i}`);
    expect(keyring!.add(`${NEXT} 7`)).toBe(keyring!.status()[7]!.id); // already in the keyring
    expect(() => keyring!.add(NEXT)).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });

  it('refuses to remove the primary key or to use an unknown key', async () => {
    const { keyring } = await openNode('a', { secret: SECRET });
    expect(() => keyring!.remove(keyring!.status()[0]!.id)).toThrow('call use() with another key first');
    expect(() => keyring!.use('00000000')).toThrow('the id of a key that was added');
  });
});
