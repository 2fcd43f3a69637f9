import { getEventListeners } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { jsonCodec } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { ClientStream } from '../../../../src/traffic/rpc/grpc/client-stream.ts';
import { failureOf, HEAD, OK } from './client-scene.ts';
import { frame } from './scene.ts';

/** Creates an attempt with a 70 ms timeout, on a fake stream whose events the test emits. */
function setUp() {
  const clock = new VirtualClock();
  const { signal } = new AbortController();
  const call = { stream: 'none', timeoutMs: 70, onMetadata: vi.fn() };
  const connection = { isLost: false, probe: vi.fn(), remove: vi.fn(), markAnswered() {}, countReset() {} };
  const target = { path: 's/m', contentType: HEAD['content-type'], codecs: jsonCodec().of('s', 'm') };
  const owner = { clock, delete: vi.fn() };
  const sent = {
    attempt: { to: 'a', leftMs: 70, call, signal },
    target,
    connection,
    fields: {},
    body: Uint8Array.of(1),
  };
  const attempt = new ClientStream(sent as never, { maxMessageBytes: 99 } as never, owner as never);
  onTestFinished(() => attempt.expire());
  const stream = Object.assign(new PassThrough(), { end() {}, close: vi.fn() });
  const request = vi.fn((_fields: object) => stream);
  const start = () => attempt.start({ request } as never);
  return { clock, signal, call, connection, owner, attempt, stream, request, start, result: failureOf(attempt.output) };
}

it.each([
  [30, '40m'],
  [90, '1m'],
])('an attempt that has waited %i ms sends grpc-timeout %s', (ms, timeout) => {
  const { clock, request, start } = setUp();
  clock.advance(ms);
  start();
  expect(request.mock.calls[0]![0]).toEqual({ 'grpc-timeout': timeout });
});

it('an attempt fails without effect and releases its resources when its stream cannot be opened', async () => {
  const { signal, connection, owner, request, start, result } = setUp();
  request.mockImplementation(() => {
    throw new Error('no stream');
  });
  start();
  expect(await result).toMatchObject({ code: 'unreachable', outcome: 'failed' });
  expect(owner.delete).toHaveBeenCalledOnce();
  expect(connection.remove).toHaveBeenCalledOnce();
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it.each([
  [69, 'cancelled'],
  [70, 'timeout'],
])('a stream reset after %i ms of a 70 ms timeout is reported as `%s`', async (ms, code) => {
  const { clock, stream, start, result } = setUp();
  start();
  clock.advance(ms);
  Object.assign(stream, { rstCode: 8 }).emit('close');
  expect(await result).toMatchObject({ code, outcome: 'unknown' });
});

it.each([
  [0, false, 'not-found'],
  [8, false, 'cancelled'],
  [0, true, 'connection-lost'],
])(
  'grpc-status followed by stream reset code %i (connection lost: %s) fails the call with `%s`',
  async (rstCode, isLost, code) => {
    const { connection, stream, start, result } = setUp();
    start();
    stream.emit('response', { ...HEAD, 'grpc-status': '5' }, 0);
    connection.isLost = isLost;
    Object.assign(stream, { rstCode }).push(null);
    expect(await result).toMatchObject({ code });
  },
);

it('a gRPC client prefers grpc-status to the HTTP status', async () => {
  const { stream, start, result } = setUp();
  start();
  stream.emit('response', { ':status': 503, 'grpc-status': '7' }, 0);
  expect(await result).toMatchObject({ code: 'permission-denied' });
});

it('a gRPC client accepts a response content type with a parameter', async () => {
  const { stream, start, result } = setUp();
  start();
  stream.emit('response', { ...HEAD, 'content-type': 'application/grpc+json; charset=utf-8' }, 0);
  stream.push(frame(7));
  stream.emit('trailers', OK);
  expect(await result).toEqual({ output: 7 });
});

it('a gRPC client resets the stream if the status arrives before the request is fully sent', async () => {
  const { stream, start } = setUp();
  start();
  stream.emit('response', { ...HEAD, 'grpc-status': '8' }, 1);
  await new Promise((resolve) => setImmediate(resolve));
  expect(stream.close).toHaveBeenCalledOnce();
});

it('a timed-out attempt does not probe the connection if response headers have arrived', () => {
  const { connection, attempt, stream, start } = setUp();
  start();
  stream.emit('response', HEAD, 0);
  attempt.expire();
  expect(connection.probe).not.toHaveBeenCalled();
});

it.each(['response', 'trailers'])(
  'a gRPC client does not call `onMetadata` for a `%s` event after the attempt times out',
  (event) => {
    const { call, attempt, stream, start } = setUp();
    start();
    attempt.expire();
    stream.emit(event, { ...HEAD, ...OK }, 1);
    expect(call.onMetadata).not.toHaveBeenCalled();
  },
);
