import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';

/** More steps of promises than lie between two steps of a function. */
const PROMISE_STEPS = 32;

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
 * Gives a function the outcomes of its steps one at a time, the lowest order first, each when the function has done all
 * that it can without it. So what the function does depends on that order alone, and not on how long steps take.
 */
export class Turns {
  readonly #nextTurn: () => Promise<void>;
  readonly #isParallel: () => boolean;
  readonly #onIdle: () => void;
  readonly #waiting: { readonly order: number; readonly give: () => void }[] = [];
  #isIdle = true;

  /** @param isParallel - whether the function has had several steps at once */
  constructor(nextTurn: () => Promise<void>, isParallel: () => boolean, onIdle: () => void) {
    this.#nextTurn = nextTurn;
    this.#isParallel = isParallel;
    this.#onIdle = onIdle;
  }

  /** Whether all was given, and the function has had its turn. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  add(order: number, give: () => void): void {
    let at = this.#waiting.length;
    while (at > 0 && this.#waiting[at - 1]!.order > order) at--;
    this.#waiting.splice(at, 0, { order, give });
    if (!this.#isIdle) return;
    this.#isIdle = false;
    this.#later();
  }

  #later(): void {
    void this.#nextTurn().then(() => (this.#isParallel() ? void afterPromises().then(this.#next) : this.#next()));
  }

  readonly #next = (): void => {
    const next = this.#waiting.shift();
    this.#isIdle = next === undefined;
    if (next === undefined) return this.#onIdle();
    next.give();
    this.#later();
  };
}

/** Outside of Node.js, `soon` does not wait for chains of promises. */
async function afterPromises(): Promise<void> {
  for (let step = 0; step < PROMISE_STEPS; step++) await Promise.resolve();
}
