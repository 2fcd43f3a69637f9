import { onAbort } from '../../../base/waiting/index.js';

/** Writes up to this size never wait in a lane. */
export const TINY_BYTES = 4096;

/** Writes up to this size never wait behind larger ones. */
const MEDIUM_BYTES = 64 * 1024;

/** A FIFO write queue that runs a few megabytes of writes at a time. The caller must bound the backlog. */
export class Lane {
  /** The total size of running and queued writes. */
  bytes = 0;
  readonly #windowBytes: number;
  readonly #waiting = new Set<() => void>();
  #runningBytes = 0;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  /** A write of any size may start as long as the window is not full. */
  get hasRoom(): boolean {
    return this.#runningBytes < this.#windowBytes;
  }

  /** @param signal - ends the wait, but not a write that has begun */
  run<Result>(bytes: number, write: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    if (this.hasRoom) return this.#start(bytes, write);
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const leave = (): void => {
        unwatch?.();
        this.#waiting.delete(start);
        this.bytes -= bytes;
      };
      const start = (): void => {
        leave();
        resolve(this.#start(bytes, async () => write()));
      };
      const unwatch = signal && onAbort(signal, () => (leave(), reject(signal.reason)));
      this.#waiting.add(start);
      this.bytes += bytes;
    });
  }

  #start<Result>(bytes: number, write: () => Promise<Result>): Promise<Result> {
    const result = write();
    const ended = (): void => {
      this.#count(-bytes);
      for (const start of this.#waiting) {
        if (!this.hasRoom) break;
        start();
      }
    };
    this.#count(bytes);
    result.then(ended, ended);
    return result;
  }

  #count(change: number): void {
    this.#runningBytes += change;
    this.bytes += change;
  }
}

/** Creates lanes for tiny, medium and large writes. Returns the function that picks one by the size of a write. */
export function lanesBySize(mediumWindowBytes: number, largeWindowBytes: number): (bytes: number) => Lane {
  const tiny = new Lane(Infinity);
  const medium = new Lane(mediumWindowBytes);
  const large = new Lane(largeWindowBytes);
  return (bytes) => (bytes <= TINY_BYTES ? tiny : bytes <= MEDIUM_BYTES ? medium : large);
}
