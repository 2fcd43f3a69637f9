/*
 * Compatibility: tracks how a saga function uses the promises of its steps, to find out which waits have lost a
 * `Promise.race`. See `compat-event-calls.ts`.
 */

type Callback = (value: unknown) => unknown;

/** One call of `then`. */
interface Subscription {
  readonly derived: StepPromise;
  /** The callbacks, if a combinator such as `Promise.race` passed them. */
  readonly callbacks: readonly Callback[];
  hasWon: boolean;
}

/** Combinator callbacks that have already been called. `Promise.race` passes the same pair to all its promises. */
const calledCallbacks = new WeakSet<Callback>();

/**
 * The promise of a step or a wait, which detects whether it was used only in races that it lost. An event that arrives
 * for such a promise reaches no code, so it must go to the next wait of that name.
 *
 * This follows the language's specification: `await` reads `constructor`, and a combinator reads it and then calls
 * `then`.
 */
export class StepPromise extends Promise<unknown> {
  readonly #subscriptions: Subscription[] = [];
  #awaits = 0;
  #isDeriving = false;

  /**
   * Counts each `await`, which reads this property. Returns `Promise`, because the JavaScript engine would otherwise
   * wrap this promise in a native one.
   */
  override get ['constructor'](): typeof Promise | typeof StepPromise {
    if (!(#awaits in this) || this.#isDeriving) return StepPromise;
    this.#awaits++;
    return Promise;
  }

  /** Whether every use of this promise is a race that another step or wait has won. */
  get hasLost(): boolean {
    const isLost = ({ derived, callbacks, hasWon }: Subscription): boolean =>
      (!hasWon && callbacks.some((callback) => calledCallbacks.has(callback))) || derived.hasLost;
    return this.#awaits === 0 && this.#subscriptions.length > 0 && this.#subscriptions.every(isLost);
  }

  /** Whether any code awaits this promise or has received its outcome. */
  get isUsed(): boolean {
    return this.#awaits + this.#subscriptions.length > 0 && !this.hasLost;
  }

  /** How often this promise, or one derived from it, was awaited or passed to a combinator. */
  get readers(): number {
    const count = (sum: number, { derived, callbacks }: Subscription): number =>
      sum + Number(callbacks.length > 0) + derived.readers;
    return this.#subscriptions.reduce(count, this.#awaits);
  }

  /** Prevents an unhandled rejection, because the saga function may await this promise later. */
  markHandled(): void {
    void this.#derive(null, () => {});
  }

  override then<Value, Fallback = never>(
    onValue?: Callback | null,
    onError?: Callback | null,
  ): Promise<Value | Fallback> {
    // A read of `constructor` followed by `then` with both callbacks is a combinator, so it must not count as an
    // `await`.
    const callbacks = this.#awaits > 0 && onValue && onError ? [onValue, onError] : [];
    if (callbacks.length > 0) this.#awaits--;
    const [handleValue = onValue, handleError = onError] = callbacks.map((callback): Callback => (value) => {
      subscription.hasWon = !callbacks.some((other) => calledCallbacks.has(other));
      calledCallbacks.add(callback);
      return callback(value);
    });
    const subscription = { derived: this.#derive(handleValue, handleError), callbacks, hasWon: false };
    this.#subscriptions.push(subscription);
    return subscription.derived as Promise<Value>;
  }

  /** Calls the native `then`, whose own read of `constructor` must not count as an `await`. */
  #derive(onValue?: Callback | null, onError?: Callback | null): StepPromise {
    this.#isDeriving = true;
    const derived = Promise.prototype.then.call(this, onValue, onError) as StepPromise;
    this.#isDeriving = false;
    return derived;
  }
}
