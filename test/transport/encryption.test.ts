import { randomBytes } from 'node:crypto';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openWebSocketTransport as openInPage } from '../../src/entries/transport/websocket.ts';
import type { ByteStream, ByteStreamListener } from '../../src/transport/stream/byte-stream.ts';
import { Connection, type ConnectionOwner } from '../../src/transport/stream/connection.ts';
import { checkStreamOptions } from '../../src/transport/stream/options.ts';
import { Ticker } from '../../src/transport/stream/ticker.ts';
import { RecordCipher } from '../../src/transport/tcp/record-cipher.ts';
import { Relay } from '../support/relay.ts';
import { spinUntil } from '../support/until.ts';
import { frame, StreamBench, tcp, tls } from './stream-bench.ts';
import { watch } from './transport-suite.ts';
import { authority, bench as webSockets } from './websocket-setup.ts';

const secret = 'a secret of twenty-seven bytes';
const next = 'the secret that replaces the first';

describe.each([
  ['TCP', new StreamBench(tcp)],
  ['WebSocket', webSockets],
])('a connection over %s', (_name, bench) => {
  afterEach(bench.reset);

  /** Sends a message each way through a relay, and returns what the relay saw from the server and the status. */
  async function exchange(ofServer: string[] | null, ofClient: string[] | null, message: unknown = 'confidential') {
    const a = await bench.node('a', { secret: ofServer });
    const hostPort = /127[\d.:]+/.exec(a.address!)![0];
    await using relay = await Relay.open(hostPort, { record: true });
    const addresses = { a: a.address!.replace(hostPort, relay.address) };
    const b = await bench.node('b', { secret: ofClient, listen: null, addresses });
    a.channel('accounts').listen({ message: (from, echo) => a.channel('accounts').send(from, echo) });
    const atB = watch(b.channel('accounts'));
    await b.connected('a');
    b.channel('accounts').send('a', message);
    await atB.count(1);
    expect(Buffer.compare(Buffer.from(atB.messages[0]!.message as string), Buffer.from(message as string))).toBe(0);
    const wire = Buffer.concat([...relay.passed.up, ...relay.passed.down]).toString('latin1');
    const encrypted = [a, b].map((node) => node.status().peers[0]!.encrypted);
    return { visible: ['confidential', 'accounts'].filter((word) => wire.includes(word)), encrypted };
  }

  it.each([
    ['the same secret', [secret], [secret]],
    ['different first secrets during a rotation', [secret, next], [next, secret]],
    ['a secret that one side read with a line break', [`${secret}\n`], [secret]],
  ])('hides messages and channel names with %s', async (_case, ofServer, ofClient) => {
    expect(await exchange(ofServer, ofClient)).toEqual({ visible: [], encrypted: [true, true] });
  });

  it('encrypts a message that spans many records', async () => {
    const large = Buffer.alloc(1_000_003, 'confidential');
    expect(await exchange([secret], [secret], large)).toEqual({ visible: [], encrypted: [true, true] });
  });

  it('is plain without a secret, and the status says so', async () => {
    expect(await exchange(null, null)).toEqual({ visible: ['confidential', 'accounts'], encrypted: [false, false] });
  });
});

it('a page with a secret connects without encryption, and the status says so', async () => {
  onTestFinished(webSockets.reset);
  const a = await webSockets.node('a', { secret });
  const atA = watch(a.channel('c'));
  await using page = await openInPage({ cluster: 'test', secret, addresses: { a: a.address! } });
  await page.connected('a');
  page.channel('c').send('a', 1);
  await atA.count(1);
  expect([a, page].map((node) => node.status().peers[0]!.encrypted)).toEqual([false, false]);
});

it('a connection with TLS and a secret counts as encrypted, and is not encrypted twice', async () => {
  const bench = new StreamBench(tls(authority));
  onTestFinished(bench.reset);
  const seal = vi.spyOn(RecordCipher.prototype, 'seal');
  onTestFinished(() => seal.mockRestore());
  const a = await bench.node('a', { secret });
  const atA = watch(a.channel('c'));
  const b = await bench.client('b', [a], { secret });
  await b.connected('a');
  b.channel('c').send('a', 1);
  await atA.count(1);
  expect([a, b].map((node) => node.status().peers[0]!.encrypted)).toEqual([true, true]);
  expect(seal).not.toHaveBeenCalled();
});

/** One end of a connection with a secret. The test carries what it writes. */
class End {
  readonly connection: Connection;
  readonly written: Uint8Array[] = [];
  readonly received: number[] = [];
  refusal: string | undefined;
  listener!: ByteStreamListener;

  constructor(id: string, dialed: string | null) {
    const stream: ByteStream = {
      ...{ remote: 'x', host: 'x', isTls: false, certificate: null, end() {}, destroy() {} },
      begin: (listener) => void (this.listener = listener),
      write: (bytes, written) => (this.written.push(Uint8Array.from(bytes)), queueMicrotask(written)),
    };
    const owner: ConnectionOwner = {
      ...{ ticker: new Ticker(), connected() {}, livenessChanged() {} },
      handshakeFrame: (_connection, body) => void this.#onHandshakeFrame(body),
      message: (_connection, _channel, body) => void this.received.push(body[0]!),
      ended: (_connection, refusal) => void (this.refusal = refusal?.reason),
    };
    const options = { ...checkStreamOptions({ id, cluster: 'test', secret }, String), Cipher: RecordCipher };
    this.connection = new Connection(stream, dialed, options, owner);
    onTestFinished(() => (this.connection.destroy(), owner.ticker.stop()));
  }

  /** Sends one byte, and returns the record that holds it. */
  async record(byte: number): Promise<Uint8Array> {
    this.connection.send({ name: 'c', number: 1, queueName: 'c', hasFlowControl: false }, Uint8Array.of(byte));
    await spinUntil(() => this.written.length > 0);
    return this.written.pop()!;
  }

  async #onHandshakeFrame(body: Uint8Array): Promise<void> {
    const { connection } = this;
    const result = connection.handshake.receive(body);
    const verdict = result instanceof Promise ? await result : result; // records may follow the welcome at once
    if (verdict.type === 'refused') return connection.refuse(verdict.reason, verdict.detail);
    if (verdict.type === 'continue') return verdict.send.forEach((reply) => connection.sendControl(reply));
    if (connection.dialedId === null) connection.sendControl(connection.handshake.acceptance());
    connection.open(verdict.hello, 0);
  }
}

/** Runs a handshake until both ends are open and idle, or one has ended. `change` may alter the bytes in transit. */
async function shakeHands(change = (bytes: Uint8Array, _receiver: End) => bytes): Promise<[End, End]> {
  const [a, b] = [new End('a', 'b'), new End('b', null)];
  a.connection.sendHello();
  await spinUntil(() => {
    for (const bytes of a.written.splice(0)) b.listener.data(change(bytes, b));
    for (const bytes of b.written.splice(0)) a.listener.data(change(bytes, a));
    const isIdle = [a, b].every(({ connection, written }) => connection.queuedBytes + written.length === 0);
    return (a.connection.hello !== null && isIdle) || a.connection.ended || b.connection.ended;
  });
  return [a, b];
}

describe('an encrypted connection', () => {
  const PING = frame(0, Uint8Array.of(0, 0));
  const flipped = (record: Uint8Array) => record.with(6, record[6]! ^ 1);

  it.each<[string, (first: Uint8Array, second: Uint8Array) => Uint8Array[], number[]]>([
    ['a changed record', (first, second) => [first, flipped(second)], [1]],
    ['a replayed record', (first) => [first, first], [1]],
    ['a record after a dropped one', (_first, second) => [second], []],
    ['a plain message', () => [frame(0, Uint8Array.of(1, 99)), frame(1, Uint8Array.of(3))], []],
    ['a plain ping after the first record', (first) => [first, PING], [1]],
  ])('ends at %s', async (_name, deliver, expected) => {
    const [a, b] = await shakeHands();
    for (const bytes of deliver(await a.record(1), await a.record(2))) b.listener.data(bytes);
    expect([b.received, b.refusal]).toEqual([expected, 'malformed']);
  });

  it("ends at the receiver's own record", async () => {
    const [a] = await shakeHands();
    a.listener.data(await a.record(1));
    expect([a.received, a.refusal]).toEqual([[], 'malformed']);
  });

  it('ends at a record of an earlier connection between the same nodes', async () => {
    const [[earlier], [, b]] = [await shakeHands(), await shakeHands()];
    b.listener.data(await earlier.record(1));
    expect([b.received, b.refusal]).toEqual([[], 'malformed']);
  });

  it('accepts a plain ping that the dialer sent before the welcome reached it', async () => {
    let hasPinged = false;
    const [a, b] = await shakeHands((bytes, receiver) => {
      if (hasPinged || receiver.connection.dialedId !== null || receiver.connection.hello === null) return bytes;
      hasPinged = true;
      return Buffer.concat([PING, bytes]);
    });
    b.listener.data(await a.record(1));
    expect([b.received, b.connection.ended]).toEqual([[1], false]);
  });

  it('is refused if the offer of encryption was removed in transit', async () => {
    const withoutOffer = (bytes: Uint8Array) =>
      Buffer.from(Buffer.from(bytes).toString('latin1').replace('encryption', 'xxxxxxxxxx'), 'latin1');
    const [a] = await shakeHands(withoutOffer);
    expect([a.connection.hello, a.refusal]).toEqual([null, 'unauthenticated']);
  });
});

it('`RecordCipher` replaces its key after `recordsPerKey` records, at the same record on both sides', () => {
  const [one, other] = [randomBytes(32), randomBytes(32)];
  const sender = new RecordCipher({ sending: one, receiving: other }, 2);
  const records = [1, 2, 3, 4, 5].map((byte) => sender.seal(Uint8Array.of(byte)).subarray(4));
  const openAll = (recordsPerKey: number) => {
    const receiver = new RecordCipher({ sending: other, receiving: one }, recordsPerKey);
    return records.map((record) => receiver.open(record)?.[0]);
  };
  expect(openAll(2)).toEqual([1, 2, 3, 4, 5]);
  expect(openAll(100)).toEqual([1, 2, undefined, undefined, undefined]);
});

it('`RecordCipher` derives each key from the previous one', () => {
  const secondRecord = (): Uint8Array => {
    const cipher = new RecordCipher({ sending: randomBytes(32), receiving: randomBytes(32) }, 1);
    cipher.seal(Uint8Array.of(1));
    return cipher.seal(Uint8Array.of(1));
  };
  expect(secondRecord()).not.toEqual(secondRecord());
});

it('an encrypted connection sends a keep-alive when a whole record holds only part of a message', async () => {
  const [a, b] = await shakeHands();
  a.connection.send({ name: 'c', number: 1, queueName: 'c', hasFlowControl: true }, new Uint8Array(70_000));
  await spinUntil(() => a.written.length > 0);
  const records = Buffer.from(a.written[0]!);
  b.listener.data(records.subarray(0, 4 + records.readUInt32BE()));
  expect([b.received, b.connection.queuedBytes]).toEqual([[], 6]);
});
