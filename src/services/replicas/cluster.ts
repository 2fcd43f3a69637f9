import { isQuorateError, OverloadedError } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';
import { PendingCalls, holdProcessUntil, Lifetime } from '../../core/waiting/index.ts';
import type { Sample } from './observation.ts';
import type { RouterSettings } from './options.ts';
import { Poller } from './poller.ts';
import { isSlow } from './primary.ts';
import { mysqlProbe } from './probes/mysql.ts';
import { postgresProbe, type Timelines } from './probes/postgres.ts';
import { Routing, type RouteRequest, type Route } from './routing.ts';
import { RunningCalls } from './running-calls.ts';
import { EMPTY_HISTORY } from './session-entries.ts';
import { Topology, type ServerProblem } from './topology.ts';

/** The longest that polls may fail before the calls on their server end, however long `timeoutMs` is. */
const MAX_FAILING_MS = 30_000;

const FILTER_ADVICE = 'so reads there can miss writes; remove the filter, or read only tables that it replicates';

/**
 * The replica router's view of a database cluster. It polls the servers' replication positions, and queues calls until
 * a suitable server is available.
 */
export class Cluster {
  readonly topology: Topology;
  readonly routing: Routing;
  readonly waiting = new PendingCalls();
  readonly running = new Map<string, RunningCalls>();
  readonly #settings: RouterSettings;
  readonly #pollers = new Map<string, Poller>();
  readonly #report: Report<[server: string]>;
  /**
   * The problem that was last reported for each server that still has one; `undefined` until started. `disputed` means
   * that the server accepts writes, but no primary could be determined.
   */
  #reportedProblems: Map<string, ServerProblem['kind'] | 'disputed'> | undefined;
  readonly #lifetime = new Lifetime('the replica router');

  constructor(settings: RouterSettings) {
    const { servers, monitors, replicaOnly, clock, pollMs, waitMs, pollTimeoutMs, reporter } = settings;
    const failingMs = Math.max(pollTimeoutMs, Math.min(settings.timeoutMs, MAX_FAILING_MS));
    this.#settings = settings;
    this.#report = reporter.failures('a database server has a problem', (server) => ({ server }));
    this.topology = new Topology([...servers.keys()], replicaOnly);
    this.routing = new Routing(this.topology, { ...settings, maxAwaitedLagMs: 2 * pollMs + waitMs });
    const timelines: Timelines = new Map();
    for (const [name, database] of servers) {
      const onFilter = (rules: string): void =>
        reporter.warn('unsafe-setting', `${name} has a replication filter (${rules}), ${FILTER_ADVICE}`);
      const running = new RunningCalls({ database, hasMonitor: monitors.has(name), clock, failingMs, pollTimeoutMs });
      this.running.set(name, running);
      const poller = new Poller({
        ...{ name, clock, pollMs, timeoutMs: pollTimeoutMs },
        database: monitors.get(name) ?? database,
        probe: database.dialect === 'postgres' ? postgresProbe(timelines) : mysqlProbe(onFilter),
        hasWaiters: () => this.waiting.size > 0,
        onSample: (sample) => {
          running.stopWatching();
          this.topology.observe(name, sample);
          this.#onTopologyChange();
        },
        onFailure: (error) => {
          running.recordPollFailure(error);
          this.fail(name, error);
        },
      });
      this.#pollers.set(name, poller);
    }
  }

  /** Resolves once the primary is known. Rejects if there is none, or if a server does not match the options. */
  async start(): Promise<void> {
    const { clock, timeoutMs } = this.#settings;
    const pollers = [...this.#pollers.values()];
    await holdProcessUntil(clock, Promise.all(pollers.map((poller) => poller.poll())));
    // Poll the primary once more, so that its sample is the newest. A replica whose position is ahead of that sample
    // must have a different history.
    if (this.topology.primary !== undefined) await this.sample(this.topology.primary.name);
    for (const poller of pollers) void poller.run(this.#lifetime.signal);
    const servers = [...this.topology.servers.values()];
    if (servers.some(isSlow))
      await this.route({ startedAt: clock.now(), seen: EMPTY_HISTORY, maxAgeMs: undefined }, timeoutMs);
    for (const server of servers) {
      const problem = this.topology.problemOf(server);
      if (problem?.isMisconfigured === true || isQuorateError(server.failure, 'wrong-server')) throw problem!.error;
    }
    if (this.topology.primary === undefined) throw this.routing.noPrimaryError();
    this.#reportedProblems = new Map();
    this.#onTopologyChange();
  }

  /** Chooses the server for a call; synchronously if a server is available. */
  route(request: RouteRequest, timeoutMs: number, signal?: AbortSignal): Route | Promise<Route> {
    signal?.throwIfAborted();
    const { waitMs, maxWaiting } = this.#settings;
    const isFull = this.waiting.size >= maxWaiting;
    const replicaWaitMs = isFull ? 0 : Math.min(waitMs, timeoutMs);
    const route = this.#choose(request, replicaWaitMs > 0);
    if (route !== undefined) return route;
    if (isFull) throw new OverloadedError('the queue of calls waiting for a database server', maxWaiting);
    return this.#wait(request, replicaWaitMs, timeoutMs, signal);
  }

  /** Releases a route when its call has ended. */
  release(route: Route, failed: boolean): void {
    route.done({ failed });
    if (route.kind === 'fallback') this.waiting.check();
  }

  /** Polls a server, and returns a sample taken after this call began; `undefined` if it does not answer. */
  async sample(name: string): Promise<Sample | undefined> {
    const { clock } = this.#settings;
    const now = clock.now();
    const server = this.topology.servers.get(name)!;
    const before = server.sample;
    await holdProcessUntil(clock, this.#pollers.get(name)!.poll());
    return server.sample !== before && server.sample!.sentAt >= now ? server.sample : undefined;
  }

  /** Marks a server as unavailable until it answers a poll. */
  fail(name: string, error: unknown): void {
    if (!this.#lifetime.isClosed) this.running.get(name)!.recordFailure(error);
    this.topology.fail(name, error);
    this.#onTopologyChange();
  }

  close(): void {
    void this.#lifetime.close();
    this.#reportedProblems = undefined;
    for (const running of this.running.values()) running.stopWatching();
    this.waiting.check();
  }

  #choose(request: RouteRequest, waitsForReplica: boolean): Route | undefined {
    this.#lifetime.requireOpen();
    return this.routing.choose(request, waitsForReplica);
  }

  async #wait(
    request: RouteRequest,
    replicaWaitMs: number,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Route> {
    const { clock } = this.#settings;
    const wait = (ms: number, waitsForReplica: boolean): Promise<Route | undefined> =>
      this.waiting.until({ clock, signal, timeoutMs: ms }, () => this.#choose(request, waitsForReplica));
    if (this.waiting.size === 0) for (const poller of this.#pollers.values()) poller.pollSoon();
    let route = replicaWaitMs > 0 ? ((await wait(replicaWaitMs, true)) ?? this.#choose(request, false)) : undefined;
    if (timeoutMs > replicaWaitMs) route ??= await wait(timeoutMs - replicaWaitMs, false);
    if (route === undefined) throw this.routing.timeoutOf(request, timeoutMs);
    return route;
  }

  #onTopologyChange(): void {
    this.waiting.check();
    const reported = this.#reportedProblems;
    if (reported === undefined) return;
    for (const server of this.topology.servers.values()) {
      const isReplaced = server.sample?.isWritable === true && (this.topology.primary ?? server) !== server;
      if (isReplaced && server.failure !== undefined) this.running.get(server.name)!.endAll(server.failure);
      const isDisputed = this.topology.primary === undefined && server.sample?.isWritable === true;
      const problem = this.topology.problemOf(server);
      const kind = problem?.kind ?? (isDisputed ? 'disputed' : undefined);
      if (kind === undefined) reported.delete(server.name);
      else if (reported.get(server.name) !== kind) {
        reported.set(server.name, kind);
        this.#report(problem?.error ?? this.routing.noPrimaryError(), server.name);
      }
    }
  }
}
