/**
 * Limits how many bytes of writes are in flight. Writes are sorted by size into separate queues (lanes), so that large
 * writes do not delay small ones.
 */
import { onAbort } from '../../../core/waiting/index.ts';

/** Writes of up to this many bytes start at once, without being queued. */
export const TINY_BYTES = 4096;

/** Writes of up to this many bytes have their own queue, so that larger writes cannot delay them. */
const MEDIUM_BYTES = 64 * 1024;

/** A FIFO write queue that runs a few megabytes of writes at a time. The caller must bound the backlog. */
export class WriteLane {
  /** The total size of running and queued writes. */
  bytes = 0;
  readonly #windowBytes: number;
  readonly #waiting = new Set<() => void>();
  #runningBytes = 0;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  /** Whether another write, of any size, may start: the running writes total less than `windowBytes`. */
  get hasCapacity(): boolean {
    return this.#runningBytes < this.#windowBytes;
  }

  /**
   * Starts a write at once if there is capacity, and otherwise queues it.
   *
   * @param signal - cancels a queued write, but not one that has started
   */
  run<Result>(bytes: number, write: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    if (this.hasCapacity) return this.#start(bytes, write);
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const dequeue = (): void => {
        unwatch?.();
        this.#waiting.delete(start);
        this.bytes -= bytes;
      };
      const start = (): void => {
        dequeue();
        resolve(this.#start(bytes, async () => write()));
      };
      const unwatch = signal && onAbort(signal, () => (dequeue(), reject(signal.reason)));
      this.#waiting.add(start);
      this.bytes += bytes;
    });
  }

  #start<Result>(bytes: number, write: () => Promise<Result>): Promise<Result> {
    const result = write();
    const onSettled = (): void => {
      this.#addRunningBytes(-bytes);
      for (const start of this.#waiting) {
        if (!this.hasCapacity) break;
        start();
      }
    };
    this.#addRunningBytes(bytes);
    result.then(onSettled, onSettled);
    return result;
  }

  #addRunningBytes(delta: number): void {
    this.#runningBytes += delta;
    this.bytes += delta;
  }
}

/** Creates lanes for tiny, medium and large writes. Returns the function that picks one by the size of a write. */
export function lanesBySize(mediumWindowBytes: number, largeWindowBytes: number): (bytes: number) => WriteLane {
  const tiny = new WriteLane(Infinity);
  const medium = new WriteLane(mediumWindowBytes);
  const large = new WriteLane(largeWindowBytes);
  return (bytes) => (bytes <= TINY_BYTES ? tiny : bytes <= MEDIUM_BYTES ? medium : large);
}
