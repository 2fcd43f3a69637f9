/** The actions and options of a rolling restart. */
import type { Clock } from '../../core/clock.ts';
import type { ReportOptions } from '../../core/report.ts';

/** The steps for each server, in this order. */
export type RestartStep = 'check' | 'drain' | 'idle' | 'stop' | 'start' | 'healthy' | 'admit';

/**
 * The functions that restart a server. A step fails if its function throws or rejects, or returns an `Error` or a
 * `Response` that is not `ok`.
 */
export interface RestartActions {
  /**
   * Keeps new requests away from the server. For example, make its health check fail, stop its heartbeats, or tell the
   * balancers.
   */
  drain(node: string): unknown;
  /**
   * Returns how many requests the server still has.
   *
   * @defaultValue none: the restart waits for the whole of `idleDeadlineMs`
   */
  inFlight?(node: string): number | Promise<number>;
  /** Stops the server, and resolves when it has exited. */
  stop(node: string): unknown;
  /** Starts the server. It need not wait until the server is healthy. */
  start(node: string): unknown;
  /**
   * Whether the server is healthy. An error or a timeout counts as unhealthy. If a call takes a quarter of the time that
   * is left, another call starts beside it, whose result counts only if it is `true`.
   */
  isHealthy(node: string): boolean | Promise<boolean>;
  /** Lets the server get requests again, undoing `drain`. @defaultValue none: the restart is assumed to undo `drain` */
  admit?(node: string): unknown;
  /**
   * Starts the old version. If you provide it, a failure rolls back the failed server and then those already restarted.
   * Unhealthy servers go first, even if `drain`, `inFlight` or `stop` fails for them.
   *
   * @defaultValue none: nothing is rolled back
   */
  startPrevious?(node: string): unknown;
}

/** The progress of a rolling restart. */
export interface RestartProgress {
  readonly node: string;
  /** The step that begins; `done` once the server may get requests again. */
  readonly step: RestartStep | 'done';
  /** How many servers are done. */
  readonly done: number;
  /** The number of servers to restart, or to roll back during a rollback. */
  readonly total: number;
  readonly rollingBack: boolean;
}

/** Options of {@link rollingRestart}. Errors that do not reject the restart go to `onError` or `log`. */
export interface RollingRestartOptions extends ReportOptions {
  /**
   * How long to wait after `drain` for clients to notice it, in milliseconds. Use the interval of their health checks
   * times the number of failed checks that they require, plus a tenth for jitter.
   *
   * @defaultValue 7000, which the defaults of `HealthChecks` need
   */
  readonly noticeMs?: number;
  /**
   * How long to wait for open requests to end, in milliseconds. After that, the server is stopped anyway.
   *
   * @defaultValue 30000
   */
  readonly idleDeadlineMs?: number;
  /**
   * How long a server may take to become healthy after `start`, in milliseconds. If it turns unhealthy during
   * `settleMs`, it gets this time once more.
   *
   * @defaultValue 60000
   */
  readonly healthyDeadlineMs?: number;
  /** The timeout for each call of `drain`, `stop`, `start` and `admit`, in milliseconds. @defaultValue 60000 */
  readonly stepDeadlineMs?: number;
  /**
   * How long a server must stay healthy before the next one is restarted. With `admit`, this wait happens twice:
   * before the server gets traffic again, and afterwards, since a release may fail only under traffic.
   *
   * @defaultValue 0
   */
  readonly settleMs?: number;
  /** How often to ask whether a server is idle or healthy. @defaultValue 100 */
  readonly pollMs?: number;
  /** Whether all other servers must be healthy to drain or stop one, even in a rollback. @defaultValue true */
  readonly requireOthers?: boolean;
  /** Called when a step begins. If it throws, the error goes to `onError` or `log`, and the restart continues. */
  readonly onProgress?: (progress: RestartProgress) => void;
  /**
   * A signal that cancels the rolling restart. If the current server is still draining, it is admitted again without a
   * restart. If it is already being stopped or started, its restart is completed first.
   */
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}
