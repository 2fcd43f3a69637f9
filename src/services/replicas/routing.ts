/**
 * Chooses the database server for each call of the replica router. A replica may serve a read only if it is fresh
 * enough, and has applied everything that the caller's session has seen.
 */
import type { Balancer, Lease } from '../../balancer/balancer.ts';
import { pickExcept } from '../../balancer/layers/pick-except.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { fullReasonOf } from '../../engines/sql/errors.ts';
import { areForeign, describeMark, endOf, hasReached, includes, mayInclude, type Sample } from './observation.ts';
import { isSlow, type KnownServer } from './primary.ts';
import type { SessionHistory } from './session-entries.ts';
import type { Follower, Topology } from './topology.ts';

/** The requirements that a call places on its server. */
export interface RouteRequest {
  readonly startedAt: number;
  /** The session's history: its replication log positions (`marks`), and the times of its reads and writes. */
  readonly seen: SessionHistory;
  /** How old the data of a replica may be when the call starts; `undefined` if it needs the primary. */
  readonly maxAgeMs: number | undefined;
  /** The fallback read in which this call is nested. */
  readonly outer?: Fallback | undefined;
}

/** A read that went to the primary because no replica could serve it. */
export interface Fallback {
  isRunning: boolean;
  /** How many nested fallback reads are running. */
  nested: number;
}

/** The server of one call. Call `done` once, when the call is over. */
export interface Route extends Lease {
  /** `fallback`: the primary, for a read that a replica could have served. */
  readonly kind: 'primary' | 'replica' | 'fallback';
  /** The latest poll result of the primary that the chosen server had caught up with. */
  readonly sample: Sample;
  readonly fallback?: Fallback;
}

interface RoutingOptions {
  readonly balancer: Balancer;
  readonly maxFallbacks: number;
  readonly maxLagMs: number;
  /**
   * If a replica lags by at most this many milliseconds, a read waits briefly for it instead of going to the primary.
   */
  readonly maxAwaitedLagMs: number;
}

/** Chooses the server of each call from the poll results. It has no clock, and does no I/O. */
export class Routing {
  /**
   * The running fallback reads, counted per server so that reads that hang on a former primary use no slots on the new
   * primary.
   */
  readonly #fallbacks = new Map<string, number>();
  readonly #topology: Topology;
  readonly #options: RoutingOptions;

  constructor(topology: Topology, options: RoutingOptions) {
    this.#topology = topology;
    this.#options = options;
    const { balancer } = options;
    for (const name of topology.servers.keys()) if (!balancer.nodes.includes(name)) balancer.add(name);
  }

  /**
   * Chooses the server for a call: a replica that is fresh enough, or else the primary.
   *
   * @param waitsForReplica - whether a read should wait for a nearly caught-up replica instead of using the primary
   * @returns `undefined` if the call must wait for a poll, or for a slot on the primary
   * @throws QuorateError with code `session-lost`, `wrong-cluster` or `no-primary` for a session that the primary
   *   cannot serve
   */
  choose(request: RouteRequest, waitsForReplica: boolean): Route | undefined {
    const { primary, latest, followers, servers } = this.#topology;
    const { marks, writes } = request.seen;
    if (latest === undefined) return undefined;
    const fitsPrimaryHistory =
      marks.every((mark) => mayInclude(latest, mark)) && writes.every(({ by }) => by === latest.writer);
    const route =
      fitsPrimaryHistory && request.maxAgeMs !== undefined ? this.#toReplica(request, request.maxAgeMs) : undefined;
    if (route !== undefined || primary === undefined) return route;
    // The session may be ahead of the last poll, because another process saw later writes or a failover. So reject the
    // session only after every server has been polled again. If polls of the primary time out, assume that the primary
    // still has the writes that it accepted since its last poll.
    if (!fitsPrimaryHistory || !(isSlow(primary) || marks.every((mark) => includes(latest, mark)))) {
      if (primary.failure === undefined && this.#wereAllPolledSince(request.startedAt))
        throw this.#sessionError(request, primary);
      return undefined;
    }
    if (request.maxAgeMs === undefined || servers.size === 1) return createRoute(primary, 'primary', () => {});
    if (waitsForReplica && followers.some(({ lagMs }) => lagMs <= this.#options.maxAwaitedLagMs)) return undefined;
    return this.#fallBack(primary, request.outer);
  }

  /** The error of a call that has found no server in time. */
  timeoutOf(request: RouteRequest, timeoutMs: number): QuorateError {
    const { primary } = this.#topology;
    const { maxFallbacks } = this.#options;
    if (primary === undefined) return this.noPrimaryError();
    if (request.maxAgeMs === undefined || this.#fallbackCountOf(primary) < maxFallbacks)
      return this.noPrimaryError(
        `the session is ahead of ${primary.name}, and not all servers answered within ${timeoutMs} ms`,
      );
    const problem = `no replica caught up within ${timeoutMs} ms, and the primary is at its limit of ${maxFallbacks} fallback reads`;
    return new QuorateError('replica-behind', `${problem}; look at the replicas in status(), or raise maxFallbacks`);
  }

  /** Builds the `no-primary` error, which includes the error of each failing server. */
  noPrimaryError(why = this.#topology.whyNoPrimary): QuorateError {
    const failing = [...this.#topology.servers.values()].filter(({ failure }) => failure !== undefined);
    const reasons = failing.map(({ name, failure }) => ` (${name}: ${fullReasonOf(failure)})`).join('');
    return new QuorateError('no-primary', `the primary is not known: ${why}${reasons}`, { cause: failing[0]?.failure });
  }

  /**
   * Routes a read to the primary if one of the `maxFallbacks` slots is free. A nested read may borrow its outer read's
   * slot, one at a time; otherwise outer reads that hold all slots would deadlock.
   */
  #fallBack(primary: KnownServer, outer: Fallback | undefined): Route | undefined {
    const mayBorrow = outer?.isRunning === true && outer.nested === 0;
    if (!mayBorrow && this.#fallbackCountOf(primary) >= this.#options.maxFallbacks) return undefined;
    const fallback = { isRunning: true, nested: 0 };
    const adjustCounts = (change: number): void => {
      this.#fallbacks.set(primary.name, this.#fallbackCountOf(primary) + change);
      if (outer !== undefined) outer.nested += change;
    };
    const done = (): void => {
      fallback.isRunning = false;
      adjustCounts(-1);
    };
    adjustCounts(1);
    return { ...createRoute(primary, 'fallback', done), fallback };
  }

  #fallbackCountOf({ name }: KnownServer): number {
    return this.#fallbacks.get(name) ?? 0;
  }

  #toReplica(request: RouteRequest, maxAgeMs: number): Route | undefined {
    const { balancer } = this.#options;
    const eligible = this.#topology.followers.filter((follower) => this.#canServe(follower, request, maxAgeMs));
    if (eligible.length === 0) return undefined;
    const find = (name: string): Follower | undefined => eligible.find(({ server }) => server.name === name);
    const ineligible = balancer.nodes.filter((name) => find(name) === undefined);
    try {
      const { node, done } = pickExcept(balancer, ineligible);
      return { node, kind: 'replica', sample: find(node)!.reachedSample, done };
    } catch (error) {
      if (isQuorateError(error, 'no-node')) return undefined; // all eligible replicas are drained
      throw error;
    }
  }

  /**
   * Whether a replica is fresh enough for a read. `reachedSample` is the newest poll of the primary that it has caught
   * up with, and `by` is the server of an earlier read.
   */
  #canServe({ server, reachedSample, lagMs }: Follower, { seen, startedAt }: RouteRequest, maxAgeMs: number): boolean {
    if (maxAgeMs === Infinity ? lagMs > this.#options.maxLagMs : reachedSample.sentAt < startedAt - maxAgeMs)
      return false;
    if (!hasReached(server.sample, seen.marks)) return false;
    // The replica has caught up with a poll of the primary made after this call began, so the session's timestamps need
    // no check.
    if (reachedSample.sentAt > startedAt) return true;
    // The replica must have caught up with the time of each earlier read and write. A read on this same replica is
    // exempt, since its data only moves forward, unless the replica has failed since and may have restarted.
    const steadyMs = this.#topology.primaryTimeAt(server.steadySince);
    return (
      seen.reads.every(
        ({ by, timeMs }) => timeMs <= reachedSample.serverTimeMs || (by === server.name && timeMs >= steadyMs),
      ) && seen.writes.every(({ timeMs }) => timeMs <= reachedSample.serverTimeMs)
    );
  }

  #wereAllPolledSince(time: number): boolean {
    const servers = [...this.#topology.servers.values()];
    return servers.every(({ sample, failure }) => failure !== undefined || (sample?.sentAt ?? -Infinity) > time);
  }

  #sessionError({ seen }: RouteRequest, { name, sample }: KnownServer): QuorateError {
    const sessionLostError = (problem: string): QuorateError =>
      new QuorateError(
        'session-lost',
        `${problem}; tell the user that recent changes may be gone, and begin a new session`,
      );
    const mark = seen.marks.find((each) => !includes(sample, each));
    if (mark === undefined)
      return sessionLostError("the primary failed before it reported the position of this session's write");
    const seenText = `the session has seen ${describeMark(mark)}`;
    const down = [...this.#topology.servers.values()].filter(({ failure }) => failure !== undefined);
    // A GTID names the server that wrote it. If that server was last seen as a replica and is now unreachable, it may
    // have been promoted, so the session's write is not necessarily lost.
    const originServer = down.find((each) => each.sample?.isWritable === false && each.sample.writer === mark.writer);
    if (originServer !== undefined && sample.timeline === undefined)
      return this.noPrimaryError(
        `${seenText}, so ${originServer.name} may have taken over from ${name}; make ${originServer.name} reachable`,
      );
    if (areForeign(sample, seen.marks)) {
      const remedy = 'begin a new session, and give each cluster its own prefix';
      return new QuorateError(
        'wrong-cluster',
        `${seenText}, but ${name} has no such log: the token is from another cluster; ${remedy}`,
      );
    }
    if (down.length > 0 && Number(mark.writer) > (sample.timeline ?? Infinity))
      return this.noPrimaryError(`${seenText}, which is on a later timeline than ${name}; start the newer primary`);
    const end = endOf(sample, mark);
    return sessionLostError(
      `${seenText}, but the primary ${name} ${end ? `has that log only up to ${end.index}` : 'cannot confirm that position'}`,
    );
  }
}

function createRoute({ name, sample }: KnownServer, kind: Route['kind'], done: Route['done']): Route {
  return { node: name, kind, sample, done };
}
