import type { Cancel } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { isError } from '../../core/reason.ts';
import { systemClock } from '../../core/system.ts';
import type { ByteStream, ByteStreamListener, StreamRefusal } from '../stream/byte-stream.ts';
import { sendInParts, MAX_MESSAGE_BYTES } from './message.ts';

/** The part of `WebSocket` that the transport uses. Browsers, Node.js and the package `ws` all provide it. */
export interface PlatformWebSocket {
  /** The transport sets this to `arraybuffer`. */
  binaryType: string;
  /** Bytes passed to `send` that are not yet sent. */
  readonly bufferedAmount: number;
  /** Sends a copy of the bytes as a binary message. */
  send(data: Uint8Array<ArrayBuffer>): void;
  /** Starts closing the connection. */
  close(code?: number): void;
  /** `message` events have the message in `data`: an `ArrayBuffer` when it is binary. */
  addEventListener(
    type: 'open' | 'message' | 'error' | 'close',
    listener: (event: { readonly type: string; readonly data?: unknown }) => void,
  ): void;
}

/** Makes a {@link PlatformWebSocket}, which begins to connect at once. */
export type WebSocketConstructor = new (url: string) => PlatformWebSocket;

/** Above this `bufferedAmount`, further data waits in the transport's queue, which is counted and limited. */
const HIGH_WATER_BYTES = 256 * 1024;

/** How often to poll `bufferedAmount`, since there is no drain event. */
const DRAIN_POLL_MS = 4;

/** Dials a URL. Platforms throw synchronously for some URLs, such as `ws://` from an HTTPS page. */
export function dialPlatform(WebSocket: WebSocketConstructor, url: string): ByteStream {
  try {
    return new PlatformStream(new WebSocket(url), url);
  } catch (cause) {
    return failedStream(url, isError(cause) ? cause : new Error(String(cause)));
  }
}

/** A stream that reports a synchronous dial failure like any other failure. */
function failedStream(url: string, error: Error): ByteStream {
  const begin = (listener: ByteStreamListener): void => inMicrotask(() => listener.closed(error));
  const noop = (): void => {};
  return { remote: url, host: url, isTls: false, certificate: null, begin, write: noop, end: noop, destroy: noop };
}

/** A WebSocket of the platform as a {@link ByteStream}. */
class PlatformStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  /** The platform does not expose the certificate, but has checked it against the URL. */
  readonly certificate = null;
  readonly isExclusive = true;
  readonly isTls: boolean;
  readonly #socket: PlatformWebSocket;
  #listener: ByteStreamListener | null = null;
  #stopPolling: Cancel | undefined;

  constructor(socket: PlatformWebSocket, url: string) {
    this.#socket = socket;
    this.remote = url;
    this.host = url;
    this.isTls = url.startsWith('wss:');
    socket.binaryType = 'arraybuffer';
    socket.addEventListener('open', () => this.#listener?.connected());
    socket.addEventListener('message', ({ data }) => this.#onMessage(data));
    // An error ends the connection. The `close` event that follows would look like an orderly end.
    socket.addEventListener('error', () =>
      this.#onClosed(new Error('the WebSocket broke, and the platform does not tell why')),
    );
    socket.addEventListener('close', () => this.#onClosed(null));
  }

  begin(listener: ByteStreamListener): void {
    this.#listener = listener;
  }

  write(bytes: Uint8Array, written: () => void): void {
    if (this.#listener === null) return;
    // `send` copies its data, so `bytes` may be reused before it has been transmitted.
    sendInParts(bytes, (part) => this.#socket.send(part as Uint8Array<ArrayBuffer>));
    if (this.#socket.bufferedAmount <= HIGH_WATER_BYTES) inMicrotask(written);
    else this.#stopPolling = systemClock.after(DRAIN_POLL_MS, () => this.#pollDrain(written));
  }

  end(): void {
    this.#socket.close(1000);
  }

  /**
   * Starts a normal close and reports the stream as closed without waiting, because the WebSocket API cannot abort a
   * connection.
   */
  destroy(): void {
    const listener = this.#detachListener();
    this.#socket.close(1000); // some platforms emit `close` synchronously
    inMicrotask(() => listener?.closed(null));
  }

  #pollDrain(written: () => void): void {
    if (this.#socket.bufferedAmount <= HIGH_WATER_BYTES) written();
    else this.#stopPolling = systemClock.after(DRAIN_POLL_MS, () => this.#pollDrain(written));
  }

  #onMessage(data: unknown): void {
    if (!isArrayBuffer(data)) {
      this.#refuse({ reason: 'malformed', detail: 'it sent a message that is not binary' });
    } else if (data.byteLength > MAX_MESSAGE_BYTES) {
      this.#refuse({ reason: 'bad-frame-length', detail: `it sent a message of ${data.byteLength} bytes` });
    } else {
      this.#listener?.data(new Uint8Array(data));
    }
  }

  #refuse(refusal: StreamRefusal): void {
    this.#onClosed(null, refusal);
    this.#socket.close(1000);
  }

  #onClosed(error: Error | null, refusal?: StreamRefusal): void {
    this.#detachListener()?.closed(error, refusal);
  }

  /** Removes and returns the listener, so that it gets no further socket events. */
  #detachListener(): ByteStreamListener | null {
    const listener = this.#listener;
    this.#listener = null;
    this.#stopPolling?.();
    return listener;
  }
}

/** Like `instanceof ArrayBuffer`, but also accepts buffers from another realm, such as a test runner's sandbox. */
function isArrayBuffer(data: unknown): data is ArrayBuffer {
  return Object.prototype.toString.call(data) === '[object ArrayBuffer]';
}
