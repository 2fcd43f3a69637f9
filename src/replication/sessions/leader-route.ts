import { isBytes } from '../../base/core/bytes.js';
import type { Clock } from '../../base/core/clock.js';
import { meaningOf } from '../../base/core/error-meaning.js';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../base/core/node-id.js';
import { checkList, checkOptionKeys } from '../../base/core/options.js';
import { systemClock } from '../../base/core/system.js';
import type { Transport } from '../../base/core/transport.js';
import { unlessAborted, withAnySignal } from '../../base/waiting/index.js';
import { checkCallOptions, type CallOptions } from '../../io/requests/call-options.js';
import { ChannelRequests, RequestError, type RequestOptions, type Requests } from '../../io/requests/request.js';
import { ClientCluster, serveOwnCluster } from '../log/cluster-requests.js';
import { NotLeaderError } from '../log/log-errors.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import type { SessionAnswer } from './answer.js';
import type { Proposer } from './attempts.js';
import { isLeaderQuestion, LEADER_NEWS, LeaderNews } from './leader-news.js';
import { LeaderSearch, MEMBERS_TIMEOUT_MS } from './leader-search.js';
import { RouteAddresses } from './route-addresses.js';

/** The maximum number of remembered members, including former members. Far more than any cluster has. */
const MOST_MEMBERS = 256;

/** The maximum number of commands in a batch request. Clients of version 0.1 send fewer. */
const MOST_COMMANDS = 2048;

/**
 * How many times in a row to try the leader that the local member reports. Limited, because a removed member never
 * learns of a new leader.
 */
const MOST_OWN_TURNS = 3;

/** The maximum number of waiting leader polls: a quarter of the default limit on concurrent requests. */
const MOST_QUESTIONS = 1024;

/** Options of a request to the leader. */
export interface AskOptions extends RequestOptions {
  /**
   * Whether the request is safe to handle twice. If so, it is resent to a new leader as soon as one is known, instead
   * of waiting for a silent member.
   *
   * @defaultValue false
   */
  readonly idempotent?: boolean | undefined;
}

/** Options of a {@link LeaderRoute}. */
export interface LeaderRouteOptions {
  /** The transport that connects to the members. */
  readonly transport: Transport;
  /** The `Requests` of the channel on which the members serve clients: see {@link serveClients}. */
  readonly requests: Requests;
  /** The ids of one or more members. The transport must know their addresses. */
  readonly members: Iterable<NodeId>;
  /**
   * Answers requests to the member of this process, without a message.
   *
   * @defaultValue none: this process has no member
   */
  readonly self?: (body: unknown, signal: AbortSignal | undefined, timeoutMs?: number) => Promise<unknown>;
  /**
   * Returns the leader known to the member in this process. The route tries that leader after a failure. Call
   * {@link LeaderRoute.follow} when the leader changes, so that the route need not ask other members.
   *
   * @defaultValue none
   */
  readonly leader?: () => NodeId | null;
  /** A route to the same log on another channel. Both share the members, their addresses and the leader. @internal */
  readonly sibling?: LeaderRoute | undefined;
}

/**
 * Serves the clients of a log: proposes their commands, and tells them the members and the leader. Open the channel as
 * soon as the transport exists, and call this once the node is open. Until then, clients are told to ask another
 * member.
 */
export function serveClients(requests: Requests, log: ReplicatedLog): void {
  const news = new LeaderNews(log, clockOf(requests), MOST_QUESTIONS);
  const { on } = log as { readonly on?: (event: 'leader', listener: () => void) => unknown };
  on?.call(log, 'leader', () => news.leaderChanged());
  serveOwnCluster(requests, log);
  requests.serve((body, context) => {
    if (isBytes(body)) return log.propose(body);
    if (isLeaderQuestion(body)) return news.answer(body, context.signal);
    if (body === 'members') return log.status().addresses;
    return Array.isArray(body) ? proposeEach(log, body) : log.propose(body as Uint8Array);
  });
}

function clockOf(requests: Requests): Clock {
  return requests instanceof ChannelRequests ? requests.clock : systemClock;
}

/**
 * Serves a batch from a version 0.1 client that uses `inBatches`. The answer `send-alone` makes the client resend that
 * command separately.
 */
function proposeEach(log: ReplicatedLog, commands: readonly unknown[]): Promise<unknown[]> {
  if (commands.length > MOST_COMMANDS) throw noBatches();
  const answerTo = async (command: unknown): Promise<unknown> => {
    try {
      return await log.propose(command as Uint8Array);
    } catch (error) {
      if (isQuorateError(error) && error.outcome === 'failed') return 'send-alone';
      throw error;
    }
  };
  return Promise.all(commands.map(answerTo));
}

/** The error for a batch request that a member does not accept. Code `no-batches`, which never reaches a caller. */
export function noBatches(): QuorateError {
  return new QuorateError('no-batches', 'this member takes one command in each request');
}

/** Options of {@link inBatches}. @deprecated these options have no effect */
export interface InBatchesOptions {
  /** Has no effect. */
  readonly clock?: Clock;
}

/** Returns the given route unchanged. @deprecated open the session on the route itself */
export function inBatches<Result>(route: LeaderRoute<Result>, _options: InBatchesOptions = {}): Proposer<Result> {
  return route;
}

/**
 * Sends commands to the leader, and follows leader and membership changes. Open a session on it in a process that is
 * not a member. Each call makes one attempt, plus one more if a member names another leader; retries are left to the
 * session. While an answer is late, the route asks the other members which member leads. So if the leader hangs, the
 * route switches as soon as a new leader is elected. It stays with the first cluster that answers, until all known
 * members belong to another one.
 */
export class LeaderRoute<Result = unknown> implements Proposer<Result> {
  /** @internal */
  readonly cluster: ClientCluster;
  readonly #options: LeaderRouteOptions;
  /** All known members. Former members are kept, because a partitioned member may report only itself. */
  readonly #members: Set<NodeId>;
  /** The routes that share one view of the cluster, including this one. */
  readonly #siblings: Set<LeaderRoute>;
  #leader: NodeId;
  #isLeaderKnown = false;
  /** Whether `#leader` has proved that it leads. A redirect is no proof, since it may name a former leader. */
  #isConfirmed = false;
  /** The first request to `#leader`, which checks that the member responds. Calls wait for it. */
  #meeting: Promise<void> | null = null;
  /** Whether the handshake was answered. */
  #hasMet = false;
  #sentToOthers = 0;
  /** How often the route has tried the local member's leader since a leader was last confirmed. */
  #ownTurns = 0;
  /** For each member, a controller that aborts its idempotent requests when another member turns out to lead. */
  readonly #replaced = new Map<NodeId, AbortController>();
  readonly #addresses: RouteAddresses;
  /** `null` if the local member reports the leader, or with a custom `Requests` implementation. */
  readonly #search: LeaderSearch | null = null;
  #news: AbortController | null = null;

  /** @throws InvalidOptionError */
  constructor(options: LeaderRouteOptions) {
    checkOptionKeys('LeaderRoute', options, 'transport requests members self leader sibling');
    const members = checkList('members', options.members, 'ids').map((id) => checkNodeId('members', id));
    if (members.length === 0) throw new InvalidOptionError('members', 'empty', 'a list with at least one member');
    this.#options = options;
    this.#leader = members[0]!;
    const { transport, requests, sibling } = options;
    this.#siblings = sibling ? sibling.#siblings.add(this) : new Set([this]);
    this.#members = sibling ? sibling.#members : new Set(members);
    this.#addresses = sibling ? sibling.#addresses : new RouteAddresses(transport, clockOf(requests));
    this.cluster = sibling?.cluster ?? new ClientCluster(this.#members, clockOf(requests));
    if (!(requests instanceof ChannelRequests)) return;
    requests.calledCluster = this.cluster;
    requests.onPeerUp.add((id) => this.#members.has(id) && this.#connected(id));
    if (options.leader === undefined) this.#search = this.#openSearch(requests);
  }

  /**
   * A member that reconnects may have restarted and may not be serving yet, so the handshake is repeated before the
   * next call.
   */
  #connected(id: NodeId): void {
    if (id === this.#leader && this.#hasMet) {
      this.#meeting = null;
      this.#hasMet = false;
    }
    this.#tellNews();
  }

  #openSearch(requests: ChannelRequests): LeaderSearch {
    const { transport } = this.#options;
    const featuresOf = (id: NodeId) => transport.status().peers.find((peer) => peer.id === id)?.features;
    return new LeaderSearch(
      {
        members: () => this.members.filter((id) => id !== transport.id),
        asked: () => this.#leader,
        isConfirmed: (id) => id === this.#leader && this.#isConfirmed,
        hasNews: (id) => featuresOf(id)?.includes(LEADER_NEWS) !== false,
        news: this.news,
        learn: (addresses) => this.#learn(addresses),
        // Switch only to a leader that has responded itself, because this process may be able to reach only a follower.
        told: (by, leader) => (by === leader || leader === transport.id ? this.follow(leader) : this.#tellNews()),
        missed: (id) => this.#addresses.missed(id),
        silent: (id, cause) =>
          this.#leave(id, new QuorateError('unavailable', `${id} does not answer`, { cause, outcome: 'unknown' })),
      },
      requests,
    );
  }

  /**
   * Returns a signal that aborts when failed requests may now succeed: a leader was found, or a member has connected.
   */
  readonly news = (): AbortSignal => (this.#news ??= new AbortController()).signal;

  #tellNews(): void {
    const news = this.#news;
    this.#news = null;
    news?.abort();
  }

  /** The member that is asked next. It may be a follower: see {@link LeaderRoute.knownLeader}. */
  get leader(): NodeId {
    return this.#leader;
  }

  /**
   * The member that answered the last proposal, or that a member named as leader; `null` until there is such a member,
   * and after that member fails to answer.
   */
  get knownLeader(): NodeId | null {
    return this.#isLeaderKnown ? this.#leader : null;
  }

  /**
   * How many requests were sent to members in other processes. The member in this process may apply the changes of such
   * a request only after the answer has arrived.
   */
  get sentToOthers(): number {
    return this.#sentToOthers;
  }

  /** All known members, including former members. */
  get members(): NodeId[] {
    return [...this.#members];
  }

  /** Why this process cannot reach members, as far as the transport knows; empty if there is no problem. */
  get problems(): string[] {
    const { peers } = this.#options.transport.status();
    const members = peers.filter(({ id }) => this.#members.has(id));
    return members.flatMap((peer) => {
      return this.#addresses.problemsOf(peer).map(({ message, remedy }) => `${peer.id}: ${message}; ${remedy}`);
    });
  }

  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<Result>> {
    checkCallOptions('propose', options);
    return this.#ask(command, { signal: options?.signal }, true) as Promise<SessionAnswer<Result>>;
  }

  /**
   * Sends a request to the leader. After an error, the next request goes to another member or to the new leader.
   *
   * @param timeoutMs - how long to wait for the answer, in milliseconds; by default, the timeout of the option
   * `requests`
   * @param idempotent - as in {@link AskOptions}
   */
  ask(body: unknown, signal?: AbortSignal, timeoutMs?: number, idempotent = false): Promise<unknown> {
    return this.#ask(body, { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) }, idempotent);
  }

  /**
   * Sends a request to the current target, and changes the target after a failure.
   * @param mayRedirect - whether to resend the request if a `not-leader` error names the leader
   */
  #ask(body: unknown, options: RequestOptions, idempotent = false, follows = true): Promise<unknown> {
    const asked = this.#leader;
    const answer = this.#askMember(asked, body, options, idempotent);
    const search = this.#search;
    const look = search?.began() ?? 0;
    const answered = (value: unknown): unknown => {
      search?.ended(look, 'answered');
      if (asked === this.#leader && isBytes(body)) this.#confirm(); // followers answer other requests, too
      return value;
    };
    return answer.then(answered, async (error: unknown) => {
      const isMissed = isQuorateError(error) && sendsElsewhere(error);
      search?.ended(look, isMissed ? 'missed' : 'other');
      if (!isMissed) throw error;
      if (asked === this.#leader) await unlessAborted(this.#turnFrom(asked, error), options.signal);
      const mayRepeat = error.outcome === 'failed' || (idempotent && !isBytes(body)); // a session must see an unknown outcome
      const isSentOn = error.code === 'not-leader' && mayRepeat && leaderIn(error) === this.#leader;
      if (!isSentOn || !follows) throw error;
      options.signal?.throwIfAborted();
      return this.#ask(body, options, idempotent, false);
    });
  }

  #askMember(id: NodeId, body: unknown, options: RequestOptions, idempotent: boolean): Promise<unknown> {
    const { transport, self } = this.#options;
    if (id === transport.id && self !== undefined) {
      const answer = self(body, options.signal, options.timeoutMs);
      // Stop waiting when the leader changes: a deposed leader learns the outcome of its proposals only from a later
      // entry.
      return isBytes(body) ? unlessAborted(answer, this.#untilReplaced(id)) : answer;
    }
    this.#sentToOthers++;
    if (this.#hasMet) return this.#send(id, body, options, idempotent);
    this.#meeting ??= this.#meet(id);
    return unlessAborted(this.#meeting, options.signal).then(() => {
      if (this.#isLeaderKnown && id !== this.#leader) throw new NotLeaderError(this.#leader);
      return this.#send(id, body, options, idempotent);
    });
  }

  #send(id: NodeId, body: unknown, options: RequestOptions, idempotent: boolean): Promise<unknown> {
    const { requests } = this.#options;
    if (!idempotent) return requests.request(id, body, options);
    const signals = [options.signal, this.#untilReplaced(id)];
    return withAnySignal(signals, (signal) => requests.request(id, body, { ...options, signal }));
  }

  /**
   * Resolves when the member responds, even with an error. If this rejects, the waiting calls have certainly not been
   * sent.
   */
  async #meet(id: NodeId): Promise<void> {
    try {
      await this.#learnFrom(id, this.#untilReplaced(id));
    } catch (error) {
      if (error instanceof NotLeaderError) throw new NotLeaderError(error.leader);
      const isSilent = meaningOf(error).kind === 'no-answer';
      if (isSilent) throw new QuorateError('unreachable', `${id} does not answer`, { cause: error });
      if (!(error instanceof RequestError)) throw error;
    }
    if (id === this.#leader) this.#hasMet = true;
  }

  async #turnFrom(asked: NodeId, error: unknown): Promise<void> {
    const leader = leaderIn(error);
    const isKnown = (): boolean => typeof leader === 'string' && this.#members.has(leader) && leader !== asked;
    const mayLearn = !isKnown() && error instanceof RequestError; // the member responds, so it can list the members
    if (mayLearn) await this.#learnFrom(asked, this.#untilReplaced(asked)).catch(() => {});
    if (asked !== this.#leader) return; // another call has changed the target meanwhile
    this.#addresses.missed(asked);
    this.#turnTo(isKnown() ? (leader as NodeId) : this.#after(asked));
    if (leader === this.#leader && leader !== asked) this.#foundLeader();
  }

  #turnTo(id: NodeId): void {
    this.#leader = id;
    this.#isLeaderKnown = this.#isConfirmed = false;
    this.#meeting = null;
    this.#hasMet = false;
  }

  /**
   * Switches to a leader known from another source, such as the local log. An id that is not a known member is ignored.
   */
  follow(leader: NodeId): void {
    if (!this.#members.has(leader)) return;
    if (leader !== this.#leader) this.#turnTo(leader);
    this.#isConfirmed = false; // notify again, even if the leader is unchanged
    this.#confirm();
  }

  #confirm(): void {
    if (this.#isConfirmed) return;
    this.#isConfirmed = true;
    this.#ownTurns = 0;
    this.#foundLeader();
    this.#tellNews();
    for (const route of this.#siblings) if (route.#leader !== this.#leader) route.follow(this.#leader);
  }

  #untilReplaced(id: NodeId): AbortSignal {
    if (!this.#replaced.has(id)) this.#replaced.set(id, new AbortController());
    return this.#replaced.get(id)!.signal;
  }

  #foundLeader(): void {
    if (this.#isLeaderKnown) return;
    this.#isLeaderKnown = true;
    for (const id of [...this.#replaced.keys()]) {
      if (id !== this.#leader) this.#leave(id, new NotLeaderError(this.#leader, { outcome: 'unknown' }));
    }
  }

  /** Aborts the pending idempotent requests to a member. */
  #leave(id: NodeId, reason: QuorateError): void {
    const replaced = this.#replaced.get(id);
    this.#replaced.delete(id);
    replaced?.abort(reason);
  }

  /**
   * Adds members that this process knows of from elsewhere, such as its own log. The transport must have their
   * addresses. The route keeps at most 256 members, and forgets the oldest entries first.
   *
   * @throws InvalidOptionError
   */
  addMembers(members: Iterable<NodeId>): void {
    const added = new Set(checkList('members', members, 'ids').map((id) => checkNodeId('members', id)));
    for (const id of added) this.#members.add(id);
    for (const id of this.#members) {
      if (this.#members.size > MOST_MEMBERS && !added.has(id) && id !== this.#options.transport.id)
        this.#members.delete(id);
    }
  }

  /**
   * Asks all known members for the current members and their addresses. Call it regularly, such as once a minute: the
   * route otherwise learns of changes only when a request is refused.
   */
  async learnMembers(): Promise<void> {
    await Promise.allSettled(this.members.map((id) => this.#learnFrom(id)));
  }

  async #learnFrom(id: NodeId, signal?: AbortSignal): Promise<void> {
    const { transport, requests } = this.#options;
    if (id === transport.id) return;
    this.#learn(await requests.request(id, 'members', { timeoutMs: MEMBERS_TIMEOUT_MS, signal }));
  }

  #learn(addresses: unknown): void {
    const { transport } = this.#options;
    for (const [member, address] of Object.entries(Object(addresses) as Record<NodeId, unknown>)) {
      if (this.#members.size < MOST_MEMBERS) this.#members.add(member);
      if (typeof address === 'string' && member !== transport.id && this.#members.has(member))
        this.#addresses.learn(member, address);
    }
  }

  /** The member to try next, after the member `id` has failed without naming a leader. */
  #after(id: NodeId): NodeId {
    const own = this.#options.leader?.() ?? null;
    if (own !== null && this.#members.has(own) && this.#ownTurns++ < MOST_OWN_TURNS) return own;
    const { members } = this;
    return members[(members.indexOf(id) + 1) % members.length]!;
  }
}

/**
 * Whether the error shows that the member is not the leader or does not respond, so that another member should be
 * tried.
 */
function sendsElsewhere(error: QuorateError): boolean {
  const { kind } = meaningOf(error);
  return kind === 'not-taken' || kind === 'no-answer' || error.code === 'not-leader' || error.code === 'closed';
}

/** The leader that the error names, if any. */
function leaderIn(error: unknown): unknown {
  if (error instanceof NotLeaderError) return error.leader;
  const { leader } = Object(error instanceof RequestError && error.details) as { readonly leader?: unknown };
  return leader;
}
