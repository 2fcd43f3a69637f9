/**
 * Passive health checking, as in Envoy: watches the results of real requests, and temporarily ejects servers that fail
 * much more often than the others.
 */
import { checkNumber, checkOptionKeys, defaultUpTo, checkBoolean } from '../../core/options.ts';
import { isError } from '../../core/reason.ts';
import { type LogOptions, type Report, Reporter } from '../../core/report.ts';
import { systemNow } from '../../core/system.ts';
import { readTime } from '../../detector/times.ts';

/** Why a server was ejected. */
export type EjectionReason = 'consecutive-failures' | 'success-rate' | 'failure-percentage';

/**
 * Options of {@link OutlierDetector}. The numbers are those of Envoy and gRPC (proposal A50), except for
 * `maxEjected`. All rules are on by default.
 */
export interface OutlierDetectorOptions extends LogOptions {
  /** How often the servers' failure rates are compared, in milliseconds. @defaultValue 10000 */
  readonly intervalMs?: number;
  /**
   * How long the first ejection of a server lasts, in milliseconds. The second lasts twice as long, the third three
   * times as long, and so on.
   *
   * @defaultValue 30000, or `maxEjectionMs` if that is less. Clients and proxies then eject a server that refuses
   * connections for only 1 to 5 s, since it may be restarting and such attempts cost little
   */
  readonly baseEjectionMs?: number;
  /**
   * The maximum duration of an ejection, in milliseconds. If `baseEjectionMs` is larger, that value is the maximum.
   *
   * @defaultValue 300000
   */
  readonly maxEjectionMs?: number;
  /**
   * Limits the ejected fraction of servers, from 0 to 1. A server can be ejected only while the fraction is below this
   * value: with 15 servers, 0.1 allows two to be ejected. Any value above 0 allows at least one. The last server is
   * never ejected.
   *
   * @defaultValue 0.5: a wider failure usually has a shared cause
   */
  readonly maxEjected?: number;
  /** How many failures in a row eject a server at once; `false` turns this rule off. @defaultValue 5, as in Envoy */
  readonly consecutiveFailures?: number | false;
  /**
   * Ejects servers whose success rate is far below that of the others; `false` turns this rule off.
   *
   * @defaultValue `{}`
   */
  readonly successRate?: SuccessRateOptions | false;
  /** Ejects servers that fail almost all their requests; `false` turns this rule off. @defaultValue `{}` */
  readonly failurePercentage?: FailurePercentageOptions | false;
  /** Called when a server is ejected, with the duration. Errors that this function throws go to `log`. */
  readonly onEjection?: (node: string, reason: EjectionReason, forMs: number) => void;
  /** Called when an ejection is over. Errors that this function throws go to `log`. */
  readonly onReturn?: (node: string) => void;
  /** Returns the time of a monotonic clock, in milliseconds. @defaultValue `performance.now` */
  readonly now?: () => number;
}

/** The default of {@link OutlierDetectorOptions.maxEjected}. */
export const DEFAULT_MAX_EJECTED = 0.5;

/** The first and the longest ejection of a server that is down, unless the user has set `baseEjectionMs`. */
const DOWN_MS = 1000;
const MAX_DOWN_MS = 5000;

/** How the connection of a failed request broke. */
type ConnectionFailure = 'refused' | 'reset';

const OUTLIER_KEYS = `intervalMs baseEjectionMs maxEjectionMs maxEjected consecutiveFailures successRate
  failurePercentage onEjection onReturn now log`;

/** The status of a server, as of the last call. */
export interface OutlierStatus extends OutlierCounts {
  /** The server's name. */
  readonly node: string;
  /** When the server's ejection ends, in milliseconds of `now`; null if it is not ejected. */
  readonly ejectedUntil: number | null;
  /**
   * The length of the server's last ejection, as a multiple of `baseEjectionMs`. It falls by one, down to 0, for each
   * full interval in which the server is not ejected. That fall is undone if the server is
   * ejected again before any request has succeeded.
   */
  readonly multiplier: number;
  /** The number of failures since the server's last success. */
  readonly consecutiveFailures: number;
}

interface ServerStats {
  readonly node: string;
  requests: number;
  failures: number;
  consecutiveFailures: number;
  multiplier: number;
  /** The multiplier of the latest ejection, until a request succeeds; then 0. */
  unrecoveredMultiplier: number;
  /** How often the server was ejected for being down, since its last success. */
  downEjections: number;
  /** The end time of the server's latest ejection. */
  ejectionEnd: number;
}

/**
 * Finds servers whose requests fail more often than others, and ejects them for a time that grows with each ejection,
 * as Envoy and gRPC do (proposal A50). For a balancer, use `OutlierEjection` from `quorate/balancer/layers`.
 *
 * Count a request as failed only if the server is at fault. If most servers fail, `maxEjected` limits how many are ejected.
 *
 * Results of requests that began before an ejection are ignored. Unlike in Envoy, an ejection ends on time, not at the
 * next interval. There is no timer: each call does any pending work.
 *
 * O(1) per request, O(servers) per interval.
 */
export class OutlierDetector {
  readonly #intervalMs: number;
  readonly #baseEjectionMs: number;
  readonly #maxEjectionMs: number;
  /** @internal */
  maxEjected: number;
  readonly #consecutiveFailures: number;
  readonly #rules: (readonly [EjectionReason, OutlierRule])[] = [];
  readonly #options: OutlierDetectorOptions;
  readonly #report: Report;
  readonly #now: () => number;
  readonly #nodes = new Map<string, ServerStats>();
  readonly #ejected = new Set<ServerStats>();
  #intervalEnd: number;
  /** The next end of an interval or of an ejection. */
  #dueAt: number;
  /** Listener calls, deferred until the state is consistent. */
  #pendingEvents: (() => void)[] = [];

  /** @throws InvalidOptionError */
  constructor(options: OutlierDetectorOptions = {}) {
    checkOptionKeys('OutlierDetector', options, OUTLIER_KEYS);
    const { intervalMs = 10_000, maxEjectionMs = 300_000, maxEjected = DEFAULT_MAX_EJECTED } = options;
    const { baseEjectionMs = defaultUpTo(30_000, maxEjectionMs) } = options;
    const { consecutiveFailures = 5, successRate = {}, failurePercentage = {} } = options;
    this.#intervalMs = checkNumber('intervalMs', intervalMs, { min: 1 });
    this.#baseEjectionMs = checkNumber('baseEjectionMs', baseEjectionMs, { min: 1 });
    this.#maxEjectionMs = Math.max(baseEjectionMs, checkNumber('maxEjectionMs', maxEjectionMs, { min: 1 }));
    this.maxEjected = checkNumber('maxEjected', maxEjected, { min: 0, max: 1, integer: false });
    this.#consecutiveFailures =
      consecutiveFailures === false ? Infinity : checkNumber('consecutiveFailures', consecutiveFailures, { min: 1 });
    if (successRate !== false) this.#rules.push(['success-rate', successRateRule(successRate)]);
    if (failurePercentage !== false) this.#rules.push(['failure-percentage', failurePercentageRule(failurePercentage)]);
    this.#options = options;
    this.#report = new Reporter(options).failures('onEjection or onReturn threw');
    const now = options.now ?? systemNow;
    this.#now = () => readTime('the result of now()', now());
    this.#dueAt = this.#intervalEnd = this.#now() + intervalMs;
  }

  /** Compares a server with the others from now on. Adding it again changes nothing. */
  add(node: string): void {
    this.update();
    if (this.#nodes.has(node)) return;
    const counts = { requests: 0, failures: 0, consecutiveFailures: 0 };
    this.#nodes.set(node, {
      node,
      ...counts,
      multiplier: 0,
      unrecoveredMultiplier: 0,
      downEjections: 0,
      ejectionEnd: -Infinity,
    });
  }

  /** Forgets a server and its open requests. Returns whether it was there. */
  remove(node: string): boolean {
    this.update();
    const server = this.#nodes.get(node);
    if (server === undefined) return false;
    server.ejectionEnd = NaN; // so that the results of open requests are ignored
    this.#ejected.delete(server);
    return this.#nodes.delete(node);
  }

  /**
   * Records the start of a request; call `update` before you pick the server. Returns a function to call when the
   * request ends, with whether the server failed; an error counts as true. Unknown servers are ignored. O(1).
   */
  begin(node: string): (failed: boolean) => void {
    const recordResult = this.beginAttempt(node);
    return (failed) => recordResult(failed);
  }

  /** Like `begin`, for a caller that knows how a connection broke. @internal */
  beginAttempt(node: string): (failed: boolean, connection?: ConnectionFailure) => void {
    let server = this.#nodes.get(node);
    const ejectionEnd = server?.ejectionEnd;
    return (failed, connection) => {
      const ended = server;
      server = undefined;
      if (ended === undefined) return;
      const now = this.#update();
      // Ignore a request that began before the server was ejected or removed.
      if (ended.ejectionEnd === ejectionEnd && !this.#ejected.has(ended))
        this.#recordResult(ended, readFailed(failed), connection, now);
    };
  }

  /**
   * Ends a server's ejection early, for example when a health check passes. This does not reset the ejection time,
   * which grows with each ejection. Returns whether the server was ejected. O(ejected servers).
   */
  endEjection(node: string): boolean {
    const now = this.#update();
    const server = this.#nodes.get(node);
    if (server === undefined || !this.#ejected.has(server)) return false;
    server.ejectionEnd = now;
    this.#endExpiredEjections(now);
    this.#emitEvents();
    return true;
  }

  /** Whether a server is ejected, as of the last `update` or the end of the last request. O(1). */
  isEjected(node: string): boolean {
    const server = this.#nodes.get(node);
    return server !== undefined && this.#ejected.has(server);
  }

  /** See {@link OutlierStatus.multiplier}. @internal */
  multiplierOf(node: string): number {
    return this.#nodes.get(node)?.multiplier ?? 0;
  }

  /**
   * Ends expired ejections, and compares the servers if an interval is over. Call it before each request. O(1) when
   * nothing is due.
   */
  update(): void {
    this.#update();
  }

  /** The status of each server, in the order in which they were added. O(servers). */
  status(): OutlierStatus[] {
    return [...this.#nodes.values()].map((server) => {
      const { ejectionEnd, unrecoveredMultiplier: _, downEjections: __, ...status } = server;
      return { ...status, ejectedUntil: this.#ejected.has(server) ? ejectionEnd : null };
    });
  }

  /** Runs any due work, and returns the current time. */
  #update(): number {
    const now = this.#now();
    if (now >= this.#dueAt) this.#catchUp(now);
    return now;
  }

  #recordResult(server: ServerStats, failed: boolean, connection: ConnectionFailure | undefined, now: number): void {
    server.requests++;
    server.consecutiveFailures = failed ? server.consecutiveFailures + 1 : 0;
    if (!failed) {
      server.unrecoveredMultiplier = server.downEjections = 0;
      return;
    }
    server.failures++;
    const isStillDown = connection === 'refused' && server.downEjections > 0;
    if (server.consecutiveFailures < this.#consecutiveFailures && !isStillDown) return;
    // A crash resets the open connections. A server that keeps resetting new connections is broken instead.
    const isDown = connection === 'refused' || (connection === 'reset' && server.downEjections === 0);
    server.consecutiveFailures = 0; // even if `maxEjected` prevents the ejection
    this.#eject(server, 'consecutive-failures', now, isDown && this.#options.baseEjectionMs === undefined);
    this.#emitEvents();
  }

  #catchUp(now: number): void {
    if (now >= this.#intervalEnd) {
      const firstEnd = this.#intervalEnd;
      const lastEnd = firstEnd + Math.floor((now - firstEnd) / this.#intervalMs) * this.#intervalMs;
      this.#intervalEnd = lastEnd + this.#intervalMs;
      this.#endExpiredEjections(firstEnd);
      this.#ejectOutliers(firstEnd);
      // Several intervals may have passed. Those after the first had no requests, so they only decay the multipliers.
      for (const server of this.#nodes.values()) this.#decayMultiplier(server, firstEnd, lastEnd);
    }
    this.#endExpiredEjections(now);
    this.#emitEvents();
  }

  /** Ends the ejections that are over. */
  #endExpiredEjections(now: number): void {
    this.#dueAt = this.#intervalEnd;
    for (const server of this.#ejected) {
      if (server.ejectionEnd <= now) {
        this.#ejected.delete(server);
        this.#pendingEvents.push(() => this.#options.onReturn?.(server.node));
      } else this.#dueAt = Math.min(this.#dueAt, server.ejectionEnd);
    }
  }

  /** An interval is over: ejects the outliers and starts counting again. */
  #ejectOutliers(now: number): void {
    const nodes = [...this.#nodes.values()]; // ejected servers have no requests, so the rules skip them
    const outliers = this.#rules.map(([reason, rule]) => [reason, rule(nodes)] as const);
    for (const [reason, found] of outliers) for (const server of found) this.#eject(server, reason, now);
    for (const server of nodes) server.requests = server.failures = 0;
  }

  /**
   * Lowers the multiplier by one for each interval in which the server was not ejected. `firstEnd` and `lastEnd` are
   * the end times of the first and last elapsed intervals.
   */
  #decayMultiplier(server: ServerStats, firstEnd: number, lastEnd: number): void {
    const intervals = Math.floor(
      (lastEnd - Math.max(firstEnd - this.#intervalMs, server.ejectionEnd)) / this.#intervalMs,
    );
    server.multiplier = Math.max(0, server.multiplier - Math.max(0, intervals));
  }

  #eject(server: ServerStats, reason: EjectionReason, now: number, isDown = false): void {
    const { size } = this.#ejected;
    const isAtLimit = size / this.#nodes.size >= this.maxEjected || size + 1 >= this.#nodes.size;
    if (isAtLimit || this.#ejected.has(server)) return;
    const wantedMs = isDown
      ? Math.min(++server.downEjections * DOWN_MS, MAX_DOWN_MS)
      : this.#raiseMultiplier(server) * this.#baseEjectionMs;
    const forMs = Math.min(wantedMs, this.#maxEjectionMs);
    server.ejectionEnd = now + forMs;
    server.requests = server.failures = server.consecutiveFailures = 0;
    this.#ejected.add(server);
    this.#dueAt = Math.min(this.#dueAt, server.ejectionEnd);
    this.#pendingEvents.push(() => this.#options.onEjection?.(server.node, reason, forMs));
  }

  #raiseMultiplier(server: ServerStats): number {
    // If no request has succeeded since the last ejection, undo the multiplier's decay. The server has not recovered:
    // with slow or rare requests, it just took several intervals to fail again.
    server.multiplier = Math.max(server.multiplier, server.unrecoveredMultiplier);
    if (server.multiplier * this.#baseEjectionMs < this.#maxEjectionMs) server.multiplier++;
    return (server.unrecoveredMultiplier = server.multiplier);
  }

  #emitEvents(): void {
    const events = this.#pendingEvents;
    this.#pendingEvents = [];
    for (const emit of events) {
      try {
        emit();
      } catch (error) {
        this.#report(error); // no request fails because of a listener
      }
    }
  }
}

/** Reads the result of a request. Any other object would count as a failure, whatever it says. @throws InvalidOptionError */
function readFailed(failed: unknown): boolean {
  if (typeof failed === 'boolean') return failed;
  return isError(failed) || checkBoolean('failed', failed);
}

/** The counts of a server's requests in one interval. */
export interface OutlierCounts {
  /** Requests that ended. */
  readonly requests: number;
  /** Requests that failed. */
  readonly failures: number;
}

/**
 * Options of the rule that ejects a server whose success rate is far below the mean. The defaults are those of Envoy
 * and gRPC.
 */
export interface SuccessRateOptions {
  /**
   * A server is ejected if its success rate is more than this many standard deviations below the mean. It must also
   * have more failures than chance explains, given the failure rate of the other servers or 1 %, whichever is higher:
   * 10 of 100, or 31 of 1000.
   *
   * @defaultValue 1.9
   */
  readonly stdevFactor?: number;
  /**
   * The rule applies only if at least this many servers each had `minRequests` requests in the interval.
   *
   * @defaultValue 5: with fewer servers, no success rate can be 2 standard deviations below the mean
   */
  readonly minNodes?: number;
  /** The minimum number of requests per interval for a server to be judged. @defaultValue 100 */
  readonly minRequests?: number;
}

/**
 * Options of the rule that ejects a server if too many of its requests fail. The defaults are those of Envoy and gRPC.
 */
export interface FailurePercentageOptions {
  /** A server is ejected if more than this fraction of its requests fail, from 0 to 1. @defaultValue 0.85 */
  readonly threshold?: number;
  /**
   * The rule applies only if at least this many servers each had `minRequests` requests in the interval.
   *
   * @defaultValue 5
   */
  readonly minNodes?: number;
  /** The minimum number of requests per interval for a server to be judged. @defaultValue 50 */
  readonly minRequests?: number;
}

/** Selects the outliers from the servers' request counts for one interval, preserving their order. O(nodes). */
export type OutlierRule = <Node extends OutlierCounts>(nodes: readonly Node[]) => Node[];

/** A tolerance, so that rounding cannot put equal success rates below their mean. */
const ROUNDING = 1e-12;

/** The failure rate that any healthy server may have. */
const BACKGROUND_FAILURE_RATE = 0.01;
/** The highest probability that a healthy server counts as an outlier in one interval. */
const CHANCE = 1e-6;

/** Finds servers whose success rate is more than `stdevFactor` standard deviations below the mean. */
function successRateRule(options: SuccessRateOptions = {}): OutlierRule {
  const { stdevFactor = 1.9, minNodes = 5, minRequests = 100 } = options;
  checkOptionKeys('successRate', options, 'stdevFactor minNodes minRequests');
  checkNumber('successRate.stdevFactor', stdevFactor, { min: 0, integer: false });
  checkNumber('successRate.minNodes', minNodes, { min: 1 });
  checkNumber('successRate.minRequests', minRequests, { min: 1 });
  return (nodes) => {
    const candidates = nodes.filter(({ requests }) => requests >= minRequests);
    if (candidates.length < minNodes) return [];
    const rates = candidates.map(successRate);
    const mean = average(rates);
    const threshold = mean - stdevFactor * Math.sqrt(average(rates.map((rate) => (rate - mean) ** 2))) - ROUNDING;
    const outliers = candidates.filter((node) => successRate(node) < threshold);
    // In a healthy fleet the deviation is almost 0, so that one stray error would make an outlier.
    const othersRate = 1 - average(rates.filter((rate) => rate >= threshold));
    return outliers.filter((node) => exceedsChance(node, Math.max(othersRate, BACKGROUND_FAILURE_RATE)));
  };
}

/** Whether a server with this true failure rate would almost never fail so often, by the Chernoff bound. */
function exceedsChance({ requests, failures }: OutlierCounts, rate: number): boolean {
  const expected = requests * rate;
  return failures > expected && failures * Math.log(failures / expected) - failures + expected > -Math.log(CHANCE);
}

/** Finds servers whose fraction of failed requests is above `threshold`. */
function failurePercentageRule(options: FailurePercentageOptions = {}): OutlierRule {
  const { threshold = 0.85, minNodes = 5, minRequests = 50 } = options;
  checkOptionKeys('failurePercentage', options, 'threshold minNodes minRequests');
  checkNumber('failurePercentage.threshold', threshold, { min: 0, max: 1, integer: false });
  checkNumber('failurePercentage.minNodes', minNodes, { min: 1 });
  checkNumber('failurePercentage.minRequests', minRequests, { min: 1 });
  return (nodes) => {
    const candidates = nodes.filter(({ requests }) => requests >= minRequests);
    if (candidates.length < minNodes) return [];
    return candidates.filter(({ requests, failures }) => failures / requests > threshold);
  };
}

function successRate({ requests, failures }: OutlierCounts): number {
  return (requests - failures) / requests;
}

function average(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0) / numbers.length;
}
