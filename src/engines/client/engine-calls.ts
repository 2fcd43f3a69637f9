import { withCallerStack } from '../../core/caller-stack.ts';
import type { Clock } from '../../core/clock.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { OverloadedError, TimeoutError } from '../../core/errors.ts';
import { watchTimeout, Lifetime } from '../../core/waiting/index.ts';

/** Options of {@link EngineCalls}. */
export interface EngineCallsOptions {
  /** The name of the engine (the storage backend, such as Redis or etcd), for error messages. */
  readonly engine: string;
  readonly clock: Clock;
  /** How long a call may take, in milliseconds. */
  readonly timeoutMs: number;
}

/**
 * The limit on calls in flight. Further calls are rejected: an engine this far behind would not answer them in time.
 */
const MAX_IN_FLIGHT = 10_000;

const MAINTENANCE = /* @__PURE__ */ sharedSymbol('maintenance');

/**
 * Exempts the call with this signal from the in-flight limit, so that load cannot starve session renewals. Each session
 * has at most one renewal in flight.
 *
 * @param signal - a signal that this library has created for one call
 */
export function markAsMaintenance(signal: AbortSignal): AbortSignal {
  return Object.assign(signal, { [MAINTENANCE]: true });
}

/** Whether {@link markAsMaintenance} has exempted this signal's call from the in-flight limit. */
export const isMaintenance = (signal: AbortSignal | undefined): boolean =>
  signal !== undefined && MAINTENANCE in signal;

/** Tracks an engine's in-flight calls. A call settles when it is answered, times out or is aborted, or on `close`. */
export class EngineCalls {
  readonly #options: EngineCallsOptions;
  readonly #inFlight = new Set<(reason: unknown) => void>();
  readonly #lifetime: Lifetime;

  constructor(options: EngineCallsOptions) {
    this.#options = options;
    this.#lifetime = new Lifetime(`the store (${options.engine})`);
  }

  /**
   * Runs a call with a timeout. Keeps the process alive meanwhile, because a disconnected driver may have no open
   * handle.
   *
   * @param action - gets a signal that aborts when the caller has given up
   * @throws TimeoutError; ClosedError; OverloadedError; the reason of the signal
   */
  async run<Result>(
    callerSignal: AbortSignal | undefined,
    action: (signal: AbortSignal) => Promise<Result>,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<Result> {
    const { engine, clock } = this.#options;
    this.#lifetime.requireOpen();
    const isFull = this.#inFlight.size >= MAX_IN_FLIGHT && !isMaintenance(callerSignal);
    if (isFull) throw new OverloadedError(`the number of open calls to ${engine}`, MAX_IN_FLIGHT);
    const call = new AbortController();
    if (isMaintenance(callerSignal)) markAsMaintenance(call.signal);
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const giveUp = (reason: unknown): void => {
      reject(reason);
      call.abort(reason);
    };
    let timeout: TimeoutError | undefined;
    const timeOut = (): void => giveUp((timeout = new TimeoutError(engine, timeoutMs)));
    const unwatch = watchTimeout({ clock, timeoutMs, signal: callerSignal }, timeOut, giveUp);
    this.#inFlight.add(giveUp);
    try {
      action(call.signal).then(resolve, reject);
      return await promise;
    } finally {
      if (timeout) withCallerStack(timeout);
      unwatch();
      this.#inFlight.delete(giveUp);
    }
  }

  /** Rejects all calls. Closing twice is harmless. */
  close(): void {
    void this.#lifetime.close();
    for (const giveUp of this.#inFlight) giveUp(this.#lifetime.signal.reason);
  }
}
