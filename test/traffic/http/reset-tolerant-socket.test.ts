import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { asStream } from '../../../src/traffic/http/node/reset-tolerant-socket.ts';

function setUp() {
  const echo = new PassThrough();
  return { echo, stream: asStream(echo as unknown as Socket) };
}

describe('asStream', () => {
  it('pauses the socket until the reader catches up', () => {
    const { echo, stream } = setUp();
    echo.emit('data', Buffer.alloc(stream.readableHighWaterMark));
    expect(echo.isPaused()).toBe(true);
    stream.read();
    expect(echo.isPaused()).toBe(false);
  });

  it('propagates end-of-stream in both directions', async () => {
    expect(await setUp().stream.end('last').toArray()).toEqual([Buffer.from('last')]);
  });

  it("fails with the socket's error, and destroys the socket", async () => {
    const { echo, stream } = setUp();
    echo.emit('error', new Error('reset'));
    await expect(once(stream, 'close')).rejects.toThrow('reset');
    expect(echo.destroyed).toBe(true);
  });
});
