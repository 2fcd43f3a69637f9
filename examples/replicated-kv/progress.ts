import type { PutReply } from './protocol.ts';

/** An acknowledged write: who acknowledged it, and when (`performance.now()`). */
export interface Acknowledgement extends PutReply {
  readonly at: number;
}

interface Waiter {
  readonly fits: (ack: Acknowledgement) => boolean;
  readonly resolve: (ack: Acknowledgement) => void;
}

/**
 * Tracks acknowledged writes. Writers report here and are held at the kill points, and the leader killer waits here for
 * specific acknowledgements.
 */
export class Progress {
  /** How many writes there are in all. */
  readonly total: number;
  #acknowledged = 0;
  #limit = Infinity;
  #waiters: Waiter[] = [];
  #limitWaiters: (() => void)[] = [];

  constructor(total: number) {
    this.total = total;
  }

  /** How many writes are acknowledged. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Records an acknowledgement, and wakes the matching waiters. */
  acknowledge(ack: Acknowledgement): void {
    this.#acknowledged++;
    if (this.#waiters.length === 0) return;
    const waiters = this.#waiters;
    this.#waiters = waiters.filter(({ fits }) => !fits(ack));
    for (const { fits, resolve } of waiters) if (fits(ack)) resolve(ack);
  }

  /** Resolves with the next acknowledgement that satisfies `fits`. */
  next(fits: (ack: Acknowledgement) => boolean): Promise<Acknowledgement> {
    return new Promise((resolve) => this.#waiters.push({ fits, resolve }));
  }

  /** Resolves once `count` writes are acknowledged. */
  async reached(count: number): Promise<void> {
    if (this.#acknowledged < count) await this.next(() => this.#acknowledged >= count);
  }

  /** Blocks all writes from `index` on until the limit is raised. */
  limit(index: number): void {
    this.#limit = index;
    for (const wake of this.#limitWaiters.splice(0)) wake();
  }

  /** Resolves when `index()` is below the limit. */
  async admitted(index: () => number): Promise<void> {
    while (index() >= this.#limit) await new Promise<void>((resolve) => this.#limitWaiters.push(resolve));
  }
}
