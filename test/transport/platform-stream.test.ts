import { afterEach, expect, it, vi } from 'vitest';
import { MAX_MESSAGE_BYTES } from '../../src/transport/websocket/message.ts';
import { dialPlatform } from '../../src/transport/websocket/platform-stream.ts';

afterEach(() => {
  vi.useRealTimers();
});

/** Creates a stream over a mock WebSocket that the test controls. */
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

it('a write to a full WebSocket completes only after the send buffer drains', async () => {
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

it('a destroyed WebSocket stream reports `closed` once, stops sending and clears its timer', async () => {
  const { socket, stream, listener, emit } = dial();
  socket.bufferedAmount = 1 << 20;
  stream.write(Uint8Array.of(1), () => {});
  stream.destroy();
  emit('close');
  stream.write(Uint8Array.of(2), () => {});
  await vi.advanceTimersByTimeAsync(0);
  expect([listener.closed.mock.calls, socket.send.mock.calls.length, vi.getTimerCount()]).toEqual([[[null]], 1, 0]);
});

it('a WebSocket stream closes on an oversized message, and ignores later messages', () => {
  const { socket, listener, emit } = dial();
  for (const bytes of [MAX_MESSAGE_BYTES, MAX_MESSAGE_BYTES + 1, 1]) emit('message', new ArrayBuffer(bytes));
  expect([listener.data.mock.calls.length, socket.close.mock.calls.length]).toEqual([1, 1]);
  expect(listener.closed.mock.calls).toEqual([[null, expect.objectContaining({ reason: 'bad-frame-length' })]]);
});

it('a WebSocket stream reports an error when its socket closes after an `error` event', () => {
  const { listener, emit } = dial();
  emit('error');
  emit('close');
  expect(listener.closed.mock.calls).toEqual([[expect.any(Error), undefined]]);
});

it('a WebSocket stream ends on an error, even if the platform emits no `close`', () => {
  const { listener, emit } = dial();
  emit('error');
  expect(listener.closed.mock.calls).toEqual([[expect.any(Error), undefined]]);
  emit('close');
  expect(listener.closed).toHaveBeenCalledOnce();
});
