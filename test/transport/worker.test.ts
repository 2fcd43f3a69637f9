import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { afterEach, describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import type { QuorateError } from '../../src/entries/core.ts';
import {
  openPortTransport,
  type MessagePortLike,
  type PortTransport,
  type PortTransportOptions,
} from '../../src/entries/transport/worker.ts';
import { MAX_PACKETS_IN_FLIGHT } from '../../src/transport/worker/connection.ts';
import { encodeHello, type Hello } from '../../src/transport/worker/hello.ts';
import {
  acknowledgement,
  PacketKind,
  createPacket,
  PacketReader,
  PacketWriter,
} from '../../src/transport/worker/packet.ts';
import { replicateOver } from './raft-over.ts';
import { watch } from './transport-suite.ts';

const codec = messagePackCodec();
let open: PortTransport[] = [];

function openNode(id: string, options: Partial<PortTransportOptions> = {}): PortTransport {
  const transport = openPortTransport({ id, cluster: 'test', ...options });
  open.push(transport);
  return transport;
}

async function connect(a: PortTransport, b: PortTransport): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  a.connect(b.id, port1);
  b.connect(a.id, port2);
  await Promise.all([a.connected(b.id), b.connected(a.id)]);
}

async function openPair(options: Partial<PortTransportOptions> = {}): Promise<[PortTransport, PortTransport]> {
  const [a, b] = [openNode('a', options), openNode('b', options)];
  await connect(a, b);
  return [a, b];
}

afterEach(async () => {
  await Promise.all(open.map((transport) => transport.close()));
  open = [];
});

/** A raw message port that a transport sees as peer `x`. It records the packets that it receives. */
class RawPeer {
  readonly port: MessagePort;
  readonly received: Uint8Array[] = [];
  readonly closed: Promise<void>;
  #arrived = (): void => {};

  constructor(transport: PortTransport) {
    const { port1, port2 } = new MessageChannel();
    this.port = port2;
    port2.on('message', (bytes: Uint8Array) => {
      this.received.push(bytes);
      this.#arrived();
    });
    this.closed = new Promise((resolve) => port2.once('close', resolve));
    transport.connect('x', port1);
  }

  post(data: unknown): void {
    this.port.postMessage(data);
  }

  /** Resolves once `count` packets of this kind have arrived. Relies on the test's own timeout. */
  async waitForPackets(kind: number, count = 1): Promise<Uint8Array[]> {
    for (;;) {
      const found = this.received.filter(([first]) => first === kind);
      if (found.length >= count) return found;
      await new Promise<void>((resolve) => (this.#arrived = resolve));
    }
  }
}

/** Builds a hello in the original format, with optional field overrides. */
function hello(fields: Record<string, unknown> = {}): Uint8Array {
  const base = { version: 1, cluster: 'test', id: 'x', to: 'a', maxMessageBytes: 1 << 20, answer: false, features: [] };
  return createPacket(PacketKind.hello, encodeHello({ ...base, ...fields } as Hello));
}

function packet(body: Uint8Array, channel = 'c'): Uint8Array {
  const writer = new PacketWriter();
  writer.append(channel, body);
  return writer.take(0);
}

describe('refused message ports', () => {
  const first: readonly [string, string, unknown][] = [
    ['for another cluster', 'cluster', hello({ cluster: 'other' })],
    ['for another version', 'version', hello({ version: 2 })],
    ['for an unexpected node id', 'unexpected-id', hello({ id: 'y' })],
    ['for expecting another node', 'unexpected-id', hello({ to: 'b' })],
    ['for a hello with an invalid id', 'malformed', hello({ id: 'with space' })],
    ['for a hello that lacks a field', 'malformed', hello({ answer: undefined })],
    ['for a hello that is too large', 'malformed', hello({ filler: 'x'.repeat(4096) })],
    ['for data that is not bytes', 'malformed', 'hello'],
    ['for bytes in shared memory', 'malformed', new Uint8Array(new SharedArrayBuffer(8))],
    ['for an empty packet', 'malformed', new Uint8Array(0)],
    ['for a packet of an unknown kind', 'malformed', Uint8Array.of(9)],
    ['for a message before the hello', 'malformed', packet(codec.encode(1))],
  ];
  const later: readonly [string, string, unknown][] = [
    ['for a second hello', 'malformed', hello()],
    ['for a packet without a header', 'malformed', Uint8Array.of(PacketKind.messages, 0)],
    ['for a packet that ends within a message', 'malformed', packet(codec.encode('text')).subarray(0, -1)],
    ['for a message that cannot be decoded', 'malformed', packet(Uint8Array.of(0xc1))],
    ['for a message that is one byte too large', 'malformed', packet(codec.encode(new Uint8Array(1022)))],
    ['for acknowledging packets that are not in flight', 'malformed', acknowledgement(2)],
    [
      'for being refused by the other side',
      'refused-by-peer',
      createPacket(PacketKind.refused, Buffer.from('cluster')),
    ],
  ];

  const check = async (reason: string, packets: readonly unknown[]): Promise<void> => {
    const errors: QuorateError[] = [];
    const [a, b] = await openPair({ maxMessageBytes: 1024, onConnectionProblem: (error) => errors.push(error) });
    const rawPeer = new RawPeer(a);
    const atA = watch(a.channel('c'));
    for (const data of packets) rawPeer.post(data);
    await rawPeer.closed;
    expect(a.status().refused).toEqual({ [reason]: 1 });
    expect(errors).toMatchObject([{ code: 'connection-refused', reason }]);
    expect(a.status().peers).toMatchObject([{ id: 'b' }]);
    b.channel('c').send('a', 'still here');
    await atA.count(1);
    expect(atA.contents).toEqual(['still here']);
  };
  it.each(first)('closes only the offending port %s', (_what, reason, data) => check(reason, [data]));
  it.each(later)('after the handshake, closes only the offending port %s', (_what, reason, data) =>
    check(reason, [hello(), data]),
  );

  it('sends the refusal reason to the peer', async () => {
    const rawPeer = new RawPeer(openNode('a'));
    rawPeer.post(hello({ cluster: 'other' }));
    const [refusal] = await rawPeer.waitForPackets(PacketKind.refused);
    expect(Buffer.from(refusal!.subarray(1)).toString()).toBe('cluster');
  });

  it("reports the peer's refusal reason, with control characters replaced", async () => {
    const errors: QuorateError[] = [];
    const rawPeer = new RawPeer(openNode('a', { onConnectionProblem: (error) => errors.push(error) }));
    rawPeer.post(createPacket(PacketKind.refused, Buffer.from('cluster\u0007')));
    await rawPeer.closed;
    expect(errors[0]!.message).toContain('the reason it gave is: cluster?');
  });
});

describe('a message port connection', () => {
  it('connects even if the first hello is lost, as happens with browser workers', async () => {
    const a = openNode('a');
    const rawPeer = new RawPeer(a);
    await rawPeer.waitForPackets(PacketKind.hello); // ignore the first hello
    rawPeer.post(hello());
    await rawPeer.waitForPackets(PacketKind.hello, 2);
    await a.connected('x');
  });

  it('flushes accepted messages before disconnect() notifies the peer', async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'));
    for (let i = 0; i < 1000; i++) expect(a.channel('c').send('b', i)).toBe(true);
    a.disconnect('b');
    a.disconnect('b');
    await atB.untilPeerEvent('a down');
    expect(atB.contents).toEqual(Array.from({ length: 1000 }, (_, i) => i));
    expect([a.status().peers, b.status().peers]).toEqual([[], []]);
    expect(a.channel('c').send('b', 1)).toBe(false);
  });

  it('is replaced when the same peer is connected on a new port', async () => {
    const [a, b] = await openPair();
    const atA = watch(a.channel('c'));
    await atA.untilPeerEvent('b up');
    await connect(a, b);
    await atA.until('b to be back', () => atA.peerEvents.length === 3);
    expect(atA.peerEvents).toEqual(['b up', 'b down', 'b up']);
    b.channel('c').send('a', 'through the new one');
    await atA.count(1);
  });

  it('stops delivering when a listener disconnects, and counts nothing as malformed', async () => {
    const [a, b] = await openPair();
    const atB = watch(b.channel('c'), (_, message) => {
      if (message === 2) b.disconnect('a');
    });
    const atA = watch(a.channel('c'));
    for (const message of [1, 2, 3]) a.channel('c').send('b', message);
    await atA.untilPeerEvent('b down');
    expect(atB.contents).toEqual([1, 2]);
    expect(b.status().refused).toEqual({});
  });

  it('reports the peer as down when the remote port closes', async () => {
    const a = openNode('a');
    const rawPeer = new RawPeer(a);
    rawPeer.port.close();
    await rawPeer.closed;
    const atA = watch(a.channel('c'));
    const again = new RawPeer(a);
    again.post(hello());
    await atA.untilPeerEvent('x up');
    again.port.close();
    await atA.untilPeerEvent('x down');
    expect(a.status().peers).toEqual([]);
  });

  it("respects the peer's `maxMessageBytes`", async () => {
    const [a, b] = [openNode('a'), openNode('b', { maxMessageBytes: 100 })];
    await connect(a, b);
    const atB = watch(b.channel('c'));
    expect(a.channel('c').send('b', new Uint8Array(99))).toBe(false); // MessagePack adds two bytes
    expect(a.channel('c').send('b', new Uint8Array(98))).toBe(true);
    await atB.count(1);
  });
});

describe("a worker's global scope used as a port", () => {
  it('stays open after a disconnect, with its listeners removed', async () => {
    const { port1, port2 } = new MessageChannel();
    let [listeners, ended] = [0, 0];
    const scope: MessagePortLike = {
      postMessage: (message, transfer) => port1.postMessage(message, transfer),
      addEventListener: (event, listener) => (listeners++, port1.addEventListener(event, listener)),
      removeEventListener: (event, listener) => (listeners--, port1.removeEventListener(event, listener)),
      close: () => ended++,
    };
    const [a, b] = [openNode('a', { ports: { b: scope } }), openNode('b', { ports: { a: port2 } })];
    const atA = watch(a.channel('c'));
    await atA.untilPeerEvent('b up');
    expect(listeners).toBe(3);
    await b.close();
    await atA.untilPeerEvent('b down');
    expect([listeners, ended]).toEqual([0, 0]);
    port1.close();
  });
});

describe('message port backpressure', () => {
  const bytes = new Uint8Array(991); // 1000 bytes with lengths, name and MessagePack

  it('limits unacknowledged data to `maxQueuedBytes`', async () => {
    const a = openNode('a', { maxMessageBytes: 1000, maxQueuedBytes: 3000 });
    const rawPeer = new RawPeer(a);
    rawPeer.post(hello());
    await a.connected('x');
    const send = (): boolean => a.channel('c').send('x', bytes);
    expect([send(), send(), send(), send()]).toEqual([true, true, true, false]);
    await rawPeer.waitForPackets(PacketKind.messages);
    expect(send()).toBe(false);
    expect(a.status().peers).toMatchObject([{ sent: 3, dropped: 2, queuedBytes: 3000 }]);
    rawPeer.post(acknowledgement(1));
    const atA = watch(a.channel('c'));
    rawPeer.post(packet(codec.encode('behind it')));
    await atA.count(1);
    expect([send(), send(), send(), send()]).toEqual([true, true, true, false]);
  });

  it(`keeps at most ${MAX_PACKETS_IN_FLIGHT} packets in flight, and batches the messages sent meanwhile`, async () => {
    const a = openNode('a');
    const rawPeer = new RawPeer(a);
    rawPeer.post(hello());
    await a.connected('x');
    for (let i = 0; i < MAX_PACKETS_IN_FLIGHT + 10; i++) {
      a.channel('c').send('x', i);
      await Promise.resolve(); // flush each message in its own packet
      await Promise.resolve();
    }
    await rawPeer.waitForPackets(PacketKind.messages, MAX_PACKETS_IN_FLIGHT);
    expect(rawPeer.received.filter(([kind]) => kind === PacketKind.messages)).toHaveLength(MAX_PACKETS_IN_FLIGHT);
    rawPeer.post(acknowledgement(1));
    const packets = await rawPeer.waitForPackets(PacketKind.messages, MAX_PACKETS_IN_FLIGHT + 1);
    const last = new PacketReader(packets.at(-1)!, 100);
    const contents: unknown[] = [];
    while (last.hasMore) contents.push(codec.decode(last.next().body));
    expect(contents).toEqual(Array.from({ length: 10 }, (_, i) => MAX_PACKETS_IN_FLIGHT + i));
  });
});

describe('a transport over message ports', () => {
  it('supports Raft replication', async () => {
    const transports = ['a', 'b', 'c'].map((id) => openNode(id));
    const [a, b, c] = transports as [PortTransport, PortTransport, PortTransport];
    await Promise.all([connect(a, b), connect(a, c), connect(b, c)]);
    await replicateOver(transports);
  });

  it('rejects connected() when the signal aborts or the transport closes', async () => {
    const a = openNode('a');
    const reason = new Error('enough');
    await expect(a.connected('b', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
    const rejected = expect(a.connected('b')).rejects.toMatchObject({ code: 'closed' });
    await a.close();
    await rejected;
    await expect(a.connected('b')).rejects.toMatchObject({ code: 'closed' });
  });

  it('rejects connect() after close()', async () => {
    const a = openNode('a');
    await a.close();
    const { port1 } = new MessageChannel();
    expect(() => a.connect('b', port1)).toThrow(expect.objectContaining({ code: 'closed' }));
    port1.close();
  });

  it.each<[string, Record<string, unknown>]>([
    ['id is "with space"', { id: 'with space' }],
    ['cluster is ""', { cluster: '' }],
    ['ports.a is null; it must be left out, since that id is this node', { ports: { a: null } }],
    ['maxMessageBytes is 63', { maxMessageBytes: 63 }],
    ['maxQueuedBytes is 355; it must be a whole number at least 356', { maxMessageBytes: 100, maxQueuedBytes: 355 }],
  ])('rejects invalid options: %s', (message, options) => {
    expect(() => openNode('a', options)).toThrow(message);
  });

  it('rejects a connection to its own id', () => {
    const a = openNode('a');
    const { port1 } = new MessageChannel();
    expect(() => a.connect('a', port1)).toThrow('id is "a"; it must be the id of another node');
    port1.close();
  });
});
