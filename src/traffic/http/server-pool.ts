/**
 * The server pool behind `balancedFetch` and the proxies. It assembles a balancer from the user's options, and keeps
 * its server list up to date.
 */
import type { Balancer, Lease, PickView } from '../../balancer/balancer.ts';
import { ConsistentHashing } from '../../balancer/consistent-hashing.ts';
import { applyingTo, checkPriorities } from '../../balancer/endpoints/follow-endpoints.ts';
import type { HttpRequest } from '../../balancer/keys/http-request.ts';
import { createDefaultBudget, defaultLimits, type DefaultLimits } from '../../balancer/layers/attempts.ts';
import { ByPriority } from '../../balancer/layers/by-priority.ts';
import { effectiveState } from '../../balancer/layers/effective-state.ts';
import { HealthGate } from '../../balancer/layers/health-gate.ts';
import { walkLayers } from '../../balancer/layers/layer.ts';
import { OutlierEjection } from '../../balancer/layers/outlier-ejection.ts';
import { queueOf, type ServerQueue } from '../../balancer/layers/server-queue.ts';
import { SessionTable } from '../../balancer/layers/sessions/session-table.ts';
import { OUT_OF_SERVICE } from '../../balancer/reasons.ts';
import { replaceNodes } from '../../balancer/replace-nodes.ts';
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { InvalidOptionError, isQuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import { type Warner, Reporter } from '../../core/report.ts';
import { systemRandom, isWorkerd, systemClock } from '../../core/system.ts';
import { onAbort, waitAtMost, Lifetime } from '../../core/waiting/index.ts';
import { RendezvousHash } from '../../hashing/rendezvous.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import { noServersReason, type ApplyList } from '../../host/members/follow-source.ts';
import { isMemberSource } from '../../host/members/member-source.ts';
import { SourceFollower } from '../../host/members/source-follower.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import {
  HealthChecks,
  type HealthCheck,
  type HealthChecksOptions,
  type IsHealthyOptions,
} from '../health/health-checks.ts';
import { isRepeatable, type RetryableRequest } from './attempts.ts';
import { underlyingCause, NoServerError } from './errors.ts';
import { OpenStreams, type CountedLoad } from './open-streams.ts';
import { ResponseTimes } from './response-times.ts';
import {
  parseFixedServers,
  parseOrigin,
  parseServers,
  rotate,
  type FixedServers,
  type HttpServer,
  type ListedServer,
  type ParseName,
  type ServersOptions,
} from './server-options.ts';
import { ServerSet, ServerLease, type PooledServer, type ServerStatus } from './server.ts';
import { sessionLearner, type LearnSession, type StickySettings } from './sticky.ts';
import { WeightedLeastBusy } from './weighted-least-busy.ts';

interface PoolOptions<Context> extends Omit<ServersOptions, 'balancer' | 'checks'> {
  readonly balancer?: Balancer<Context> | Balancer | undefined;
  readonly connectTimeoutMs?: number;
}

/** The default request timeout: 30 s, or the attempt, connect or queue timeout if one of them is longer and finite. */
function defaultTimeoutMs<Context>({
  attemptTimeoutMs = 0,
  connectTimeoutMs = 0,
  balancer,
}: PoolOptions<Context>): number {
  const queueTimeoutMs = (balancer && queueOf(balancer)?.timeoutMs) ?? 0;
  return Math.max(30_000, ...[attemptTimeoutMs, connectTimeoutMs, queueTimeoutMs].filter(Number.isSafeInteger));
}

export const DURATION_RANGE = { min: 0, max: Infinity, integer: false };

type Picker<Context> = Pick<Balancer<Context>, 'pick'>;

/** The settings that a pool gets from its owner rather than from the user's options. */
export interface ServerPoolConfig<Context> {
  /** Gets the pool's warnings. @defaultValue one that follows the option `log` */
  readonly reporter?: Warner;
  /** The name of the pool's owner, for error messages. */
  readonly name: string;
  readonly checks: HealthChecksOptions | IsHealthyOptions | undefined;
  /** @defaultValue `parseOrigin` */
  readonly parseName?: ParseName;
  /** Creates the balancer of one priority level, unless the user passed a balancer. @defaultValue `httpStrategy` */
  readonly strategy?: (clock: Clock) => Balancer<Context>;
  /** The settings of the session table, if there is one. */
  readonly sticky?: StickySettings<Context> | undefined;
}

/**
 * The servers of a balanced `fetch` or a proxy. Wraps the balancer with outlier ejection, health checks and sticky
 * sessions, and handles draining and discovery.
 */
export class ServerPool<Context = HttpRequest> {
  readonly clock: Clock;
  readonly maxAttempts: number;
  readonly timeoutMs: number;
  readonly #attemptTimeoutMs: number;
  readonly budget: RetryBudget;
  /** Which of `maxAttempts` and `budget` the user left at their defaults. */
  readonly defaults: DefaultLimits;
  /** The balancer, wrapped in all its layers. */
  readonly balancer: Balancer<Context>;
  /**
   * The queue in which requests wait for a free server. It exists only if the balancer includes a `ConnectionLimits`
   * layer.
   */
  readonly queue: ServerQueue | undefined;
  /** Binds the session ids in a response to the server that sent it. Set only with `sticky.learn`. */
  readonly learnSession: LearnSession<Context> | undefined;
  /** Starts the health checks that are due. Set on Cloudflare Workers, where no timer runs between requests. */
  readonly #startDueChecks: (() => void) | undefined;
  readonly #parseName: ParseName;
  readonly #random: () => number;
  readonly #ejection: OutlierEjection<Context> | undefined;
  readonly #checks: HealthChecks | undefined;
  readonly #gate: HealthGate<Context> | undefined;
  readonly #servers: ServerSet;
  readonly #source: SourceFollower;
  /** The `HealthGate` layers in the user's balancer. */
  readonly #userGates: readonly HealthGate<Context>[];
  readonly #unwatch: Cancel | undefined;
  readonly #warner: Warner;
  /** The default balancer; undefined if the user passed one. */
  readonly #byPriority: ByPriority<Context> | undefined;
  /** The last list that had servers. */
  #listed: readonly ListedServer[] = [];
  /** The names under which each server is listed. Kept only for the user's gates. */
  #names = new Map<string, string[]>();
  readonly #lifetime: Lifetime;
  /** The default strategy's count of the latest pick, on its way to `wrapLease`. The layers between cannot carry it. */
  #latestLoad: CountedLoad | undefined;
  /**
   * Requests wait for this promise, which resolves when service discovery yields its first server list or times out. It
   * is `undefined` afterwards, and for a fixed list.
   */
  firstList: Promise<void> | undefined;

  /** @throws InvalidOptionError */
  constructor(options: PoolOptions<Context>, config: ServerPoolConfig<Context>) {
    const { name, checks, sticky, parseName = parseOrigin } = config;
    this.#lifetime = new Lifetime(name);
    const { strategy = () => httpStrategy(sticky, this.clock, (load) => (this.#latestLoad = load)) } = config;
    const { servers, ejection = {}, signal, random = systemRandom } = options;
    const clock = (this.clock = options.clock ?? systemClock);
    this.maxAttempts = checkNumber('maxAttempts', options.maxAttempts ?? 3, { min: 1 });
    this.timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? defaultTimeoutMs(options), { min: 1 });
    this.#attemptTimeoutMs = checkNumber('attemptTimeoutMs', options.attemptTimeoutMs ?? Number.MAX_SAFE_INTEGER, {
      min: 1,
    });
    const now = (): number => clock.now();
    const autoDrainMs = checkNumber('autoDrainMs', options.autoDrainMs ?? Infinity, DURATION_RANGE);
    const { budget } = options;
    this.budget = budget ?? createDefaultBudget(clock);
    this.defaults = defaultLimits({ maxAttempts: options.maxAttempts, budget });
    this.#warner = config.reporter ?? new Reporter(options);
    this.#parseName = parseName;
    // The server list is normally rotated at random, so that clients start on different servers. Disable that for a
    // balancer that hashes keys (its `weighting` is `placed`), since its key mapping may depend on the order.
    this.#random = options.balancer?.weighting === 'placed' ? () => 0 : random;
    let balancer = (options.balancer ??
      (this.#byPriority = new ByPriority(() => strategy(clock)))) as Balancer<Context>;
    if (ejection !== false) balancer = this.#ejection = new OutlierEjection(balancer, { now, ...ejection });
    if (checks !== undefined) {
      const { onError, log } = options;
      this.#checks = new HealthChecks({ clock, random, onError, log, ...checks });
      if (isWorkerd) this.#startDueChecks = this.#checks.checkOnDemand();
      balancer = this.#gate = new HealthGate(balancer, { source: this.#checks });
    }
    if (sticky !== undefined) {
      const table = (balancer = new SessionTable(balancer, { ...sticky.table, now }));
      table.movesOnlyIfDown = true;
      this.learnSession = sessionLearner(table, sticky);
    }
    this.balancer = balancer;
    this.queue = queueOf(balancer);
    this.#servers = new ServerSet(balancer, this.#checks, clock, autoDrainMs);
    this.#source = new SourceFollower(name, clock, options);
    this.#userGates = options.balancer === undefined ? [] : gatesIn(options.balancer as Balancer<Context>);
    for (const gate of this.#userGates) gate.aliasesOf = (url) => aliasesOf(url, this.#names.get(url) ?? []);
    const { allowEmpty } = options;
    if (isMemberSource<Iterable<HttpServer>>(servers))
      this.firstList = this.#follow(servers, allowEmpty).then(() => (this.firstList = undefined));
    else this.setServers(servers);
    this.#unwatch = signal && onAbort(signal, () => void this.close());
    if (signal?.aborted) void this.close();
  }

  /**
   * Applies each list from a source until the pool closes. Resolves after the first list or a timeout, and keeps the
   * process alive until then, since nothing else may be open.
   */
  async #follow(source: AsyncIterable<Iterable<HttpServer>>, allowEmpty: boolean | undefined): Promise<void> {
    const firstList = Promise.withResolvers<void>();
    const read = (list: Iterable<HttpServer>, skipped: unknown[] | undefined): Endpoint[] => {
      const parsed = parseServers(list, this.#parseName, skipped && ((error) => skipped.push(error)));
      return parsed.length === 0 ? [] : this.#prepare(parsed).map(([node, weight]) => ({ node, weight }));
    };
    const update = applyingTo(this.#servers);
    const apply: ApplyList = (endpoints, skipped) => {
      firstList.resolve(); // the list is applied before any waiting request resumes
      update(endpoints, skipped);
      this.#onApplied(this.#listed);
    };
    void this.#source.follow(source, { read, allowEmpty, apply }).then(firstList.resolve);
    await waitAtMost({ clock: this.clock, timeoutMs: this.timeoutMs }, firstList.promise);
  }

  /** Resolves when the list is known, and one of its servers is up and has passed a check, if there are checks. */
  ready(options?: ReadyOptions): Promise<void> {
    const missing = (): string | undefined => {
      const checked = this.#checks?.status().flatMap(({ node, checks, error }) => (checks && !error ? [node] : []));
      const usable = this.status().filter(({ state, weight }) => state === 'up' && weight > 0);
      if (usable.some(({ url }) => checked?.includes(url) ?? true)) return undefined;
      return usable.length === 0 ? this.#noServerMessage() : 'no server has passed a health check';
    };
    return this.#source.ready(options, { missing, prepare: () => this.#startDueChecks?.() });
  }

  /** Records the priorities of a new list, and returns its servers in the order in which to add them. */
  #prepare(list: readonly ListedServer[]): [url: string, weight: number][] {
    checkPriorities(this.balancer, list);
    this.#listed = list;
    this.#names = new Map();
    if (this.#userGates.length > 0)
      for (const { node, name } of list) this.#names.set(node, [...(this.#names.get(node) ?? []), name]);
    if (this.#byPriority) this.#byPriority.priorities = new Map(list.map(({ node, priority }) => [node, priority]));
    return rotate(list, this.#random).map(({ node, weight }) => [node, weight]);
  }

  #onApplied(list: readonly ListedServer[]): void {
    this.#servers.reorder(list);
    for (const gate of this.#userGates) for (const url of gate.nodes) gate.renamed(url);
  }

  get isClosed(): boolean {
    return this.#lifetime.isClosed;
  }

  /** The time left for the first attempt. Only waiting in the queue can have reduced it. */
  initialTimeLeft(deadline: number, timeoutMs = this.timeoutMs): number {
    return this.queue === undefined ? timeoutMs : Math.max(0, deadline - this.clock.now());
  }

  /** The timeout for a request's next attempt, given the request's remaining time. */
  attemptMs(request: RetryableRequest, remainingMs = this.timeoutMs): number {
    return isRepeatable(request) ? Math.min(remainingMs, this.#attemptTimeoutMs) : remainingMs;
  }

  /**
   * Picks a server for a request's first attempt.
   *
   * @throws NoServerError, ClosedError, or any other error of the balancer
   */
  pick(request: Context, picker: Picker<Context> = this.balancer, view?: PickView): ServerLease {
    this.#lifetime.requireOpen();
    this.#startDueChecks?.();
    try {
      return this.wrapLease(picker.pick(request, view));
    } catch (error) {
      if (!isQuorateError(error, 'no-node')) throw error;
      throw new NoServerError(this.#noServerMessage(), { cause: error });
    }
  }

  /**
   * Like `pick`, but waits in the queue, at most for the time that the request has left. Only for a pool with a queue.
   */
  acquire(
    request: Context,
    remainingMs: number,
    signal: AbortSignal | undefined,
    picker?: Picker<Context>,
  ): Promise<ServerLease> {
    const queue = this.queue!;
    return queue.acquire((view) => this.pick(request, picker, view), {
      signal,
      timeoutMs: Math.min(remainingMs, queue.timeoutMs),
    });
  }

  /** Wraps a balancer's lease, so that the attempt is counted on its server. */
  wrapLease(lease: Lease): ServerLease {
    const load = this.#latestLoad;
    this.#latestLoad = undefined;
    return new ServerLease(this.#servers.get(lease.node)!, lease, load, this.#ejection?.recordLatest);
  }

  /** Whether a server is listed, and neither down, ejected nor draining. */
  isUp(url: string): boolean {
    const server = this.#servers.get(url);
    return server !== undefined && this.#stateOf(server) === 'up';
  }

  /** Replaces the list of servers. @throws InvalidOptionError, ClosedError */
  setServers(servers: FixedServers): void {
    this.#lifetime.requireOpen();
    const list = parseFixedServers(servers, this.#parseName);
    replaceNodes(this.#servers, this.#prepare(list));
    this.#onApplied(list);
    this.#source.markKnown();
  }

  /** The status of each server, in list order. */
  status(): ServerStatus[] {
    const checkErrors = new Map(this.#checks?.status().map(({ node, error }) => [node, error]));
    return this.#servers.all().map((server) => {
      const { url, inFlight, requests, failures } = server;
      const { weight } = this.#servers.stateOf(url) ?? server;
      const state = this.#stateOf(server);
      return { url, weight, state, inFlight, requests, failures, lastError: checkErrors.get(url) ?? server.lastError };
    });
  }

  #stateOf({ url, isDraining }: PooledServer): ServerStatus['state'] {
    if (isDraining || (effectiveState(this.balancer, url)?.reasons ?? 0) & OUT_OF_SERVICE) return 'draining';
    if ([this.#gate, ...this.#userGates].some((gate) => gate?.isHealthy(url) === false)) return 'down';
    return this.#ejection?.isEjected(url) === true ? 'ejected' : 'up';
  }

  #noServerMessage(): string {
    if (this.#servers.nodes.length === 0)
      return `there are no servers: ${noServersReason(this.#source.error) ?? 'the list of servers is empty, or has not come yet'}`;
    const reasons = this.status().map(({ url, state, weight, lastError }) => {
      const condition = state === 'up' && weight === 0 ? 'is draining or has weight 0' : `is ${state}`;
      return `${url} ${condition}${state === 'draining' || lastError === null ? '' : ` (${reasonOf(underlyingCause(lastError))})`}`;
    });
    return `no server is available: ${reasons.join('; ')}`;
  }

  /** Stops sending requests to a server. Resolves when it has none in flight. @throws InvalidOptionError */
  async drain(url: string, options?: { readonly timeoutMs?: number }): Promise<void> {
    checkOptionKeys('drain', options, 'timeoutMs', this.#warner);
    const timeoutMs = checkNumber('timeoutMs', options?.timeoutMs ?? Infinity, DURATION_RANGE);
    await this.#servers.drain(this.#parseName('server', url), timeoutMs);
  }

  /** Sends requests to a drained server again. @throws InvalidOptionError */
  resume(url: string): void {
    this.#servers.resume(this.#parseName('server', url));
  }

  /**
   * Rejects new requests, and stops health checks and discovery. Resolves when no request is in flight, or after
   * `timeoutMs`. Idempotent.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    this.#unwatch?.();
    this.#source.close();
    this.#gate?.close();
    this.queue?.serveSoon(); // `pick` now rejects the waiting requests
    await this.#checks?.close();
    await waitAtMost({ clock: this.clock, timeoutMs: this.timeoutMs }, this.#servers.whenIdle());
  }
}

/**
 * Creates the default balancer, which picks by weight and load. With sticky sessions it hashes the session key, so that
 * all processes pick the same server for a new session. It uses rendezvous hashing, which accepts any weights, unlike a
 * hash ring.
 */
function httpStrategy<Context>(
  sticky: StickySettings<Context> | undefined,
  clock: Clock,
  onCounted: (load: CountedLoad) => void,
): Balancer<Context> {
  const tracking = { streams: new OpenStreams(clock), onCounted };
  const fallback: Balancer<Context> = new WeightedLeastBusy([], new ResponseTimes(clock), tracking);
  if (sticky === undefined) return fallback;
  return new ConsistentHashing([], { key: sticky.table.key, fallback, hash: (nodes) => new RendezvousHash(nodes) });
}

/** Reads the option `checks` of HTTP servers. @throws InvalidOptionError */
export function pathChecks(
  checks: ServersOptions['checks'],
  check: (path: string) => HealthCheck,
): HealthChecksOptions | IsHealthyOptions | undefined {
  if (checks === undefined) return undefined;
  const normalized = typeof checks === 'string' ? { path: checks } : checks;
  const { path, ...options } = normalized;
  if (path === undefined && options.isHealthy !== undefined) return { ...options, isHealthy: options.isHealthy };
  if (typeof path !== 'string' || !/^\/[\x21-\x7e]*$/.test(path))
    throw new InvalidOptionError('path of checks', path, 'a path that begins with / and has no spaces');
  return { check: check(path), ...options };
}

function gatesIn<Context>(balancer: Balancer<Context>): HealthGate<Context>[] {
  return [...walkLayers(balancer)].filter((layer): layer is HealthGate<Context> => 'aliasesOf' in layer);
}

/** The other names under which a source of health may know a server: as it was listed, and as `host:port`. */
function aliasesOf(url: string, listedNames: readonly string[]): string[] {
  const hostPort = url.replace(/^https?:\/\//, '');
  const defaultPort = /:\d+$/.test(hostPort) ? '' : url.startsWith('https:') ? ':443' : ':80';
  return [hostPort + defaultPort, ...listedNames];
}
