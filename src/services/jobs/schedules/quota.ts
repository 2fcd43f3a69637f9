import type { Clock } from '../../../core/clock.ts';
import { KeyedMutex } from '../../../core/waiting/index.ts';

/** How long a count of the free quota is cached. */
const COUNT_TTL_MS = 1000;

/** Keeps the number of schedules within a limit, without counting them for each new one. */
export class ScheduleQuota {
  readonly #clock: Clock;
  readonly #lock = new KeyedMutex<null>('new schedules', 100_000);
  /**
   * The schedule creations started since the last count. They are awaited before recounting, so that the new count
   * includes them.
   */
  readonly #pendingCreations: Promise<unknown>[] = [];
  #maxWrites = 0;
  #countExpiresAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs `write` if the quota allows it.
   *
   * @param countFree - returns the remaining quota, and throws if it is exhausted
   */
  async create(
    countFree: () => Promise<number>,
    write: () => Promise<boolean>,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    const { written } = await this.#lock.run(null, signal, async () => {
      if (this.#pendingCreations.length >= this.#maxWrites || this.#clock.now() >= this.#countExpiresAt) {
        this.#maxWrites = 0;
        await Promise.all(this.#pendingCreations.splice(0));
        this.#maxWrites = (await countFree()) / 10; // use only a tenth: other processes share the quota
        this.#countExpiresAt = this.#clock.now() + COUNT_TTL_MS;
      }
      const pending = write();
      this.#pendingCreations.push(pending.catch(() => {})); // the caller gets the error
      // Wrap the promise in an object, so that the lock is released without waiting for the write.
      return { written: pending };
    });
    return written;
  }
}
