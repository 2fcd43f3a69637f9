type Callback = (value: unknown) => unknown;

/** One call of `then`. */
interface Subscription {
  readonly derived: StepPromise;
  /** The callbacks, if a combinator such as `Promise.race` passed them. */
  readonly callbacks: readonly Callback[];
  hasWon: boolean;
}

/** The callbacks of combinators that have been called. `Promise.race` passes the same two to all its promises. */
const used = new WeakSet<Callback>();

/**
 * The promise of a step or a wait, which knows whether it has only lost races. An event that arrives for such a promise
 * reaches no code, so it must go to the next wait of that name.
 *
 * This follows the language's specification: `await` reads `constructor`, and a combinator reads it and then calls `then`.
 */
export class StepPromise extends Promise<unknown> {
  readonly #subscriptions: Subscription[] = [];
  #awaits = 0;
  #isDeriving = false;

  /** Answers `Promise`, or the engine would hide this promise behind a wrapper. */
  override get ['constructor'](): typeof Promise | typeof StepPromise {
    if (!(#awaits in this) || this.#isDeriving) return StepPromise;
    this.#awaits++;
    return Promise;
  }

  /** Whether all its uses are races that another step or wait has won. */
  get hasLost(): boolean {
    const isLost = ({ derived, callbacks, hasWon }: Subscription): boolean =>
      (!hasWon && callbacks.some((callback) => used.has(callback))) || derived.hasLost;
    return this.#awaits === 0 && this.#subscriptions.length > 0 && this.#subscriptions.every(isLost);
  }

  /** Whether any code waits for it, or has got its outcome. */
  get isUsed(): boolean {
    return this.#awaits + this.#subscriptions.length > 0 && !this.hasLost;
  }

  /** How often it, or a promise derived from it, was awaited or passed to a combinator. */
  get readers(): number {
    const count = (sum: number, { derived, callbacks }: Subscription): number =>
      sum + Number(callbacks.length > 0) + derived.readers;
    return this.#subscriptions.reduce(count, this.#awaits);
  }

  /** The function may await it later. Until then, a rejection must not end the process. */
  markHandled(): void {
    void this.#derive(null, () => {});
  }

  override then<Value, Fallback = never>(
    onValue?: Callback | null,
    onError?: Callback | null,
  ): Promise<Value | Fallback> {
    const callbacks = this.#awaits > 0 && onValue && onError ? [onValue, onError] : [];
    if (callbacks.length > 0) this.#awaits--;
    const [ofValue = onValue, ofError = onError] = callbacks.map((callback): Callback => (value) => {
      subscription.hasWon = !callbacks.some((each) => used.has(each));
      used.add(callback);
      return callback(value);
    });
    const subscription = { derived: this.#derive(ofValue, ofError), callbacks, hasWon: false };
    this.#subscriptions.push(subscription);
    return subscription.derived as Promise<Value>;
  }

  #derive(onValue?: Callback | null, onError?: Callback | null): StepPromise {
    this.#isDeriving = true;
    const derived = super.then(onValue, onError) as StepPromise;
    this.#isDeriving = false;
    return derived;
  }
}
