import { readBody } from '../../../base/core/body.js';
import type { Clock } from '../../../base/core/clock.js';
import { RequestError } from '../../../io/requests/request.js';
import { Budget, SMALL_BYTES, type Holder } from '../budget.js';
import { bodyOf } from './bodies.js';
import { SEND_LESS } from './serving.js';

const SHARED_BYTES = 256 << 20;
const STALLED = 'the upload made no progress while others waited for memory; try again later';
const TOO_MANY = 'too many uploads wait for memory; try again later';

interface Upload extends Holder {
  readonly fail: (error: Error) => void;
}

/** Bounds the memory of incomplete request bodies. Large ones wait for room; small ones never wait. */
export class Uploads {
  readonly #budget: Budget<Upload>;

  constructor(clock: Clock) {
    this.#budget = new Budget(SHARED_BYTES, clock, ({ fail }) => fail(new RequestError('overloaded', STALLED)));
  }

  /** The whole body. @throws QuorateError with code `too-large` or `overloaded` */
  async read(request: Request, maxBytes: number): Promise<Uint8Array> {
    const budget = this.#budget;
    let upload: Upload | undefined;
    let received = 0;
    try {
      return await readBody(bodyOf(request), maxBytes, SEND_LESS, async (length, fail) => {
        if (upload !== undefined) budget.moved(upload, length - received);
        received = length;
        if (upload !== undefined || length <= SMALL_BYTES) return;
        upload = { connection: request, fail }; // a Request does not tell its connection
        if (budget.hasLongQueue(upload)) throw new RequestError('overloaded', TOO_MANY);
        const declared = Number(request.headers.get('content-length'));
        await budget.reserve(upload, Math.min(declared >= length ? declared : maxBytes, maxBytes, SHARED_BYTES / 4));
      });
    } finally {
      if (upload !== undefined) budget.release(upload);
    }
  }
}
