/**
 * Request bodies for `fetchListener`: exposes a Node.js request as a web stream, and discards whatever the handler
 * leaves unread.
 */
import type { IncomingMessage } from 'node:http';
import type { Warner } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { restoreBody } from './parsed-body.ts';

/**
 * The maximum number of unread request body bytes to discard after the response, so that the connection can be reused.
 * Equals the default RPC size limit.
 */
export const MAX_DRAINED_BYTES = 8 << 20;

/**
 * How long a client that exceeds {@link MAX_DRAINED_BYTES} gets to read the response before its connection is closed.
 */
const LINGER_MS = 2000;

/** How much of the body is buffered before the handler reads it. */
const READ_AHEAD = { highWaterMark: 64 << 10, size: (chunk: Uint8Array) => chunk.length };

/** Streams a Node.js request body to the handler, and drains any part that the handler does not read. */
export class Upload {
  readonly #incoming: IncomingMessage;
  readonly #warner: Warner;
  readonly #onAlreadyConsumed: (error: unknown) => void;
  /** The stream that receives the chunks; `null` if they are discarded. */
  #target: { readonly stream: ReadableStream; readonly controller: ReadableStreamDefaultController } | null = null;
  #isDraining = false;

  /** @param onAlreadyConsumed - called when the handler reads a body that middleware has consumed */
  constructor(incoming: IncomingMessage, onAlreadyConsumed: (error: unknown) => void, warner: Warner) {
    this.#incoming = incoming;
    this.#warner = warner;
    this.#onAlreadyConsumed = onAlreadyConsumed;
  }

  /** Whether the rest of the body may exceed {@link MAX_DRAINED_BYTES}. */
  get mayBeTooLong(): boolean {
    const { complete, headers } = this.#incoming;
    if (complete) return false;
    if (headers['transfer-encoding'] !== undefined) return true;
    return this.#incoming.httpVersionMajor > 1 || Number(headers['content-length']) > MAX_DRAINED_BYTES;
  }

  /** Returns the body for the handler. If middleware has consumed it, rebuilds it and updates `headers` to match. */
  body(headers: Headers): ReadableStream<Uint8Array> | Uint8Array {
    if (!this.#incoming.readableDidRead) return this.#incoming.readableEnded ? new Uint8Array(0) : this.#stream();
    try {
      return restoreBody(this.#incoming, headers, this.#warner);
    } catch (error) {
      const pull = (): never => {
        this.#onAlreadyConsumed(error);
        throw error;
      };
      return new ReadableStream({ pull }, { highWaterMark: 0 }); // fails only if the handler reads the body
    }
  }

  /**
   * Drains the body after the response is written. Resolves with `false` if it is too long, and the connection must
   * then be closed.
   *
   * @param willClose - whether the connection is closed anyway, so that the body gets only {@link LINGER_MS}
   */
  async drain(willClose = false): Promise<boolean> {
    const incoming = this.#incoming;
    const { socket } = incoming;
    this.#isDraining = true;
    incoming.resume();
    if (incoming.complete || socket.destroyed) return true;
    const ended = Promise.withResolvers<true>();
    const tooLong = Promise.withResolvers<void>();
    const end = (): void => (ended.resolve(true), tooLong.resolve());
    let bytes = 0;
    incoming.on('data', (chunk: Uint8Array) => {
      if ((bytes += chunk.length) <= MAX_DRAINED_BYTES) return;
      incoming.pause();
      tooLong.resolve();
    });
    incoming.once('end', end);
    socket.once('close', end); // after the response, the request no longer gets `close`
    if (!this.mayBeTooLong && !willClose) await tooLong.promise;
    const hasEnded = await waitAtMost({ clock: systemClock, timeoutMs: LINGER_MS }, ended.promise);
    socket.off('close', end);
    this.#fail('the response was sent, and the rest of the request body did not arrive in time');
    return hasEnded ?? false;
  }

  #stream(): ReadableStream<Uint8Array> {
    const incoming = this.#incoming;
    let controller!: ReadableStreamDefaultController;
    const stream = new ReadableStream<Uint8Array>(
      {
        start: (streamController) => void (controller = streamController),
        pull: () => void incoming.resume(),
        cancel: () => void (this.#target = null),
      },
      READ_AHEAD,
    );
    this.#target = { stream, controller };
    const onAborted = (): void => this.#fail('the client left before it had sent the whole body');
    incoming.on('data', (chunk: Buffer | string) => this.#onChunk(chunk));
    incoming.once('aborted', onAborted).once('close', onAborted); // HTTP/2 emits `end` even for an aborted body
    incoming.once('end', () => {
      this.#target?.controller.close();
      this.#target = null;
    });
    return stream;
  }

  #onChunk(chunk: Buffer | string): void {
    const target = this.#target;
    target?.controller.enqueue(
      typeof chunk === 'string' ? Buffer.from(chunk, this.#incoming.readableEncoding!) : chunk,
    );
    if (target !== null && target.controller.desiredSize! > 0) return;
    if (!this.#isDraining) this.#incoming.pause();
    else if (target?.stream.locked === false)
      this.#fail('the request body was discarded; start reading it before you return the response');
  }

  #fail(message: string): void {
    this.#target?.controller.error(new Error(message));
    this.#target = null;
  }
}
