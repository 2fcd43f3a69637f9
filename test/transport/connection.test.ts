import { expect, it, onTestFinished, vi } from 'vitest';
import type { ByteStream, ByteStreamListener } from '../../src/transport/stream/byte-stream.ts';
import { Connection, type ConnectionOwner } from '../../src/transport/stream/connection.ts';
import { Ticker } from '../../src/transport/stream/ticker.ts';

/** A stream that accepts writes but never completes them. */
class StuckStream implements ByteStream {
  readonly remote = 'x:1';
  readonly host = 'x';
  readonly certificate = null;
  readonly isTls = false;
  listener: ByteStreamListener | null = null;

  begin(listener: ByteStreamListener): void {
    this.listener = listener;
  }

  write(): void {}

  end(): void {}

  destroy(): void {
    this.listener?.closed(null);
  }
}

const channel = (name: string) => ({ name, number: 1, queueName: name, hasFlowControl: false });

function connect(stream: ByteStream, maxQueuedBytes = 1000): Connection {
  const ignore = (): void => {};
  const owner: ConnectionOwner = {
    ticker: new Ticker(),
    connected: ignore,
    handshakeFrame: ignore,
    message: ignore,
    livenessChanged: ignore,
    ended: ignore,
  };
  const limits = {
    maxFrameBytes: 1000,
    maxQueuedBytes,
    handshakeTimeoutMs: 1000,
    answeredTimeoutMs: 1000,
    closeGraceMs: 0,
  };
  const self = { id: 'a', cluster: 'c', incarnation: 'i', prover: null, silenceTimeoutMs: 1000, ...limits };
  return new Connection(stream, null, self, owner);
}

it("a connection's send queue stays bounded when the peer keeps pinging without reading replies", async () => {
  const stream = new StuckStream();
  const connection = connect(stream);
  for (let i = 0; i < 1000; i++) {
    stream.listener!.data(Uint8Array.of(0, 0, 0, 3, 0, 0, 0));
    await Promise.resolve();
  }
  expect(connection.queuedBytes).toBeLessThan(10);
  connection.destroy();
});

it('a connection ends if its peer keeps asking for receipts without reading them', () => {
  const { connection, listener } = openWithPing();
  for (let i = 0; i < 1000; i++) listener.data(Uint8Array.of(0, 0, 0, 3, 0, 0, 1));
  expect(connection.ended).toBe(true);
});

it('a connection flushes after 32 queued messages without waiting for the next event loop turn', () => {
  const { connection, write } = openConnection();
  const writes = Array.from({ length: 40 }, () => {
    connection.send(channel('calls'), Uint8Array.of(7));
    return write.mock.calls.length;
  });
  expect(writes.indexOf(1) + 1).toBe(32);
});

function openConnection(maxQueuedBytes?: number) {
  const stream = new StuckStream();
  const write = vi.spyOn<ByteStream, 'write'>(stream, 'write');
  const connection = connect(stream, maxQueuedBytes);
  const names = { cluster: 'c', id: 'b', incarnation: 'i', to: 'a' };
  connection.open({ ...names, version: 1, maxFrameBytes: 1000, nonce: null, features: [] }, 0);
  onTestFinished(() => connection.destroy());
  return { connection, write };
}

it('a connection counts a write toward its queue limit until the write completes', async () => {
  const { connection, write } = openConnection();
  const send = (bytes: number) => connection.send(channel('c'), new Uint8Array(bytes));
  send(588); // 600 bytes with its header and the name of the channel
  await Promise.resolve();
  expect([send(396), send(395)]).toEqual(['queue-full', null]);
  write.mock.lastCall![1]();
  expect([connection.queuedBytes, write.mock.calls.length]).toEqual([400, 2]);
});

it('a channel that has filled the queue leaves space for the messages of other channels', () => {
  const { connection } = openConnection(1 << 20);
  while (connection.send(channel('files'), new Uint8Array(1)) === null);
  expect(connection.queuedBytes).toBeGreaterThan(900_000);
  expect(connection.send(channel('raft'), new Uint8Array(900))).toBeNull();
});

it('a connection that is closed during a write flushes its queued data exactly once', async () => {
  const { connection, write } = openConnection();
  for (const byte of [1, 2, 3]) {
    connection.send(channel('c'), Uint8Array.of(byte));
    await Promise.resolve();
  }
  void connection.close(1000);
  write.mock.calls[0]![1]();
  expect(write.mock.calls.map(([bytes]) => bytes.at(-1))).toEqual([1, 3]);
});

it('a connection queues nothing before it opens or after it is destroyed', () => {
  const early = connect(new StuckStream());
  onTestFinished(() => early.destroy());
  const { connection: late } = openConnection();
  late.destroy();
  late.ping();
  for (const connection of [early, late]) {
    expect([connection.send(channel('c'), Uint8Array.of(1)), connection.queuedBytes]).toEqual(['unreachable', 0]);
  }
});

it('a connection sends a keep-alive when it has received many small messages without replying', () => {
  const stream = new StuckStream();
  const connection = connect(stream);
  onTestFinished(() => connection.destroy());
  const names = { cluster: 'c', id: 'b', incarnation: 'i', to: 'a' };
  connection.open({ ...names, version: 1, maxFrameBytes: 1000, nonce: null, features: [] }, 0);
  stream.listener!.data(Uint8Array.of(0, 0, 0, 3, 0, 1, 99)); // names channel 1
  expect(connection.queuedBytes).toBe(0);
  for (let i = 0; i < 1000; i++) stream.listener!.data(Uint8Array.of(0, 0, 0, 2, 1, 7));
  expect(connection.queuedBytes).toBe(6);
});

function openWithPing() {
  const stream = new StuckStream();
  const connection = connect(stream);
  onTestFinished(() => connection.destroy());
  const names = { cluster: 'c', id: 'b', incarnation: 'i', to: 'a' };
  connection.open({ ...names, version: 1, maxFrameBytes: 1000, nonce: null, features: [] }, 0);
  return { stream, connection, listener: stream.listener! };
}

it.each(['frame', 'WebSocket message'])('a connection sends a keep-alive when part of a %s arrives', (unit) => {
  const { connection, listener } = openWithPing();
  if (unit === 'frame') listener.data(Uint8Array.of(0, 0, 0, 3, 0));
  else listener.partialData?.();
  expect(connection.queuedBytes).toBe(6);
});

it('a connection ignores part of a WebSocket message before it opens', () => {
  const stream = new StuckStream();
  const connection = connect(stream);
  onTestFinished(() => connection.destroy());
  stream.listener!.partialData!();
  expect(connection.queuedBytes).toBe(0);
});

it('a connection sends no keep-alive for bytes that arrived before its last write', async () => {
  const { stream, connection, listener } = openWithPing();
  vi.spyOn(stream as ByteStream, 'write').mockImplementation((_bytes, written) => written());
  listener.data(Uint8Array.of(0, 0, 0, 3, 0, 1, 99)); // names channel 1
  for (let i = 0; i < 500; i++) listener.data(Uint8Array.of(0, 0, 0, 2, 1, 7));
  connection.send(channel('c'), Uint8Array.of(1));
  await Promise.resolve();
  for (let i = 0; i < 500; i++) listener.data(Uint8Array.of(0, 0, 0, 2, 1, 7));
  expect(connection.queuedBytes).toBe(0);
});

it.each([true, false])(
  'a connection monitors its peer after a keep-alive only if `drained` waits: %s',
  async (waits) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection, listener } = openWithPing();
    connection.send(channel('c'), new Uint8Array(100));
    if (waits) connection.watchers = new Set([() => {}]);
    listener.data(Uint8Array.of(0, 0, 0, 2, 0, 0));
    await vi.advanceTimersByTimeAsync(2000);
    expect(connection.ended).toBe(waits);
  },
);

it('a connection that is closed during a write passes its queued data to the stream before ending it', async () => {
  const { connection, write } = openConnection();
  const end = vi.spyOn(connection.stream, 'end');
  for (const byte of [1, 2]) {
    connection.send(channel('c'), Uint8Array.of(byte));
    await Promise.resolve();
  }
  void connection.close(1000);
  expect(write.mock.calls.map(([bytes]) => bytes.at(-1))).toEqual([1, 2]);
  expect(write.mock.invocationCallOrder[1]).toBeLessThan(end.mock.invocationCallOrder[0]!);
});
