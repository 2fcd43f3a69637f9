import { readBody } from '../../../base/core/body.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { RequestError } from '../../../io/requests/request.js';
import { bodyOf } from './bodies.js';
import { SEND_LESS } from './serving.js';

const SMALL_BYTES = 64 << 10;
const SHARED_BYTES = 256 << 20;
const STALL_MS = 5000;
const STALLED = `the upload made no progress for ${STALL_MS} ms while others waited for memory; try again later`;

/** Bounds the memory of incomplete request bodies. Large ones wait for room in order of arrival; small ones never wait. */
export class Uploads {
  readonly #clock: Clock;
  readonly #waiting: { readonly bytes: number; readonly admit: () => void }[] = [];
  #reserved = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The whole body. @throws QuorateError with code `too-large`, or `overloaded` if it stalls while others wait */
  async read(request: Request, maxBytes: number): Promise<Uint8Array> {
    let reserved = 0;
    let stopTimer: Cancel | undefined;
    const watchForStall = (fail: (error: Error) => void): void => {
      stopTimer?.();
      stopTimer = this.#clock.after(STALL_MS, () => {
        if (this.#waiting.length > 0) fail(new RequestError('overloaded', STALLED));
        else watchForStall(fail);
      });
    };
    try {
      return await readBody(bodyOf(request), maxBytes, SEND_LESS, async (length, fail) => {
        if (length <= SMALL_BYTES) return;
        if (reserved === 0) {
          const declared = Number(request.headers.get('content-length'));
          reserved = Math.min(declared >= length ? declared : maxBytes, maxBytes, SHARED_BYTES / 4);
          await this.#reserve(reserved);
        }
        watchForStall(fail);
      });
    } finally {
      stopTimer?.();
      this.#reserved -= reserved;
      this.#admitWaiting();
    }
  }

  #reserve(bytes: number): Promise<void> {
    return new Promise((admit) => {
      this.#waiting.push({ bytes, admit });
      this.#admitWaiting();
    });
  }

  #admitWaiting(): void {
    while (this.#waiting.length > 0 && this.#reserved + this.#waiting[0]!.bytes <= SHARED_BYTES) {
      const { bytes, admit } = this.#waiting.shift()!;
      this.#reserved += bytes;
      admit();
    }
  }
}
