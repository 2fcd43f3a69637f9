import type { Cancel, Clock } from '../../core/clock.ts';
import { isQuorateError } from '../../core/errors.ts';
import { withTimeout } from '../../core/waiting/index.ts';
import type { Database } from '../../engines/sql/database.ts';
import { classifySqlError, hasCode } from '../../engines/sql/errors.ts';
import { pingOf } from '../../engines/sql/pools.ts';

/** The codes with which a running PostgreSQL or MySQL server refuses one more connection. */
const TOO_MANY_CONNECTIONS = ['53300', 1040, 1203, 1226];

/** The code with which a standby answers LISTEN. */
const READ_ONLY = '25006';

interface RunningCallsOptions {
  readonly database: Database;
  /** Whether the polls have their own pool. */
  readonly hasMonitor: boolean;
  readonly clock: Clock;
  /** How long the polls must have failed before the calls end. */
  readonly failingMs: number;
  readonly pollTimeoutMs: number;
}

/**
 * The calls that run on one server. A host that vanishes closes no connection, so its calls would wait forever. They
 * are ended once the server's polls have failed for a while, unless an exhausted pool may be the cause.
 */
export class RunningCalls {
  readonly #options: RunningCallsOptions;
  readonly #calls = new Set<(cause: unknown) => void>();
  /** Set from a failed poll until the next successful one. */
  #outage: { readonly cause: unknown; cancel?: Cancel } | undefined;
  /** Whether a poll has failed with a connection error since the last check. */
  #hasConnectionError = false;

  constructor(options: RunningCallsOptions) {
    this.#options = options;
  }

  /** Settles as `work` does, unless the server is given up first. `abandon` then stops the work, and returns the error. */
  run<Result>(work: () => Result | PromiseLike<Result>, abandon: (cause: unknown) => unknown): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const end = (cause: unknown): void => reject(abandon(cause));
    const running = Promise.resolve(work());
    this.#calls.add(end);
    running.then(
      (result) => (this.#calls.delete(end), resolve(result)),
      (error: unknown) => (this.#calls.delete(end), reject(error)),
    );
    return promise;
  }

  recordFailure(cause: unknown): void {
    if (this.#outage !== undefined) return;
    if (!isQuorateError(cause, 'timeout') && !isQuorateError(cause, 'database-unavailable')) return;
    const { clock, failingMs } = this.#options;
    const outage = (this.#outage = { cause, cancel: (): void => {} });
    const check = async (): Promise<void> => {
      const isGone = this.#calls.size > 0 && !(await this.#mayBeBusy());
      if (this.#outage !== outage) return;
      this.#hasConnectionError = false;
      if (isGone) this.endAll(cause);
      outage.cancel = clock.after(failingMs, () => void check());
    };
    outage.cancel = clock.after(failingMs, () => void check());
  }

  /** A pool's own timeout is `database-unavailable` too, so the driver's error decides. */
  recordPollFailure(cause: unknown): void {
    this.#hasConnectionError ||=
      isQuorateError(cause, 'database-unavailable') && classifySqlError(cause.cause) === 'lost';
  }

  /** Called when the server answers, and when the router closes. */
  stopWatching(): void {
    this.#outage?.cancel?.();
    this.#outage = undefined;
    this.#hasConnectionError = false;
  }

  endAll(cause: unknown): void {
    for (const end of this.#calls) end(cause);
    this.#calls.clear();
  }

  /** Polls also fail on a healthy server while long statements hold all connections of the pool. */
  async #mayBeBusy(): Promise<boolean> {
    const { database, hasMonitor, clock, pollTimeoutMs } = this.#options;
    const ping = pingOf(database);
    if (ping === undefined) return !hasMonitor && !this.#hasConnectionError;
    const limit = { clock, timeoutMs: pollTimeoutMs, what: 'a connection outside the pool', letsProcessExit: true };
    return withTimeout(limit, ping).then(
      () => true,
      (error: unknown) => hasCode(error, READ_ONLY, ...TOO_MANY_CONNECTIONS),
    );
  }
}
