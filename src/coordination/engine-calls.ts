import { ClosedError, OverloadedError, TimeoutError, type Clock } from '../core/index.js';
import { holdProcess, onAbort, onDeadline } from '../waiting/index.js';

/** What {@link EngineCalls} are made with. */
export interface EngineCallsOptions {
  /** The name of the engine, for messages. */
  readonly engine: string;
  readonly clock: Clock;
  /** How long a call may take, in milliseconds. */
  readonly timeoutMs: number;
}

/** How many calls may be under way. What comes beyond is refused: an engine that is so far behind answers none in time. */
const MOST_OPEN = 10_000;

/** The calls of an engine that are under way. Each ends when it has its answer, when its time is over or its signal aborts, and on closing. */
export class EngineCalls {
  readonly #options: EngineCallsOptions;
  readonly #open = new Set<AbortController>();
  #isClosed = false;

  constructor(options: EngineCallsOptions) {
    this.#options = options;
  }

  /**
   * Waits for an answer, and keeps the process alive: a driver that has lost its connection may have nothing open.
   *
   * @param action - gets a signal that aborts when the caller has given up
   * @throws TimeoutError; ClosedError; OverloadedError; the reason of the signal
   */
  async run<Result>(given: AbortSignal | undefined, action: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { engine, clock, timeoutMs } = this.#options;
    if (this.#isClosed) throw this.#closedError();
    if (this.#open.size >= MOST_OPEN) throw new OverloadedError(`the calls to ${engine}`, MOST_OPEN);
    given?.throwIfAborted();
    const call = new AbortController();
    this.#open.add(call);
    const cancel = onDeadline(clock, timeoutMs, () => call.abort(new TimeoutError(engine, timeoutMs)));
    const unwatch = given && onAbort(given, () => call.abort(given.reason));
    const givenUp = new Promise<never>((_, reject) => onAbort(call.signal, () => reject(call.signal.reason)));
    const release = holdProcess(clock);
    try {
      return await Promise.race([action(call.signal), givenUp]);
    } finally {
      release();
      cancel();
      unwatch?.();
      this.#open.delete(call);
    }
  }

  /** Rejects all calls. Closing twice is harmless. */
  close(): void {
    this.#isClosed = true;
    const reason = this.#closedError();
    for (const call of this.#open) call.abort(reason);
  }

  #closedError(): ClosedError {
    return new ClosedError(`the store (${this.#options.engine})`);
  }
}
