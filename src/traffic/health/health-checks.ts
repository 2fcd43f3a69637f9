/**
 * Active health checks: `HealthChecks` probes each server periodically, and changes its health only after several equal
 * results in a row.
 */
import type { HealthSource } from '../../balancer/health/health-source.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { ClosedError, InvalidOptionError, OverloadedError, QuorateError, TimeoutError } from '../../core/errors.ts';
import { Listeners } from '../../core/listeners.ts';
import { checkNumber, checkOptionKeys, checkFunction } from '../../core/options.ts';
import { isResourceExhausted } from '../../core/reason.ts';
import { type LogOptions, type Report, Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import { markAsBackground, holdRequest, Lifetime } from '../../core/waiting/index.ts';
import { failureFromResult } from './check-results.ts';
import { onFairTimeout } from './fair-timeout.ts';
import { ScaleUp } from './scale-up.ts';

/** The health of a server, as plain data. */
export interface ThresholdState {
  /** Whether the server is healthy. */
  healthy: boolean;
  /** Checks that passed in a row. */
  successes: number;
  /** Checks that failed in a row. */
  failures: number;
}

/** How many checks in a row must pass or fail to change a server's health. */
export interface Thresholds {
  /** How many checks must pass in a row to make a server healthy. */
  readonly healthyThreshold: number;
  /** How many checks must fail in a row to make a server unhealthy. */
  readonly unhealthyThreshold: number;
}

/**
 * Records a check's result in `state`, like HAProxy's `rise` and `fall`. A success resets the count of failures, and a
 * failure resets the count of successes. Returns whether the health has changed.
 */
export function countResult(state: ThresholdState, success: boolean, thresholds: Thresholds): boolean {
  state.successes = success ? state.successes + 1 : 0;
  state.failures = success ? 0 : state.failures + 1;
  const changes = state.healthy
    ? state.failures >= thresholds.unhealthyThreshold
    : state.successes >= thresholds.healthyThreshold;
  if (changes) state.healthy = success;
  return changes;
}

/**
 * Checks a server. It fails if it throws or rejects, or if its result is `false`, an `Error`, `{ ok: false }`,
 * `{ healthy: false }`, an HTTP response that is not `ok`, or an object with a `status` from 400 up. Any other
 * result passes, including `undefined`.
 *
 * The signal aborts after `timeoutMs`, or when the server is removed; a later result is ignored.
 */
export type HealthCheck = (node: string, options: { readonly signal: AbortSignal }) => unknown;

/** One day, well below the limit of timers (24 days). */
const MAX_DELAY_MS = 86_400_000;

/** Options of {@link HealthChecks}. */
export interface HealthChecksOptions extends Partial<Thresholds>, LogOptions {
  /** Checks one server, and throws or returns `false` if it is unhealthy, such as `httpCheck()` or `tcpCheck()` from `quorate/health/node`. */
  readonly check: HealthCheck;
  /**
   * Returns whether a server is healthy. Throwing or timing out counts as `false`. Pass it instead of `check`; if you
   * pass both, both must succeed.
   *
   * @defaultValue none
   */
  readonly isHealthy?: (node: string, options: { readonly signal: AbortSignal }) => boolean | PromiseLike<boolean>;
  /**
   * The time between the starts of two checks of a server, in milliseconds, up to a day. A check that takes longer
   * delays the next one.
   *
   * @defaultValue 2000, as in HAProxy. Usual values are from 2 s to a minute
   */
  readonly intervalMs?: number;
  /**
   * A server's first check comes at a random time within this many milliseconds, to spread the checks. 0 checks at
   * once.
   *
   * @defaultValue the value of `intervalMs`
   */
  readonly firstCheckWithinMs?: number;
  /**
   * The time between checks after a healthy server fails a check, or an unhealthy server passes one, in milliseconds.
   *
   * @defaultValue the value of `intervalMs`
   */
  readonly fastIntervalMs?: number;
  /** The time between checks while a server is unhealthy, in milliseconds. @defaultValue the value of `intervalMs` */
  readonly downIntervalMs?: number;
  /**
   * How long a check may take before it fails, in milliseconds, up to a day. It may be longer than the interval.
   *
   * @defaultValue 5000: most callers do not wait longer
   */
  readonly timeoutMs?: number;
  /** How many checks must pass in a row until a server is healthy. @defaultValue 2, as in HAProxy */
  readonly healthyThreshold?: number;
  /** How many checks must fail in a row until a server is unhealthy. @defaultValue 3, as in HAProxy */
  readonly unhealthyThreshold?: number;
  /**
   * Whether servers get requests before their checks have passed. With `false`, your program has no servers at first;
   * `firstDecides` and a short `firstCheckWithinMs` shorten that wait.
   *
   * @defaultValue true
   */
  readonly initiallyHealthy?: boolean;
  /** Whether a server's first check sets its health, regardless of the thresholds, as in Envoy. @defaultValue false */
  readonly firstDecides?: boolean;
  /**
   * The random variation of intervals, as a fraction from 0 to 0.5. It keeps many checkers from checking at the same
   * time.
   *
   * @defaultValue 0.1
   */
  readonly jitter?: number;
  /**
   * How many checks run at a time; others wait. A hung check counts until it times out, so with more servers than this,
   * many hung servers delay the other checks.
   *
   * @defaultValue no limit: each server has one check at a time
   */
  readonly maxConcurrent?: number;
  /** The maximum number of servers. @defaultValue 10000 */
  readonly maxNodes?: number;
  /**
   * Called with the error of the check that makes a server unhealthy. Also called for each check that fails because
   * this process is out of file descriptors, buffers or memory. Other failed checks appear only in `status()`.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown, node: string) => void) | undefined;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** Options of {@link HealthChecks} with `isHealthy` in place of `check`. */
export type IsHealthyOptions = Partial<HealthChecksOptions> & Required<Pick<HealthChecksOptions, 'isHealthy'>>;

const HEALTH_CHECKS_KEYS = `check isHealthy intervalMs firstCheckWithinMs fastIntervalMs downIntervalMs timeoutMs
  healthyThreshold unhealthyThreshold initiallyHealthy firstDecides jitter maxConcurrent maxNodes onError log random
  clock`;

type Settings = Required<Omit<HealthChecksOptions, 'check' | 'isHealthy' | 'onError' | 'log' | 'random' | 'clock'>>;

function resolveSettings(options: Partial<HealthChecksOptions>): Settings {
  const { intervalMs = 2000, timeoutMs = 5000, healthyThreshold = 2, unhealthyThreshold = 3, jitter = 0.1 } = options;
  const { fastIntervalMs = intervalMs, downIntervalMs = intervalMs, firstCheckWithinMs = intervalMs } = options;
  const { initiallyHealthy = true, firstDecides = false, maxNodes = 10_000, maxConcurrent = maxNodes } = options;
  const times = { intervalMs, fastIntervalMs, downIntervalMs, timeoutMs };
  const counts = { healthyThreshold, unhealthyThreshold, maxNodes, maxConcurrent };
  for (const [name, ms] of Object.entries(times)) checkNumber(name, ms, { min: 1, max: MAX_DELAY_MS });
  for (const [name, count] of Object.entries(counts)) checkNumber(name, count, { min: 1 });
  checkNumber('firstCheckWithinMs', firstCheckWithinMs, { min: 0, max: MAX_DELAY_MS });
  checkNumber('jitter', jitter, { min: 0, max: 0.5, integer: false });
  return { ...times, ...counts, firstCheckWithinMs, jitter, initiallyHealthy, firstDecides };
}

/** Combines the options `check` and `isHealthy`. @throws InvalidOptionError */
function combineChecks({ check, isHealthy }: Partial<HealthChecksOptions>): HealthCheck {
  if (isHealthy === undefined)
    return checkFunction('check', check!, 'a function such as httpCheck(), unless you pass isHealthy');
  return async (node, options) => {
    if (!(await isHealthy(node, options))) throw new QuorateError('health-check-failed', 'isHealthy returned false');
    return check?.(node, options);
  };
}

/** The status of a server. */
export interface HealthCheckStatus extends Readonly<ThresholdState> {
  /** The server's name, as it was added. */
  readonly node: string;
  /** How many checks have ended. */
  readonly checks: number;
  /** When the last check ended, in milliseconds of the clock; null before the first. */
  readonly checkedAt: number | null;
  /** Why the last check failed; null if it passed. */
  readonly error: unknown;
}

interface ServerState extends ThresholdState {
  readonly node: string;
  checks: number;
  checkedAt: number | null;
  error: unknown;
  /** Cancels the next check, or the running one. */
  cancel: Cancel;
}

/**
 * Checks servers regularly. A server's health changes only after several equal results in a row, so one lost packet
 * changes nothing (like `rise` and `fall` in HAProxy).
 *
 * Connect it to a balancer with a `HealthGate`. If thousands of clients check each server, the checks become a load
 * themselves; use `OutlierEjection` or heartbeats instead.
 *
 * O(1) per check, and 500 bytes and one timer per server.
 *
 * Checks do not keep the process alive, except those of `balancedFetch` while a server hangs: close that client.
 */
export class HealthChecks implements HealthSource, AsyncDisposable {
  readonly #check: HealthCheck;
  readonly #report: Report<[node: string]>;
  /** Servers whose current outage has already been reported to `onError` or `log`. */
  readonly #reportedDown = new WeakSet<ServerState>();
  readonly #settings: Settings;
  readonly #random: () => number;
  readonly #clock: Clock;
  readonly #nodes = new Map<string, ServerState>();
  readonly #listeners = new Listeners<[node: string, healthy: boolean]>();
  readonly #recoveryListeners = new Listeners<[node: string]>();
  readonly #passedCheckListeners = new Listeners<[node: string]>();
  readonly #startListeners = new Listeners<[node: string]>();
  /** Servers that wait for their check, oldest first. */
  readonly #dueServers = new Set<ServerState>();
  /** When the next check of each server is due, if checks start on demand. */
  #dueAt: WeakMap<ServerState, number> | undefined;
  readonly #scaleUp = new ScaleUp();
  #runningChecks = 0;
  /** How many gates have each server. */
  readonly #gateCounts = new Map<string, number>();
  readonly #lifetime = new Lifetime('this HealthChecks object');

  /** @throws InvalidOptionError */
  constructor(options: HealthChecksOptions | IsHealthyOptions) {
    checkOptionKeys('HealthChecks', options, HEALTH_CHECKS_KEYS);
    this.#check = combineChecks(options);
    this.#report = new Reporter(options).failures('a health check failed', (node: string) => ({ node }));
    this.#settings = resolveSettings(options);
    this.#random = options.random ?? systemRandom;
    this.#clock = options.clock ?? systemClock;
  }

  /** All servers, in the order in which they were added. O(servers). */
  get nodes(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /**
   * Checks a server from now on. Adding it again changes nothing.
   *
   * @throws InvalidOptionError for an invalid name, {@link OverloadedError} beyond
   * `maxNodes`, {@link ClosedError} after `close`
   */
  add(node: string): void {
    if (typeof node !== 'string' || node === '') throw new InvalidOptionError('node', node, 'a name');
    this.#lifetime.requireOpen();
    if (this.#nodes.has(node)) return;
    if (this.#nodes.size >= this.#settings.maxNodes)
      throw new OverloadedError('the number of checked servers', this.#settings.maxNodes);
    const healthy = this.#settings.initiallyHealthy;
    const counts = { healthy, successes: 0, failures: 0, checks: 0 };
    const server: ServerState = { node, ...counts, checkedAt: null, error: null, cancel: () => {} };
    this.#nodes.set(node, server);
    this.#schedule(server, this.#random() * this.#settings.firstCheckWithinMs);
    this.#scaleUp.added(node, this.#nodes.size);
    if (!healthy) this.#listeners.emit(node, false);
  }

  /**
   * Stops checking a server, and returns whether it was there. The server then counts as healthy and listeners are
   * notified, so remove it from the balancer first.
   */
  remove(node: string): boolean {
    const server = this.#nodes.get(node);
    if (server === undefined) return false;
    this.#nodes.delete(node);
    const replacement = this.#scaleUp.removed(node, this.#nodes.size);
    this.#dueServers.delete(server);
    server.cancel();
    if (!server.healthy) this.#listeners.emit(node, true);
    if (replacement !== undefined && !this.isHealthy(replacement)) this.#startListeners.emit(replacement);
    return true;
  }

  /**
   * Checks a server for a `HealthGate`, until every gate that has the server has called the returned function.
   *
   * @param names - the server's names. The first is used, unless the server is already checked under another
   * @internal
   */
  retain(names: readonly string[]): () => void {
    const node = names.find((name) => this.#nodes.has(name)) ?? names[0]!;
    if (!this.#lifetime.isClosed) this.add(node);
    this.#gateCounts.set(node, (this.#gateCounts.get(node) ?? 0) + 1);
    return () => {
      const count = this.#gateCounts.get(node)! - 1;
      if (count > 0) return void this.#gateCounts.set(node, count);
      this.#gateCounts.delete(node);
      this.remove(node);
    };
  }

  /** Whether a server is healthy. Unknown servers count as healthy. After `close`, the last state stays. */
  isHealthy(node: string): boolean {
    return this.#nodes.get(node)?.healthy ?? true;
  }

  /** @internal */
  isStarting(node: string): boolean {
    return this.#scaleUp.has(node);
  }

  /** @internal */
  onStartEnded(listener: (node: string) => void): () => void {
    return this.#startListeners.add(listener);
  }

  /** {@inheritDoc HealthSource.subscribe} */
  subscribe(listener: (node: string, healthy: boolean) => void): () => void {
    return this.#listeners.add(listener);
  }

  /**
   * Calls the listener when a server has passed `healthyThreshold` checks in a row, at the start or after any failed
   * check.
   */
  onRecovery(listener: (node: string) => void): () => void {
    return this.#recoveryListeners.add(listener);
  }

  /** @internal */
  onPassedCheck(listener: (node: string) => void): () => void {
    return this.#passedCheckListeners.add(listener);
  }

  /** The status of each server, in the order in which they were added. */
  status(): HealthCheckStatus[] {
    return [...this.#nodes.values()].map(({ cancel: _, ...status }) => status);
  }

  /** Ends all checks. Each server keeps its last known health. Safe to call twice. */
  async close(): Promise<void> {
    void this.#lifetime.close();
    this.#dueServers.clear();
    for (const server of this.#nodes.values()) server.cancel();
  }

  /** Calls `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /**
   * Switches to a mode without timers between checks, in which the caller starts the checks. Call it before `add`.
   *
   * @returns a function that starts the checks that are due
   * @internal
   */
  checkOnDemand(): () => void {
    const dueAt = (this.#dueAt = new WeakMap<ServerState, number>());
    return () => {
      const now = this.#clock.now();
      for (const server of this.#nodes.values()) {
        if (now < dueAt.get(server)!) continue;
        // On Cloudflare Workers, the previous check may have been dropped, unfinished, with the request that started
        // it.
        server.cancel();
        dueAt.set(server, now + this.#settings.timeoutMs + this.#settings.intervalMs);
        this.#dueServers.add(server);
      }
      this.#startDueChecks();
    };
  }

  #schedule(server: ServerState, ms: number): void {
    if (this.#dueAt !== undefined) {
      server.cancel = () => {};
      return void this.#dueAt.set(server, this.#clock.now() + ms);
    }
    server.cancel = this.#clock.after(ms, () => {
      this.#dueServers.add(server);
      this.#startDueChecks();
    });
  }

  /** Starts due checks, up to `maxConcurrent`. */
  #startDueChecks(): void {
    if (this.#lifetime.isClosed) return;
    for (const server of this.#dueServers) {
      if (this.#runningChecks >= this.#settings.maxConcurrent) return;
      this.#dueServers.delete(server);
      this.#runningChecks++;
      this.#run(server);
    }
  }

  #run(server: ServerState): void {
    const startedAt = this.#clock.now();
    const controller = new AbortController();
    const description = `the check of ${server.node}`;
    const release = holdRequest();
    let open = true;
    const end = (result?: { readonly error: unknown }): void => {
      if (!open) return;
      open = false;
      stopTimer();
      release();
      this.#runningChecks--;
      if (result !== undefined) this.#recordResult(server, startedAt, result.error);
      this.#startDueChecks();
    };
    const stopTimer = onFairTimeout(this.#clock, this.#settings.timeoutMs, () => {
      const error = new TimeoutError(description, this.#settings.timeoutMs);
      end({ error });
      controller.abort(error);
    });
    server.cancel = () => {
      end();
      controller.abort(new ClosedError(description));
    };
    new Promise((resolve) => resolve(this.#check(server.node, { signal: markAsBackground(controller.signal) }))).then(
      (checkResult) => end({ error: failureFromResult('check', checkResult) }),
      (error: unknown) => end({ error: error ?? new Error('the check failed without a reason') }),
    );
  }

  #recordResult(server: ServerState, startedAt: number, error: unknown): void {
    const first = server.successes + server.failures === 0;
    server.checks++;
    server.checkedAt = this.#clock.now();
    server.error = error;
    const wasHealthy = server.healthy;
    const success = error === null;
    if (!isResourceExhausted(error)) {
      countResult(server, success, this.#settings);
      if (first && this.#settings.firstDecides) server.healthy = success;
    }
    if (success && server.healthy) this.#scaleUp.proved(server.node, this.#nodes.size);
    const interval = this.#intervalOf(server) * (1 + this.#settings.jitter * (2 * this.#random() - 1));
    this.#schedule(server, Math.max(0, startedAt + interval - this.#clock.now()));
    this.#reportIfDown(server, wasHealthy);
    if (server.healthy !== wasHealthy) this.#listeners.emit(server.node, server.healthy);
    if (success && server.successes === this.#settings.healthyThreshold) this.#recoveryListeners.emit(server.node);
    if (success) this.#passedCheckListeners.emit(server.node);
  }

  /**
   * Reports once per outage, even for a server that was never healthy. A shortage of local resources, such as file
   * descriptors, is reported every time.
   */
  #reportIfDown(server: ServerState, wasHealthy: boolean): void {
    const { node, healthy, failures, error } = server;
    if (isResourceExhausted(error)) return this.#report(error, node);
    if (healthy) return void this.#reportedDown.delete(server);
    if (this.#reportedDown.has(server) || !(wasHealthy || failures >= this.#settings.unhealthyThreshold)) return;
    this.#reportedDown.add(server);
    this.#report(error, node);
  }

  #intervalOf({ healthy, successes, failures }: ServerState): number {
    if (healthy ? failures > 0 : successes > 0) return this.#settings.fastIntervalMs;
    return healthy ? this.#settings.intervalMs : this.#settings.downIntervalMs;
  }
}
