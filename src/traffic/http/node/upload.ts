import type { IncomingMessage } from 'node:http';
import { systemClock } from '../../../base/core/system.js';
import { deferred, waitAtMost } from '../../../base/waiting/index.js';
import { restoreBody } from './parsed-body.js';

/** How much of a body is still read after the answer, to keep the connection. As much as a call may have by default. */
export const MAX_DRAINED_BYTES = 8 << 20;

/** How long a client that sends more than that has to read the answer, before its connection is closed. */
const LINGER_MS = 2000;

/** How much is read before the handler asks for it. */
const READ_AHEAD = { highWaterMark: 64 << 10, size: (piece: Uint8Array) => piece.length };

/** The body of a request of Node.js: it goes to the handler, and what the handler leaves is drained. */
export class Upload {
  readonly #incoming: IncomingMessage;
  readonly #onLost: (error: unknown) => void;
  /** Where the pieces go; `null` when nobody wants them. */
  #target: { readonly stream: ReadableStream; readonly controller: ReadableStreamDefaultController } | null = null;
  #isDraining = false;

  /** @param onLost - told when the handler reads a body that a middleware has used up */
  constructor(incoming: IncomingMessage, onLost: (error: unknown) => void) {
    this.#incoming = incoming;
    this.#onLost = onLost;
  }

  /** Whether more may be still to come than is drained. */
  get mayBeTooLong(): boolean {
    const { complete, headers } = this.#incoming;
    if (complete) return false;
    if (headers['transfer-encoding'] !== undefined) return true;
    return this.#incoming.httpVersionMajor > 1 || Number(headers['content-length']) > MAX_DRAINED_BYTES;
  }

  /** The body for the handler. If a middleware has read it, `headers` are changed to describe what is left. */
  body(headers: Headers): ReadableStream<Uint8Array> | Uint8Array {
    if (!this.#incoming.readableDidRead) return this.#incoming.readableEnded ? new Uint8Array(0) : this.#stream();
    try {
      return restoreBody(this.#incoming, headers);
    } catch (error) {
      const pull = (): never => {
        this.#onLost(error);
        throw error;
      };
      return new ReadableStream({ pull }, { highWaterMark: 0 }); // no fault, unless the handler needs the body
    }
  }

  /** Reads the rest, once the answer is written. Resolves with false if there is too much: the connection must then be closed. */
  async drain(): Promise<boolean> {
    const incoming = this.#incoming;
    const { socket } = incoming;
    this.#isDraining = true;
    incoming.resume();
    if (incoming.complete || socket.destroyed) return true;
    const ended = deferred<true>();
    const tooLong = deferred();
    const end = (): void => (ended.resolve(true), tooLong.resolve());
    let bytes = 0;
    incoming.on('data', (piece: Uint8Array) => {
      if ((bytes += piece.length) <= MAX_DRAINED_BYTES) return;
      incoming.pause();
      tooLong.resolve();
    });
    incoming.once('end', end);
    socket.once('close', end); // after the answer, Node.js no longer tells the request
    if (!this.mayBeTooLong) await tooLong.promise;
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
        start: (given) => void (controller = given),
        pull: () => void incoming.resume(),
        cancel: () => void (this.#target = null),
      },
      READ_AHEAD,
    );
    this.#target = { stream, controller };
    const cut = (): void => this.#fail('the client left before it had sent the whole body');
    incoming.on('data', (piece: Buffer | string) => this.#take(piece));
    incoming.once('aborted', cut).once('close', cut); // HTTP/2 ends a body that was aborted like a whole one
    incoming.once('end', () => {
      this.#target?.controller.close();
      this.#target = null;
    });
    return stream;
  }

  #take(piece: Buffer | string): void {
    const target = this.#target;
    target?.controller.enqueue(
      typeof piece === 'string' ? Buffer.from(piece, this.#incoming.readableEncoding!) : piece,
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
