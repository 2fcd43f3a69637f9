/**
 * Both ends of the connection between a replicated log and its remote clients. `serveClients` answers clients on a
 * member. `LeaderRoute` sends a client's requests to the presumed leader, and fails over when that fails.
 */
import { isBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { isInstance } from '../../core/copies.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import { listMembers } from '../../core/members.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkList, checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { longLivedController, unlessAborted, withAnySignal } from '../../core/waiting/index.ts';
import { dialRecord } from '../driver/member-addresses.ts';
import { ClientCluster, serveOwnCluster } from '../log/cluster-requests.ts';
import { NotLeaderError } from '../log/log-errors.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { throwForRemoteCaller } from '../log/state-machine.ts';
import { checkCallOptions, type CallOptions } from '../requests/call-options.ts';
import type { RequestHooks } from '../requests/late-requests.ts';
import { ChannelRequests, RequestError, type RequestOptions, type Requests } from '../requests/request.ts';
import { markOwnHandler } from '../requests/serve.ts';
import type { SessionAnswer } from './answer.ts';
import { callEndedError, type RetriedCall } from './attempts.ts';
import { isLeaderPoll, LeaderNotifier } from './leader-notifier.ts';
import { LeaderSearch, MEMBERS_TIMEOUT_MS } from './leader-search.ts';
import { MemberRequests } from './member-requests.ts';
import type { Proposer } from './retrying-call.ts';
import { RouteAddresses } from './route-addresses.ts';
import { leaderIn, resultAfter, shouldFailOver } from './route-errors.ts';
import type { LeaderRouteOptions } from './route-options.ts';

/** The maximum number of remembered members, including former members. Far more than any cluster has. */
const MAX_KNOWN_MEMBERS = 256;

/**
 * How many times in a row to try the leader that the local member reports. Limited, because a removed member never
 * learns of a new leader.
 */
const MAX_LOCAL_HINT_TRIES = 3;

/** The maximum number of waiting leader polls: a quarter of the default limit on concurrent requests. */
const MAX_LEADER_POLLS = 1024;

type RequestKind = 'command' | 'query';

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

/**
 * Serves the clients of a log: proposes their commands, and tells them the members and the leader. Open the channel as
 * soon as the transport exists, and call this once the node is open. Until then, clients are told to ask another
 * member. A {@link LeaderRoute} on the same `requests` reaches this member too.
 *
 * If `checkCommand` throws a `QuorateError`, the client gets its code. Any other error arrives as `command-rejected`,
 * without its message, and goes to the `onError` of `requests`.
 */
export function serveClients(requests: Requests, log: ReplicatedLog): void {
  const notifier = new LeaderNotifier(log, clockOf(requests), MAX_LEADER_POLLS);
  const { on } = log as { readonly on?: (event: 'leader', listener: () => void) => unknown };
  on?.call(log, 'leader', () => notifier.leaderChanged());
  serveOwnCluster(requests, log);
  if (isInstance(requests, ChannelRequests)) requests.servesLog = true;
  const handler = markOwnHandler((body, context) => {
    if (isBytes(body)) return Promise.resolve(log.propose(body)).catch(throwForRemoteCaller);
    if (isLeaderPoll(body)) return notifier.answer(body, context.signal);
    if (body === 'members') return log.status().addresses;
    return log.propose(body as Uint8Array);
  });
  requests.serve(handler);
}

function clockOf(requests: Requests): Clock {
  return isInstance(requests, ChannelRequests) ? requests.clock : systemClock;
}

/**
 * Sends commands to the leader, and follows leader and membership changes. Open a session on it, in a client or on a
 * member. Each call makes one attempt, plus one more if a member names another leader; retries are left to the
 * session. While an answer is late, the route asks the other members which member leads. So if the leader hangs, the
 * route switches as soon as a new leader is elected. It stays with the first cluster that answers, until all known
 * members belong to another one.
 */
export class LeaderRoute<Result = unknown> implements Proposer<Result> {
  /** Pins this route to one cluster id. @internal */
  readonly cluster: ClientCluster;
  /** @internal */
  readonly passesLateAnswers = true;
  /** `null` with a custom `Requests` implementation. */
  readonly #memberRequests: MemberRequests | null = null;
  readonly #options: LeaderRouteOptions;
  /**
   * The ids of all members that this route has learned of. An id is not dropped when a member list omits it, because a
   * partitioned member may list only itself.
   */
  readonly #members: Set<NodeId>;
  /** The routes that share one view of the cluster, including this one. */
  readonly #siblings: Set<LeaderRoute>;
  #leader: NodeId;
  #isLeaderKnown = false;
  /** Whether `#leader` has proved that it leads. A redirect is no proof, since it may name a former leader. */
  #isConfirmed = false;
  /** The first request to `#leader`, which checks that the member responds. Calls wait for it. */
  #handshake: Promise<void> | null = null;
  /** Whether the handshake was answered. */
  #isHandshakeDone = false;
  #sentToOthers = 0;
  /** How often the route has tried the local member's leader since a leader was last confirmed. */
  #localHintTries = 0;
  /** For each member, the controllers that abort its idempotent requests when another member turns out to lead. */
  readonly #requestControllers = new Map<NodeId, Record<RequestKind, AbortController>>();
  readonly #addresses: RouteAddresses;
  /**
   * Polls the members for a new leader. `null` if a member in this process reports the leader instead, or with a custom
   * `Requests` implementation.
   */
  readonly #search: LeaderSearch | null = null;
  #retryController: AbortController | null = null;

  /** @throws InvalidOptionError */
  constructor(options: LeaderRouteOptions) {
    checkOptionKeys('LeaderRoute', options, 'transport requests members self leader sibling');
    const listed = listMembers('members', options.members);
    const members = listed.map(({ id }) => checkNodeId('members', id));
    if (members.length === 0) throw new InvalidOptionError('members', 'empty', 'a list with at least one member');
    this.#options = options;
    this.#leader = members[0]!;
    const { transport, requests, sibling } = options;
    if (sibling === undefined) dialRecord(transport, listed);
    this.#siblings = sibling ? sibling.#siblings.add(this) : new Set([this]);
    this.#members = sibling ? sibling.#members : new Set(members);
    this.#addresses = sibling ? sibling.#addresses : new RouteAddresses(transport, clockOf(requests));
    this.cluster = sibling?.cluster ?? new ClientCluster(this.#members, clockOf(requests));
    if (!isInstance(requests, ChannelRequests)) return;
    this.#memberRequests = new MemberRequests(requests, transport.id);
    requests.calledCluster = this.cluster;
    requests.onPeerUp.add((id) => this.#members.has(id) && this.#onConnected(id));
    if (options.leader === undefined) this.#search = this.#openSearch(requests);
  }

  /**
   * A member that reconnects may have restarted and may not be serving yet, so the handshake is repeated before the
   * next call.
   */
  #onConnected(id: NodeId): void {
    if (id === this.#leader && this.#isHandshakeDone) {
      this.#handshake = null;
      this.#isHandshakeDone = false;
    }
    this.#signalRetry();
  }

  #openSearch(requests: ChannelRequests): LeaderSearch {
    const { transport } = this.#options;
    return new LeaderSearch(
      {
        members: () => this.members.filter((id) => id !== transport.id),
        target: () => this.#leader,
        isConfirmed: (id) => id === this.#leader && this.#isConfirmed,
        retrySignal: this.news,
        learn: (addresses) => this.#recordMembers(addresses),
        // Switch only if the leader itself answered the poll, or is in this process. A leader that a follower names may
        // be unreachable from here.
        onLeader: (reporter, leader) =>
          reporter === leader || leader === transport.id ? this.follow(leader) : this.#signalRetry(),
        onFailure: (id) => this.#addresses.markUnreachable(id),
        onSilence: (id, cause) =>
          this.#abortRequests(
            id,
            new QuorateError('unavailable', `${id} does not answer`, { cause, outcome: 'unknown' }),
          ),
      },
      requests,
      this.#memberRequests!,
    );
  }

  /**
   * Returns the retry signal. It aborts when failed requests may now succeed: a leader was found, or a member has
   * connected.
   */
  readonly news = (): AbortSignal => (this.#retryController ??= new AbortController()).signal;

  #signalRetry(): void {
    const controller = this.#retryController;
    this.#retryController = null;
    controller?.abort();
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

  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<Result>>;
  propose(command: Uint8Array, options?: CallOptions, call?: RetriedCall): Promise<SessionAnswer<Result>> {
    checkCallOptions('propose', options);
    return this.#ask(command, { signal: options?.signal }, true, call) as Promise<SessionAnswer<Result>>;
  }

  /**
   * Sends a request to the leader. After an error, the next request goes to another member or to the new leader.
   *
   * @param timeoutMs - how long to wait for the answer, in milliseconds; by default, the timeout of the option
   * `requests`
   * @param idempotent - as in {@link AskOptions}
   */
  ask(body: unknown, signal?: AbortSignal, timeoutMs?: number, idempotent?: boolean): Promise<unknown>;
  /** Sends one attempt of a retried call. @internal */
  ask(body: unknown, signal?: AbortSignal, ms?: number, idempotent?: boolean, call?: RetriedCall): Promise<unknown>;
  ask(
    body: unknown,
    signal?: AbortSignal,
    timeoutMs?: number,
    idempotent = false,
    call?: RetriedCall,
  ): Promise<unknown> {
    const options = { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) };
    return this.#ask(body, options, idempotent, call);
  }

  /**
   * Sends a request to the current target, and changes the target after a failure.
   * @param mayRedirect - whether to resend the request if a `not-leader` error names the leader
   */
  #ask(
    body: unknown,
    options: RequestOptions,
    idempotent: boolean,
    call?: RetriedCall,
    mayRedirect = true,
  ): Promise<unknown> {
    if (call?.isEnded === true) return Promise.reject(callEndedError());
    const target = this.#leader;
    const answer = this.#askMember(target, body, options, idempotent, call);
    const search = this.#search;
    const tick = search?.requestStarted() ?? 0;
    const onAnswer = (value: unknown): unknown => {
      search?.requestEnded(tick, 'answered');
      // Only a successful proposal proves leadership: followers answer other requests too.
      if (target === this.#leader && isBytes(body)) this.#confirm();
      return value;
    };
    return answer.then(onAnswer, async (error: unknown) => {
      const needsFailover = isQuorateError(error) && shouldFailOver(error);
      search?.requestEnded(tick, needsFailover ? 'missed' : 'other');
      if (!needsFailover) throw error;
      if (target === this.#leader) await unlessAborted(this.#failOver(target, error), options.signal);
      // Do not resend a command whose outcome is unknown: its session must get the error, to know that the command may
      // have been applied.
      const mayRepeat = error.outcome === 'failed' || (idempotent && !isBytes(body));
      const isRedirect = error.code === 'not-leader' && mayRepeat && leaderIn(error) === this.#leader;
      if (!isRedirect || !mayRedirect) throw error;
      options.signal?.throwIfAborted();
      return resultAfter(error, this.#ask(body, options, idempotent, call, false), options.signal);
    });
  }

  #askMember(
    id: NodeId,
    body: unknown,
    options: RequestOptions,
    idempotent: boolean,
    call?: RetriedCall,
  ): Promise<unknown> {
    const { transport, self } = this.#options;
    if (id === transport.id && self !== undefined) {
      const answer = self(body, options.signal, options.timeoutMs);
      // Stop waiting when the leader changes: a deposed leader learns the outcome of its proposals only from a later
      // entry.
      return isBytes(body) ? unlessAborted(answer, this.#signalFor(id, 'command')) : answer;
    }
    if (id !== transport.id) this.#sentToOthers++;
    if (this.#isHandshakeDone) return this.#send(id, body, options, idempotent, call);
    return unlessAborted(this.#handshake ?? this.#startHandshake(id), options.signal).then(() => {
      if (this.#isLeaderKnown && id !== this.#leader) throw new NotLeaderError(this.#leader);
      return this.#send(id, body, options, idempotent, call);
    });
  }

  #send(id: NodeId, body: unknown, options: RequestOptions, idempotent: boolean, call?: RetriedCall): Promise<unknown> {
    const { requests } = this.#options;
    const send = (settings: RequestOptions): Promise<unknown> =>
      this.#memberRequests?.send(id, body, settings, call) ?? requests.request(id, body, settings);
    if (!idempotent) return send(options);
    const signals = [options.signal, this.#signalFor(id, isBytes(body) ? 'command' : 'query')];
    return withAnySignal(signals, (signal) => send({ ...options, signal }));
  }

  /** Only the calls that wait for a handshake get its failure. The next call starts a new one. */
  #startHandshake(id: NodeId): Promise<void> {
    const handshake = this.#runHandshake(id).catch((error: unknown) => {
      if (this.#handshake === handshake) this.#handshake = null;
      throw error;
    });
    return (this.#handshake = handshake);
  }

  /**
   * Resolves when the member responds, even with an error. If this rejects, the waiting calls have certainly not been
   * sent.
   */
  async #runHandshake(id: NodeId): Promise<void> {
    try {
      await this.#fetchMembersFrom(id, this.#signalFor(id));
    } catch (error) {
      if (error instanceof NotLeaderError) throw new NotLeaderError(error.leader);
      const isSilent = meaningOf(error).kind === 'no-answer';
      if (isSilent) throw new QuorateError('unreachable', `${id} does not answer`, { cause: error });
      if (!(error instanceof RequestError)) throw error;
    }
    if (id === this.#leader) this.#isHandshakeDone = true;
  }

  /** After a failed request, switches to the leader that the error names, or else to the next member. */
  async #failOver(target: NodeId, error: unknown): Promise<void> {
    const leader = leaderIn(error);
    const isKnown = (): boolean => typeof leader === 'string' && this.#members.has(leader) && leader !== target;
    const canFetch = !isKnown() && error instanceof RequestError; // the member responds, so it can list the members
    if (canFetch) await this.#fetchMembersFrom(target, this.#signalFor(target)).catch(() => {});
    if (target !== this.#leader) return; // another call has changed the target meanwhile
    this.#addresses.markUnreachable(target);
    this.#switchTo(isKnown() ? (leader as NodeId) : this.#nextMember(target));
    if (leader === this.#leader && leader !== target) this.#markLeaderKnown();
  }

  #switchTo(id: NodeId): void {
    this.#leader = id;
    this.#isLeaderKnown = this.#isConfirmed = false;
    this.#handshake = null;
    this.#isHandshakeDone = false;
  }

  /**
   * Switches to a leader known from another source, such as the local log. An id that is not a known member is ignored.
   */
  follow(leader: NodeId): void {
    if (!this.#members.has(leader)) return;
    if (leader !== this.#leader) this.#switchTo(leader);
    this.#isConfirmed = false; // Makes `#confirm` wake the waiting retries, even if the leader is unchanged.
    this.#confirm();
  }

  /** Records that `#leader` has proved that it leads, wakes the waiting retries, and updates the sibling routes. */
  #confirm(): void {
    if (this.#isConfirmed) return;
    this.#isConfirmed = true;
    this.#localHintTries = 0;
    this.#markLeaderKnown();
    this.#signalRetry();
    for (const route of this.#siblings) if (route.#leader !== this.#leader) route.follow(this.#leader);
  }

  #signalFor(id: NodeId, kind: RequestKind = 'query'): AbortSignal {
    if (!this.#requestControllers.has(id))
      this.#requestControllers.set(id, { command: longLivedController(), query: longLivedController() });
    return this.#requestControllers.get(id)![kind].signal;
  }

  #markLeaderKnown(): void {
    if (this.#isLeaderKnown) return;
    this.#isLeaderKnown = true;
    for (const id of [...this.#requestControllers.keys()]) {
      if (id !== this.#leader) this.#abortRequests(id, new NotLeaderError(this.#leader, { outcome: 'unknown' }));
    }
  }

  /** Aborts the pending idempotent requests to a member. */
  #abortRequests(id: NodeId, reason: QuorateError): void {
    const controllers = this.#requestControllers.get(id);
    this.#requestControllers.delete(id);
    controllers?.query.abort(reason);
    const abort = (): void => controllers?.command.abort(reason);
    // Aborting a command makes its outcome unknown, so give a member that answered recently some time to reject it.
    if (this.#search === null) abort();
    else this.#search.afterGrace(abort);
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
      if (this.#members.size > MAX_KNOWN_MEMBERS && !added.has(id) && id !== this.#options.transport.id)
        this.#members.delete(id);
    }
  }

  /**
   * Asks all known members for the current members and their addresses. Call it regularly, such as once a minute: the
   * route otherwise learns of changes only when a request is refused.
   */
  async learnMembers(): Promise<void> {
    await Promise.allSettled(this.members.map((id) => this.#fetchMembersFrom(id)));
  }

  async #fetchMembersFrom(id: NodeId, signal?: AbortSignal): Promise<void> {
    const { transport, requests, self } = this.#options;
    if (id === transport.id && (self !== undefined || this.#memberRequests?.reachesOwnMember !== true)) return;
    const ask = (timeoutMs: number, hooks?: RequestHooks): Promise<unknown> =>
      (this.#memberRequests ?? requests).request(id, 'members', { timeoutMs, signal }, hooks);
    this.#recordMembers(await (this.#memberRequests?.ping(id, MEMBERS_TIMEOUT_MS, ask) ?? ask(MEMBERS_TIMEOUT_MS)));
  }

  #recordMembers(addresses: unknown): void {
    const { transport } = this.#options;
    for (const [member, address] of Object.entries(Object(addresses) as Record<NodeId, unknown>)) {
      if (this.#members.size < MAX_KNOWN_MEMBERS) this.#members.add(member);
      if (typeof address === 'string' && member !== transport.id && this.#members.has(member))
        this.#addresses.learn(member, address);
    }
  }

  /** The member to try next, after the member `id` has failed without naming a leader. */
  #nextMember(id: NodeId): NodeId {
    const localHint = this.#options.leader?.() ?? null;
    if (localHint !== null && this.#members.has(localHint) && this.#localHintTries++ < MAX_LOCAL_HINT_TRIES)
      return localHint;
    const { members } = this;
    return members[(members.indexOf(id) + 1) % members.length]!;
  }
}
