/**
 * Service discovery through DNS: queries A, AAAA or SRV records again as they expire, and yields the server list
 * whenever it changes.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, defaultUpTo } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type LogOptions, type Report, Reporter } from '../../../core/report.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import type { Follower } from '../../../core/waiting/feed.ts';
import { backOffMs, Feed } from '../../../core/waiting/index.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import type { EndpointSource } from '../../../host/members/member-source.ts';
import { viewFor } from '../../../host/members/sources.ts';
import {
  runQueryRound,
  checkHostName,
  mergeEndpoints,
  createResolver,
  type DnsAnswer,
  type DnsOutcome,
  type DnsQuestion,
  type DnsResolver,
  type DnsRoundOptions,
} from './dns-records.ts';

/** Options of {@link dnsEndpoints}. */
export interface DnsEndpointsOptions extends LogOptions {
  /**
   * The full host name in ASCII, such as `api.default.svc.cluster.local`; for SRV with service and protocol, such as
   * `_http._tcp.example.com`. Search domains and `/etc/hosts` are not used.
   */
  readonly name: string;
  /**
   * Which records to query. `both` means A and AAAA; a machine with both addresses then counts as two servers.
   *
   * @defaultValue `A`
   */
  readonly type?: 'A' | 'AAAA' | 'both' | 'SRV';
  /** The port of all servers, from 1 to 65535. Omit it for SRV records, which contain their own ports. */
  readonly port?: number;
  /**
   * The shortest time from an answer to the next query, in milliseconds, even if the answer's time to live is shorter.
   *
   * @defaultValue 30000, as in gRPC: otherwise many clients overload DNS when servers fail. It is `maxIntervalMs` if
   * that is less
   */
  readonly minIntervalMs?: number;
  /**
   * The longest time between two queries, in milliseconds.
   *
   * @defaultValue 300000
   */
  readonly maxIntervalMs?: number;
  /**
   * How long to wait before retrying a failed query, until DNS has answered once. The wait doubles each time, up to
   * `maxIntervalMs`. After the first answer, retries start at `minIntervalMs`. While DNS answers that there are no
   * records, the wait grows only up to `minIntervalMs`.
   *
   * @defaultValue 1000, as in gRPC
   */
  readonly retryMs?: number;
  /** How long a query may take, in milliseconds. The packet is resent after a third of this time. @defaultValue 5000 */
  readonly timeoutMs?: number;
  /** The maximum number of records in an answer. A larger answer counts as a failure. @defaultValue 4096 */
  readonly maxNodes?: number;
  /**
   * Called for failed queries, with a backoff during an outage, and for SRV records that were left out. Errors that
   * this function throws go to `log`.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: (error: DnsError) => void;
  /** Stops all queries when it aborts; a pending `next` rejects with its reason. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
  /** Addresses of DNS servers, such as `10.0.0.2` or `10.0.0.2:5353`. @defaultValue the system's DNS servers */
  readonly servers?: readonly string[];
  /**
   * Your own resolver for the queries. It cannot be combined with `servers`.
   *
   * @defaultValue a `Resolver` from `node:dns/promises`
   */
  readonly resolver?: DnsResolver;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS = `name type port minIntervalMs maxIntervalMs retryMs timeoutMs maxNodes onError log signal servers resolver
  random clock`;

/** A DNS query has failed: no answer in time, no records, or invalid ones. Code `dns-failed`. */
export class DnsError extends QuorateError {
  static override get name(): string {
    return 'DnsError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** @param isPartial - whether other queries or records did yield servers */
  constructor(name: string, causes: readonly unknown[], isPartial = false) {
    const why = causes.map(reasonOf).join('; ');
    const problem = isPartial ? 'some servers may be missing' : 'no servers found';
    super('dns-failed', `${problem} for ${name}: ${why || 'there are no such records'}`, { cause: causes[0] });
  }
}

/**
 * The server lists that {@link dnsEndpoints} gets from DNS. Any number of consumers can share it.
 *
 * You can call `refresh()` whenever requests begin to fail, because it also respects `minIntervalMs`. While the name
 * has no records, it queries every `minIntervalMs`. In an outage, its reports back off up to `maxIntervalMs`.
 */
export class DnsEndpoints implements EndpointSource {
  readonly #name: string;
  readonly #questions: readonly DnsQuestion[];
  readonly #queryOptions: DnsRoundOptions;
  readonly #intervals: QueryIntervals;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #report: Report;
  readonly #feed: Feed<readonly Endpoint[]>;

  #state: 'new' | 'waiting' | 'querying' | 'closed' = 'new';
  /** Cancels the current wait or query. */
  #cancel: Cancel = () => {};
  #wakeAt = Infinity;
  /** The earliest time for the next query, even after `refresh`. */
  #notBefore = -Infinity;
  /** The number of consecutive failures. */
  #failures = 0;
  /** In an outage, a query that is scheduled before this time is not reported. */
  #quietUntil = -Infinity;
  /** The last good answer to each question. */
  readonly #answers = new Map<DnsQuestion, readonly Endpoint[]>();
  #latestEndpoints: readonly Endpoint[] | undefined;

  /** @throws InvalidOptionError */
  constructor(options: DnsEndpointsOptions) {
    const { servers, resolver, timeoutMs = 5000, signal } = options;
    checkOptionKeys('dnsEndpoints', options, OPTION_KEYS);
    this.#clock = options.clock ?? systemClock;
    this.#name = checkHostName('name', options.name);
    this.#questions = buildQuestions(options, this.#name);
    this.#intervals = checkIntervals(options);
    checkNumber('timeoutMs', timeoutMs, { min: 1, max: MAX_TIMER_MS });
    this.#queryOptions = { servers, resolver, timeoutMs, clock: this.#clock };
    checkServers(this.#queryOptions);
    this.#random = options.random ?? systemRandom;
    this.#report = dnsReporter(options);
    const isAborted = signal?.aborted === true; // if so, `next` rejects instead of the constructor throwing
    this.#feed = new Feed({
      newest: () => {
        if (this.#state === 'new') this.#query();
        return this.#latestEndpoints;
      },
      sharesPendingRead: true,
      isKnown: () => this.#latestEndpoints !== undefined,
      stop: () => {
        this.#state = 'closed';
        this.#cancel();
      },
      signal: isAborted ? undefined : signal,
    });
    if (isAborted) this.#feed.fail(signal.reason);
  }

  /**
   * Waits until the list changes, and returns the newest list. The first call sends the first query.
   *
   * @throws the reason of the `signal` option, if it aborts
   */
  next(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    return this.#feed.next();
  }

  /** Ends all queries and timers, like `close`. So does a `break` from the last `for await` loop. */
  return(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    return this.#feed.return();
  }

  /** Returns an iterator for one `for await` loop. Each loop gets every list. */
  [Symbol.asyncIterator](): this;
  /** @internal */
  [Symbol.asyncIterator](follower: Follower | undefined): this;
  [Symbol.asyncIterator](follower?: Follower): this {
    return viewFor(this, this.#feed[Symbol.asyncIterator](follower));
  }

  /** Whether a list has arrived. */
  get isKnown(): boolean {
    return this.#feed.isKnown;
  }

  /** @internal */
  get isAbandoned(): boolean {
    return this.#feed.isAbandoned;
  }

  /**
   * Queries DNS again as soon as `minIntervalMs` have passed since the last answer. Call it when requests to the
   * servers fail, as often as you like.
   */
  refresh(): void {
    if (this.#state === 'new') return this.#query();
    const at = Math.max(this.#notBefore, this.#clock.now());
    if (this.#state === 'waiting' && at < this.#wakeAt) this.#scheduleQuery(at);
  }

  /** Ends all queries and timers. Safe to call twice. */
  close(): Promise<void> {
    this.#feed.end();
    return Promise.resolve();
  }

  /** The same as {@link DnsEndpoints.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #scheduleQuery(at: number): void {
    this.#cancel();
    this.#state = 'waiting';
    this.#wakeAt = at;
    this.#cancel = this.#clock.after(at - this.#clock.now(), () => this.#query());
  }

  #query(): void {
    this.#state = 'querying';
    this.#cancel = runQueryRound(
      this.#questions,
      this.#queryOptions,
      (outcomes) => this.#publish(outcomes),
      (outcomes) => this.#onRoundDone(outcomes),
    );
  }

  /**
   * Publishes the results of a round of queries, and schedules the next round. A round succeeds if any record type has
   * answers; a type whose query failed keeps its last known records.
   */
  #onRoundDone(outcomes: readonly DnsOutcome[]): void {
    const now = this.#clock.now();
    const answers = outcomes.filter(
      (outcome): outcome is DnsAnswer => !('error' in outcome) && outcome.endpoints.length > 0,
    );
    const isQuiet = answers.length === 0 && this.#wakeAt < this.#quietUntil;
    if (answers.length > 0) {
      this.#failures = 0;
      this.#quietUntil = -Infinity;
      this.#notBefore = now + this.#intervals.minIntervalMs;
      const ttlMs = Math.min(...answers.map((answer) => answer.ttlMs));
      this.#scheduleQuery(now + delayAfterAnswer(ttlMs, this.#intervals, this.#random));
      this.#publish(outcomes);
    } else {
      this.#scheduleRetry(
        now,
        outcomes.some((outcome) => 'error' in outcome),
      );
    }
    if (isQuiet) return;
    const errors = outcomes.map((outcome) => ('error' in outcome ? outcome.error : outcome.fault)).filter(Boolean);
    if (errors.length > 0 || answers.length === 0) this.#report(new DnsError(this.#name, errors, answers.length > 0));
  }

  /** Backs off after a round without servers. The backoff grows beyond `minIntervalMs` only if DNS itself has failed. */
  #scheduleRetry(now: number, hasDnsFailed: boolean): void {
    const { minIntervalMs, retryMs } = this.#intervals;
    const firstMs = this.#latestEndpoints === undefined ? retryMs : minIntervalMs;
    const backoffMs = delayAfterFailure(++this.#failures, firstMs, this.#intervals, this.#random);
    if (this.#wakeAt >= this.#quietUntil) this.#quietUntil = now + backoffMs;
    const usualMs = Math.max(firstMs, minIntervalMs);
    this.#notBefore = now + Math.min(backoffMs, usualMs);
    const maxMs = hasDnsFailed ? Infinity : delayAfterAnswer(usualMs, this.#intervals, this.#random);
    this.#scheduleQuery(now + Math.min(backoffMs, maxMs));
  }

  #publish(outcomes: readonly DnsOutcome[]): void {
    outcomes.forEach((outcome, i) => {
      if (!('error' in outcome)) this.#answers.set(this.#questions[i]!, outcome.endpoints);
    });
    this.#latestEndpoints = mergeEndpoints(this.#answers.values());
    this.#feed.changed();
  }
}

/** Guards `onError`, so that an exception in it cannot crash the process. */
function dnsReporter({ onError, ...options }: DnsEndpointsOptions): Report {
  const report = new Reporter(options).failures('a DNS query failed');
  if (!onError) return report;
  return (error) => {
    try {
      onError(error as DnsError);
    } catch (thrown) {
      report(thrown);
    }
  };
}

/**
 * Discovers servers through DNS, as a source for `followEndpoints` from `quorate/balancer`. It queries again
 * when the answer's time to live ends, within the bounds `minIntervalMs` and `maxIntervalMs`.
 *
 * It yields a list whenever the list changes. If a query fails or finds nothing, the last good list stays.
 *
 * Servers are named `address:port`, or `target:port` for SRV, with priorities and weights. SRV records are queried
 * every `minIntervalMs`, since Node.js does not expose their time to live. Do not use it for names that return a random
 * subset of their servers.
 *
 * Its timers do not keep the process alive. O(n log n) per answer.
 *
 * - `type` is `A` (the default), `AAAA`, `both` or `SRV`. With `both`, a machine with two addresses counts as two
 *   servers.
 * - With SRV, TLS checks the certificate against `target`.
 * - Lower SRV priority numbers are preferred. Weight 0 becomes 0.01, or 1 if
 *   all weights are 0. `StaticRoundRobin` accepts only integer weights up to 256.
 * - If only some SRV records are invalid, the rest are used.
 *
 * @throws InvalidOptionError
 */
export function dnsEndpoints(options: DnsEndpointsOptions): DnsEndpoints {
  return new DnsEndpoints(options);
}

const TYPES = { A: ['A'], AAAA: ['AAAA'], both: ['A', 'AAAA'], SRV: ['SRV'] } as const;

function buildQuestions(options: DnsEndpointsOptions, name: string): readonly DnsQuestion[] {
  const { type = 'A', port } = options;
  if (!Object.hasOwn(TYPES, type)) throw new InvalidOptionError('type', type, "'A', 'AAAA', 'both' or 'SRV'");
  if (type !== 'SRV') checkNumber('port', port, { min: 1, max: 65_535 });
  else if (port !== undefined)
    throw new InvalidOptionError('port', port, 'left out for SRV, whose records have the port');
  const maxNodes = checkNumber('maxNodes', options.maxNodes ?? 4096, { min: 1 });
  return TYPES[type].map((recordType) => ({ type: recordType, name, port: port ?? 0, maxNodes }));
}

function checkServers(options: DnsRoundOptions): void {
  const { servers, resolver } = options;
  if (servers === undefined) return;
  if (resolver !== undefined) throw new InvalidOptionError('servers', servers, 'left out when there is a resolver');
  try {
    createResolver(options);
  } catch {
    throw new InvalidOptionError('servers', servers, 'addresses of DNS servers, each with or without a port');
  }
}

type QueryIntervals = Required<Pick<DnsEndpointsOptions, 'minIntervalMs' | 'maxIntervalMs' | 'retryMs'>>;

/** The maximum delay that platform timers support. */
const MAX_TIMER_MS = 0x7fff_ffff;

/** Validates the query intervals and fills in the defaults. @throws InvalidOptionError */
function checkIntervals(options: Partial<QueryIntervals>): QueryIntervals {
  const { minIntervalMs = defaultUpTo(30_000, options.maxIntervalMs), retryMs = 1000 } = options;
  checkNumber('minIntervalMs', minIntervalMs, { min: 1, max: MAX_TIMER_MS });
  const { maxIntervalMs = Math.max(300_000, minIntervalMs) } = options;
  checkNumber('maxIntervalMs', maxIntervalMs, { min: 1, max: MAX_TIMER_MS });
  if (maxIntervalMs < minIntervalMs)
    throw new InvalidOptionError('maxIntervalMs', maxIntervalMs, `at least minIntervalMs, which is ${minIntervalMs}`);
  checkNumber('retryMs', retryMs, { min: 1, max: MAX_TIMER_MS });
  return { minIntervalMs, maxIntervalMs, retryMs: Math.min(retryMs, options.maxIntervalMs ?? Infinity) };
}

/**
 * Returns the delay until the next query: the TTL within the configured limits, plus up to 10% jitter, since cached
 * records expire at the same time for all clients.
 */
function delayAfterAnswer(ttlMs: number, intervals: QueryIntervals, random: () => number): number {
  const ms = Math.min(Math.max(ttlMs, intervals.minIntervalMs), intervals.maxIntervalMs);
  return Math.min(ms * (1 + random() / 10), intervals.maxIntervalMs);
}

/** Exponential backoff with jitter, from `minMs` to `maxIntervalMs`. */
function delayAfterFailure(failures: number, minMs: number, intervals: QueryIntervals, random: () => number): number {
  return Math.max(minMs, backOffMs({ backoffMs: 2 * minMs, maxBackoffMs: intervals.maxIntervalMs }, failures, random));
}
