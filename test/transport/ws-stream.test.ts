import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { MAX_MESSAGE_BYTES } from '../../src/transport/websocket/message.ts';
import { WsStream } from '../../src/transport/websocket/node/ws-stream.ts';

function dial() {
  const send = vi.fn<(part: Uint8Array, sent?: (error?: Error) => void) => void>();
  const ws = Object.assign(new EventEmitter(), { OPEN: 1, readyState: 1, send, terminate: vi.fn(), close: vi.fn() });
  const stream = new WsStream(ws as never, null, { remote: 'b', host: 'b', keepAliveMs: 1200, certified: true });
  const closed = vi.fn();
  stream.begin({ connected() {}, data() {}, closed });
  return { ws, stream, closed, written: vi.fn() };
}

it.each([2 * MAX_MESSAGE_BYTES + 1, 3 * MAX_MESSAGE_BYTES])(
  'completes a write of %i bytes only when its last chunk is sent',
  (bytes) => {
    const { ws, stream, written } = dial();
    stream.write(new Uint8Array(bytes), written);
    expect(ws.send.mock.calls.map(([, sent]) => (sent?.(), written.mock.calls.length))).toEqual([0, 0, 1]);
  },
);

it('a failed write does not count as written', () => {
  const { ws, stream, written } = dial();
  stream.write(Uint8Array.of(1), written);
  ws.send.mock.lastCall![1]!(new Error('reset'));
  expect(written).not.toHaveBeenCalled();
});

it('a WebSocket stream terminates its socket on an error, and reports the error', () => {
  const { ws, closed } = dial();
  const error = new Error('reset');
  ws.emit('error', error);
  expect(ws.terminate).toHaveBeenCalledOnce();
  ws.emit('close');
  expect(closed.mock.calls).toEqual([[error, undefined]]);
});

it.each([
  ['end', 1, 0],
  ['destroy', 0, 1],
] as const)('`%s` on a WebSocket stream calls `close` %i times and `terminate` %i times', (method, ...counts) => {
  const { ws, stream } = dial();
  stream[method]();
  expect([ws.close.mock.calls.length, ws.terminate.mock.calls.length]).toEqual(counts);
});

it('an outbound WebSocket without TLS enables TCP keep-alive, and reports no valid certificate', () => {
  const { ws, stream } = dial();
  const setKeepAlive = vi.fn();
  ws.emit('upgrade', { socket: { setKeepAlive } });
  expect([setKeepAlive.mock.calls, stream.certificate?.problem]).toEqual([[[true, 2000]], 'it came without TLS']);
});

it('a WebSocket stream rejects a peer that violates the WebSocket protocol', () => {
  const { ws, closed } = dial();
  const error = Object.assign(new Error('opcode 3'), { code: 'WS_ERR_INVALID_OPCODE' });
  ws.emit('error', error);
  ws.emit('close');
  expect(closed.mock.calls).toEqual([[error, { reason: 'malformed', detail: 'opcode 3' }]]);
});

it('a WebSocket stream writes nothing while its socket is not open', () => {
  const { ws, stream, written } = dial();
  ws.readyState = 0;
  stream.write(Uint8Array.of(1), written);
  expect(ws.send).not.toHaveBeenCalled();
});

it('a WebSocket stream reports the parts of an incomplete message, but not control frames', () => {
  const ws = new EventEmitter();
  const socket = new EventEmitter().on(
    'data',
    (chunk: Uint8Array) => chunk[0] === 1 && ws.emit('message', chunk, true),
  );
  const options = { remote: 'b', host: 'b', keepAliveMs: 0, certified: false };
  const partialData = vi.fn();
  new WsStream(ws as never, socket as never, options).begin({ connected() {}, data() {}, closed() {}, partialData });
  const chunks = [new Uint8Array(1000), new Uint8Array(1000).fill(1), new Uint8Array(6), new Uint8Array(1000)];
  expect(chunks.map((chunk) => (socket.emit('data', chunk), partialData.mock.calls.length))).toEqual([1, 1, 1, 2]);
});
