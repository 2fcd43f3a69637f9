import type { Clock } from '../../core/clock.ts';
import type { ReportOptions } from '../../core/report.ts';
import type { Database } from '../../engines/sql/database.ts';
import type { StateClient } from '../../replication/state/client.ts';
import type { AnyState } from '../../replication/state/define.ts';
import type { Replica } from '../../replication/state/replica.ts';
import type {
  SharedRateLimiter,
  SharedRateLimiterOptions,
} from '../../traffic/resilience/fleet/shared-rate-limiter.ts';
import type { CoordinationStore } from '../coordination/store.ts';
import type { Jobs } from '../jobs/jobs.ts';
import type { Streams } from '../stream/streams.ts';
import type { Coordinator } from '../transaction/coordinator/coordinator.ts';
import type { CoordinatorOptions } from '../transaction/coordinator/options.ts';
import type { TransactionStore } from '../transaction/store/store.ts';

/** The options of an app that do not depend on its engine. All parts report to `onError` and `log`. */
export interface AppSettings extends ReportOptions {
  /** Options of `app.sagas`, such as `maxRunning`. @defaultValue those of `openCoordinator` */
  readonly coordinator?: Omit<CoordinatorOptions, 'store' | 'transactions'>;
  /** The clock for backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The source of randomness for jitter and ids. @defaultValue the platform's random number generator */
  readonly random?: () => number;
}

/** The options that every part takes. */
export const COMMON_KEYS = 'clock random onError log';

/** The state of an {@link App}, and the problems that it knows of. */
export interface AppStatus {
  /** `draining` from the call of `close` until the engine has closed. */
  readonly state: 'open' | 'draining' | 'closed';
  /** The error that stopped this process's cluster member; open the app again. Always `null` without a member. */
  readonly failed: Error | null;
  /**
   * Why the store, jobs, streams, sagas or a rate limiter could not use the engine, and what is wrong with the cluster.
   * The problem of a part clears when the engine next answers that part. Empty when all is well, and after `close`.
   */
  readonly problems: readonly string[];
}

/**
 * An application's store, jobs, streams, sagas and state, all on one engine. Made by `openApp`. Close the app, not its
 * parts.
 */
export interface App<State extends AnyState = AnyState> extends AsyncDisposable {
  /** The commands and queries of the `state` option, as functions to call; `undefined` without that option. */
  readonly state: Replica<State>['state'];
  /** Keys and sessions, for locks, elections and ids. */
  readonly store: CoordinationStore;
  /** Queues and schedules. A job gets 25 attempts by default, which take over an hour. */
  readonly jobs: Jobs;
  /** Streams and their consumer groups. A record gets 150 attempts by default, which take over an hour. */
  readonly streams: Streams;
  /**
   * Starts sagas, sends them events and awaits their results. Call `app.sagas.work([...])` to run them in this process.
   *
   * @throws QuorateError with code `not-supported` on Redis
   */
  readonly sagas: Coordinator;
  /**
   * The database of an app on SQL: the one that you passed, or else the app's own pool, which closes with the app. Use
   * it for your transactions, for exactly-once consumers and for a `BranchFence`. Other engines have none.
   *
   * On the app's own pool, a transaction fails with `database-unavailable` if the server does not answer its BEGIN
   * within `timeoutMs`. Your statements and COMMIT have no timeout, but may fail once the server has lost their
   * session.
   */
  readonly database?: Database;
  /**
   * The local cluster member, if this process is one. Use it to read the status, watch the state and change the
   * cluster's membership.
   */
  readonly member?: Replica<State>;
  /** The equivalent of `member` for a client of an embedded cluster. */
  readonly cluster?: StateClient<State>;
  /**
   * Returns a rate limit that all processes share. Calls with the same name and rule return the same limiter.
   *
   * @param name - up to 64 letters, digits and `_./-`
   * @throws InvalidOptionError
   */
  readonly rateLimiter: (name: string, rule: Omit<SharedRateLimiterOptions, 'name'>) => SharedRateLimiter;
  /**
   * Resolves when the engine answers. Calls need not wait for it.
   *
   * @throws QuorateError with code `not-ready`, whose message gives the cause
   */
  readonly ready: Replica['ready'];
  /**
   * Shuts down gracefully: drains all workers, consumers, sagas and functions running under a lock's `run`, and then
   * closes the engine. Closing twice is harmless.
   */
  readonly close: () => Promise<void>;
}

/** What `openApp` returns: an {@link App} that also tells its status. */
export interface RunningApp<State extends AnyState = AnyState> extends App<State> {
  /**
   * Returns what the app has learned from its latest requests. It makes no request, so an idle app does not notice an
   * outage: use `ready` to ask the engine. For failing handlers, see `status()` of the worker or consumer.
   */
  readonly status: () => AppStatus;
}

/** The parts that an engine provides to an app. */
export interface AppEngine<State extends AnyState = AnyState> extends Pick<
  App<State>,
  'rateLimiter' | 'store' | 'jobs' | 'streams' | 'database' | 'member' | 'cluster'
> {
  /** Describes why a client cannot connect to the cluster's members, and how to fix each problem. */
  readonly connectionProblems?: () => readonly string[];
  readonly state?: App<State>['state'] | undefined;
  /** The store of sagas. Absent on Redis. */
  readonly transactions?: TransactionStore;
  /** Closes all parts, then their shared resources. */
  close(): Promise<void>;
}
