import { afterEach, expect, it, vi } from 'vitest';
import { MAX_MESSAGE_BYTES } from '../../../src/io/transport/websocket/message.js';
import { dialPlatform } from '../../../src/io/transport/websocket/platform-stream.js';

afterEach(() => {
  vi.useRealTimers();
});

/** A stream over a WebSocket that the test plays. */
function dial() {
  vi.useFakeTimers();
  const socket = Object.assign(new EventTarget(), { bufferedAmount: 0, send: vi.fn(), close: vi.fn() });
  const stream = dialPlatform(
    function () {
      return socket;
    } as never,
    'ws://b.test',
  );
  const listener = { connected: vi.fn(), data: vi.fn(), closed: vi.fn() };
  stream.begin(listener);
  const emit = (type: string, data?: unknown) => socket.dispatchEvent(Object.assign(new Event(type), { data }));
  return { socket, stream, listener, emit };
}

it('a write to a full WebSocket ends when there is room again, each time', async () => {
  const { socket, stream } = dial();
  for (let i = 0; i < 2; i++) {
    const written = vi.fn();
    socket.bufferedAmount = 1 << 20;
    stream.write(Uint8Array.of(1), written);
    await vi.advanceTimersByTimeAsync(100);
    expect(written).not.toHaveBeenCalled();
    socket.bufferedAmount = 0;
    await vi.advanceTimersByTimeAsync(100);
    expect(written).toHaveBeenCalledOnce();
  }
});

it('a destroyed WebSocket says so once, and neither sends nor keeps a timer', async () => {
  const { socket, stream, listener, emit } = dial();
  socket.bufferedAmount = 1 << 20;
  stream.write(Uint8Array.of(1), () => {});
  stream.destroy();
  emit('close');
  stream.write(Uint8Array.of(2), () => {});
  await vi.advanceTimersByTimeAsync(0);
  expect([listener.closed.mock.calls, socket.send.mock.calls.length, vi.getTimerCount()]).toEqual([[[null]], 1, 0]);
});

it('a message above the limit ends the WebSocket, and nothing behind it is read', () => {
  const { socket, listener, emit } = dial();
  for (const bytes of [MAX_MESSAGE_BYTES, MAX_MESSAGE_BYTES + 1, 1]) emit('message', new ArrayBuffer(bytes));
  expect([listener.data.mock.calls.length, socket.close.mock.calls.length]).toEqual([1, 1]);
  expect(listener.closed.mock.calls).toEqual([[null, expect.objectContaining({ reason: 'bad-frame-length' })]]);
});

it('a WebSocket that broke ends with an error', () => {
  const { listener, emit } = dial();
  emit('error');
  emit('close');
  expect(listener.closed.mock.calls).toEqual([[expect.any(Error), undefined]]);
});
