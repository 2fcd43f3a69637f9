import { VirtualClock } from '../../src/entries/testing.ts';

/** A virtual clock shared by a test's simulated processes, with helpers that advance it. */
export class VirtualTime {
  readonly clock: VirtualClock;

  constructor(wallMs = 1_700_000_000_000) {
    this.clock = new VirtualClock(0, wallMs);
  }

  /** Advances the clock until the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    for (let ms = 0; !condition(); ms += 10) {
      if (ms > 600_000) throw new Error('it never was so');
      await this.clock.run(10);
    }
  }

  /** Advances the clock until the promise settles. */
  async settled<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settle = (): void => void (isSettled = true);
    promise.then(settle, settle);
    await this.until(() => isSettled);
    return promise;
  }

  /** Advances the clock until the call rejects, and returns its error. */
  async rejection(call: Promise<unknown>): Promise<unknown> {
    return this.settled(
      call.then(
        (value) => Promise.reject(new Error(`it resolved with ${JSON.stringify(value)}`)),
        (error: unknown) => error,
      ),
    );
  }
}
