import type { Clock } from '../../base/core/clock.js';
import { ClosedError, OverloadedError, TimeoutError } from '../../base/core/errors.js';
import { deferred, watchLimit } from '../../base/waiting/index.js';

/** Options of {@link EngineCalls}. */
export interface EngineCallsOptions {
  /** The name of the engine, for error messages. */
  readonly engine: string;
  readonly clock: Clock;
  /** How long a call may take, in milliseconds. */
  readonly timeoutMs: number;
}

/**
 * The limit on calls in flight. Further calls are rejected: an engine this far behind would not answer them in time.
 */
const MOST_OPEN = 10_000;

const upkeep = new WeakSet<AbortSignal>();

/**
 * Exempts the call with this signal from the in-flight limit, so that load cannot starve session renewals. Each session
 * has at most one renewal in flight.
 */
export function asUpkeep(signal: AbortSignal): AbortSignal {
  upkeep.add(signal);
  return signal;
}

export const isUpkeep = (signal: AbortSignal | undefined): boolean => signal !== undefined && upkeep.has(signal);

/** Tracks an engine's in-flight calls. A call settles when it is answered, times out or is aborted, or on `close`. */
export class EngineCalls {
  readonly #options: EngineCallsOptions;
  readonly #open = new Set<(reason: unknown) => void>();
  #isClosed = false;

  constructor(options: EngineCallsOptions) {
    this.#options = options;
  }

  /**
   * Runs a call with a timeout. Keeps the process alive meanwhile, because a disconnected driver may have no open
   * handle.
   *
   * @param action - gets a signal that aborts when the caller has given up
   * @throws TimeoutError; ClosedError; OverloadedError; the reason of the signal
   */
  async run<Result>(
    given: AbortSignal | undefined,
    action: (signal: AbortSignal) => Promise<Result>,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<Result> {
    const { engine, clock } = this.#options;
    if (this.#isClosed) throw this.#closedError();
    const isFull = this.#open.size >= MOST_OPEN && !isUpkeep(given);
    if (isFull) throw new OverloadedError(`the number of open calls to ${engine}`, MOST_OPEN);
    const call = new AbortController();
    if (isUpkeep(given)) asUpkeep(call.signal);
    const { promise, resolve, reject } = deferred<Result>();
    const giveUp = (reason: unknown): void => {
      reject(reason);
      call.abort(reason);
    };
    const timeOut = (): void => giveUp(new TimeoutError(engine, timeoutMs));
    const end = watchLimit({ clock, timeoutMs, signal: given }, timeOut, giveUp);
    this.#open.add(giveUp);
    try {
      action(call.signal).then(resolve, reject);
      return await promise;
    } finally {
      end();
      this.#open.delete(giveUp);
    }
  }

  /** Rejects all calls. Closing twice is harmless. */
  close(): void {
    this.#isClosed = true;
    const reason = this.#closedError();
    for (const giveUp of this.#open) giveUp(reason);
  }

  #closedError(): ClosedError {
    return new ClosedError(`the store (${this.#options.engine})`);
  }
}
