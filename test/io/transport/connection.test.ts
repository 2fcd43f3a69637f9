import { expect, it, vi } from 'vitest';
import type { ByteStream, ByteStreamListener } from '../../../src/io/transport/stream/byte-stream.js';
import { Connection, type ConnectionOwner } from '../../../src/io/transport/stream/connection.js';
import { Pulse } from '../../../src/io/transport/stream/pulse.js';

/** A stream that takes what is written and never gets rid of it. */
class StuckStream implements ByteStream {
  readonly remote = 'x:1';
  readonly host = 'x';
  readonly certificate = null;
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

function connect(stream: ByteStream): Connection {
  const ignore = (): void => {};
  const owner: ConnectionOwner = {
    pulse: new Pulse(),
    connected: ignore,
    greeted: ignore,
    message: ignore,
    livenessChanged: ignore,
    ended: ignore,
  };
  const limits = { maxFrameBytes: 1000, maxQueuedBytes: 1000, handshakeTimeoutMs: 1000, closeGraceMs: 0 };
  const self = { id: 'a', cluster: 'c', incarnation: 'i', prover: null, silenceTimeoutMs: 1000, ...limits };
  return new Connection(stream, null, self, owner);
}

it('a peer that pings again and again, and reads no answer, fills no memory', async () => {
  const stream = new StuckStream();
  const connection = connect(stream);
  for (let i = 0; i < 1000; i++) {
    stream.listener!.data(Uint8Array.of(0, 0, 0, 3, 0, 0, 0));
    await Promise.resolve();
  }
  expect(connection.queuedBytes).toBeLessThan(10);
  connection.destroy();
});

it('writes the first 32 messages of a turn before the turn ends', () => {
  const stream = new StuckStream();
  const write = vi.spyOn(stream, 'write');
  const connection = connect(stream);
  const names = { cluster: 'c', id: 'b', incarnation: 'i', to: 'a' };
  connection.open({ ...names, version: 1, maxFrameBytes: 1000, nonce: null, features: [] }, 0);
  const writes = Array.from({ length: 40 }, () => {
    connection.send(1, 'calls', Uint8Array.of(7));
    return write.mock.calls.length;
  });
  connection.destroy();
  expect(writes.indexOf(1) + 1).toBe(32);
});
