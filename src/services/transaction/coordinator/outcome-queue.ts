import type { Clock } from '../../../core/clock.ts';
import { soon } from '../../../core/waiting/index.ts';

/** How many microtasks to yield so that a saga function can reach its next step. A generous estimate. */
const MICROTASK_COUNT = 32;

/**
 * Returns a function that waits for the end of the event loop turn. All its callers continue together, so their next
 * writes can share a log entry. Each keeps its own async context.
 */
export function sharedTurn(clock: Clock): () => Promise<void> {
  let turn: Promise<void> | undefined;
  return () =>
    (turn ??= new Promise((resolve) =>
      soon(clock, () => {
        turn = undefined;
        resolve();
      }),
    ));
}

/**
 * Delivers step outcomes to a saga function one at a time, lowest `order` first, and lets the function run until it
 * blocks between deliveries. Its behaviour therefore depends only on that order, not on how long steps take.
 */
export class OutcomeQueue {
  readonly #nextTurn: () => Promise<void>;
  readonly #isParallel: () => boolean;
  readonly #onIdle: () => void;
  readonly #delayOf: (order: number) => Promise<void> | undefined;
  readonly #waiting: { readonly order: number; readonly deliver: () => void }[] = [];
  #isIdle = true;

  /**
   * @param isParallel - whether the saga function has run steps concurrently
   * @param delayOf - returns a promise while the function is not ready for an outcome
   */
  constructor(
    nextTurn: () => Promise<void>,
    isParallel: () => boolean,
    onIdle: () => void,
    delayOf: (order: number) => Promise<void> | undefined,
  ) {
    this.#delayOf = delayOf;
    this.#nextTurn = nextTurn;
    this.#isParallel = isParallel;
    this.#onIdle = onIdle;
  }

  /** Whether all outcomes have been delivered and the saga function has processed them. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  add(order: number, deliver: () => void): void {
    let index = this.#waiting.length;
    while (index > 0 && this.#waiting[index - 1]!.order > order) index--;
    this.#waiting.splice(index, 0, { order, deliver });
    if (!this.#isIdle) return;
    this.#isIdle = false;
    this.#scheduleNext();
  }

  #scheduleNext(): void {
    void this.#nextTurn().then(() => (this.#isParallel() ? void flushMicrotasks().then(this.#next) : this.#next()));
  }

  readonly #next = (): void => {
    const delay = this.#waiting[0] && this.#delayOf(this.#waiting[0].order);
    if (delay !== undefined) return void delay.then(() => this.#scheduleNext());
    const next = this.#waiting.shift();
    this.#isIdle = next === undefined;
    if (next === undefined) return this.#onIdle();
    next.deliver();
    this.#scheduleNext();
  };
}

/** Lets pending promise chains run. Outside Node.js, `soon` does not wait for them. */
async function flushMicrotasks(): Promise<void> {
  for (let step = 0; step < MICROTASK_COUNT; step++) await Promise.resolve();
}
