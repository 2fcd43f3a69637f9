import { isBytes } from '../../base/core/bytes.js';
import type { Clock } from '../../base/core/clock.js';
import { meaningOf } from '../../base/core/error-meaning.js';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../base/core/node-id.js';
import { checkList, checkOptionKeys } from '../../base/core/options.js';
import type { PeerStatus, Transport } from '../../base/core/transport.js';
import { unlessAborted, withAnySignal } from '../../base/waiting/index.js';
import { checkCallOptions, type CallOptions } from '../../io/requests/call-options.js';
import { RequestError, type RequestOptions, type Requests } from '../../io/requests/request.js';
import { NotLeaderError } from '../log/log-errors.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import type { SessionAnswer } from './answer.js';
import type { Proposer } from './attempts.js';

/**
 * How long a member may take to say who the members are, in milliseconds: others can say it, too. This is also how long calls wait for a
 * member that accepts messages and answers none, such as one that is being opened.
 */
const MEMBERS_TIMEOUT_MS = 1000;

/** How many members are remembered, former ones too: far more than a cluster has. */
const MOST_MEMBERS = 256;

/** More commands than a client of version 0.1 sends in one request. */
const MOST_COMMANDS = 2048;

/** Options of a request to the leader. */
export interface AskOptions extends RequestOptions {
  /**
   * Whether the request may be handled twice. Then it stops waiting for a silent member as soon as another call finds a new leader, and
   * goes there.
   *
   * @defaultValue false
   */
  readonly idempotent?: boolean | undefined;
}

/** What a {@link LeaderRoute} needs. */
export interface LeaderRouteOptions {
  /** Reaches the members. */
  readonly transport: Transport;
  /** On a channel of it, on which the members serve clients: see {@link serveClients}. */
  readonly requests: Requests;
  /** At least one member that the transport has the address of. */
  readonly members: Iterable<NodeId>;
  /**
   * Answers requests to the member of this process, without a message.
   *
   * @defaultValue none: this process has no member
   */
  readonly self?: (body: unknown, signal: AbortSignal | undefined, timeoutMs?: number) => Promise<unknown>;
}

/**
 * Serves clients of a log: proposes what they send, and tells them who the members are. Open the channel as soon as there is a
 * transport, and call this once the node is open: until then clients are told to ask another member.
 */
export function serveClients(requests: Requests, log: ReplicatedLog): void {
  requests.serve((body) => {
    if (body === 'members') return log.status().addresses;
    return Array.isArray(body) ? proposeEach(log, body) : log.propose(body as Uint8Array);
  });
}

/** Answers a client of version 0.1 that uses `inBatches`. It sends a command again alone when the answer says so. */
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

/** A member cannot take several commands in one request. Code `no-batches`, which no caller sees. */
export function noBatches(): QuorateError {
  return new QuorateError('no-batches', 'this member takes one command in each request');
}

/** Options of {@link inBatches}. @deprecated they have no effect */
export interface InBatchesOptions {
  /** Has no effect. */
  readonly clock?: Clock;
}

/** Returns the route. @deprecated open the session on the route itself */
export function inBatches<Result>(route: LeaderRoute<Result>, _options: InBatchesOptions = {}): Proposer<Result> {
  return route;
}

/**
 * Takes commands to the member that leads, and follows it and the members as they change: what a session of a process that is no member
 * stands on. It asks once for each call, and once more where a member says that another one leads; the session repeats.
 */
export class LeaderRoute<Result = unknown> implements Proposer<Result> {
  readonly #options: LeaderRouteOptions;
  /** Former members stay: one that is cut off may know nobody but itself. */
  readonly #members: Set<NodeId>;
  #leader: NodeId;
  #isLeaderKnown = false;
  /** The first question to that member. Calls wait for the answer. */
  #meeting: Promise<void> | null = null;
  /** Whether it was answered. */
  #hasMet = false;
  #sentToOthers = 0;
  /** By member: aborts when another one is found to lead. */
  readonly #replaced = new Map<NodeId, AbortController>();
  /** By member that the user gave: that address, and the one that members tell. */
  readonly #addresses = new Map<NodeId, { readonly given: string; learned: string }>();

  /** @throws InvalidOptionError */
  constructor(options: LeaderRouteOptions) {
    checkOptionKeys('LeaderRoute', options, 'transport requests members self');
    const members = checkList('members', options.members, 'ids').map((id) => checkNodeId('members', id));
    if (members.length === 0) throw new InvalidOptionError('members', 'empty', 'a list with at least one member');
    this.#options = options;
    this.#members = new Set(members);
    this.#leader = members[0]!;
    for (const { id, address } of options.transport.status().peers) {
      if (typeof address === 'string' && this.#members.has(id))
        this.#addresses.set(id, { given: address, learned: address });
    }
  }

  /** The member that is asked next. It may be a follower: see {@link LeaderRoute.knownLeader}. */
  get leader(): NodeId {
    return this.#leader;
  }

  /** The member that answered the last proposal, or that a refusal named as leader; `null` before that, and after it fails to answer. */
  get knownLeader(): NodeId | null {
    return this.#isLeaderKnown ? this.#leader : null;
  }

  /**
   * How many requests went to members of other processes. What such a request changes, the member of this process may apply after the
   * answer came.
   */
  get sentToOthers(): number {
    return this.#sentToOthers;
  }

  /** All members that are known, former ones too. */
  get members(): NodeId[] {
    return [...this.#members];
  }

  /** What keeps this process from members, as far as the transport knows; empty when nothing does. */
  get problems(): string[] {
    const { peers } = this.#options.transport.status();
    return peers.flatMap(({ id, problem }) => {
      return problem === undefined || !this.#members.has(id) ? [] : `${id}: ${problem.message}; ${problem.remedy}`;
    });
  }

  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<Result>> {
    checkCallOptions('propose', options);
    return this.#ask(command, { signal: options?.signal }, true) as Promise<SessionAnswer<Result>>;
  }

  /**
   * Sends a request to the leader. After an error the next one goes to another member, or to the one that leads by then.
   *
   * @param timeoutMs - how long to wait for the answer, in milliseconds; default that of the requests
   * @param idempotent - as in {@link AskOptions}
   */
  ask(body: unknown, signal?: AbortSignal, timeoutMs?: number, idempotent = false): Promise<unknown> {
    return this.#ask(body, { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) }, idempotent);
  }

  /** @param follows - whether a refusal that names the leader takes the request there */
  #ask(body: unknown, options: RequestOptions, idempotent = false, follows = true): Promise<unknown> {
    const asked = this.#leader;
    const answered = (answer: unknown): unknown => {
      if (asked === this.#leader && isBytes(body)) this.#foundLeader(); // followers answer other requests, too
      return answer;
    };
    const answer =
      idempotent && asked !== this.#options.transport.id
        ? withAnySignal([options.signal, this.#untilReplaced(asked)], (signal) =>
            this.#askMember(asked, body, { ...options, signal }),
          )
        : this.#askMember(asked, body, options);
    return answer.then(answered, async (error: unknown) => {
      if (!isQuorateError(error) || !sendsElsewhere(error)) throw error;
      if (asked === this.#leader) await unlessAborted(this.#turnFrom(asked, error), options.signal);
      const mayRepeat = error.outcome === 'failed' || (idempotent && !isBytes(body)); // a session must hear of an unknown outcome
      const isSentOn = error.code === 'not-leader' && mayRepeat && leaderIn(error) === this.#leader;
      if (!isSentOn || !follows) throw error;
      options.signal?.throwIfAborted();
      return this.#ask(body, options, idempotent, false);
    });
  }

  #askMember(id: NodeId, body: unknown, options: RequestOptions): Promise<unknown> {
    const { transport, requests, self } = this.#options;
    if (id === transport.id && self !== undefined) return self(body, options.signal, options.timeoutMs);
    this.#sentToOthers++;
    if (this.#hasMet) return requests.request(id, body, options);
    this.#meeting ??= this.#meet(id);
    return unlessAborted(this.#meeting, options.signal).then(() => requests.request(id, body, options));
  }

  /** Resolves when a member answers, if only by a refusal. What waits for it has not been sent. */
  async #meet(id: NodeId): Promise<void> {
    try {
      await this.#learnFrom(id);
    } catch (error) {
      const isSilent = meaningOf(error).kind === 'no-answer';
      if (isSilent) throw new QuorateError('unreachable', `${id} does not answer`, { cause: error });
      if (!(error instanceof RequestError)) throw error;
    }
    if (id === this.#leader) this.#hasMet = true;
  }

  async #turnFrom(asked: NodeId, error: unknown): Promise<void> {
    const leader = leaderIn(error);
    const isKnown = (): boolean => typeof leader === 'string' && this.#members.has(leader) && leader !== asked;
    if (!isKnown() && error instanceof RequestError) await this.#learnFrom(asked).catch(() => {}); // it answers, so it can tell
    if (asked !== this.#leader) return; // others have turned meanwhile
    this.#tryOtherAddress(asked);
    this.#turnTo(isKnown() ? (leader as NodeId) : this.#after(asked));
    if (leader === this.#leader && leader !== asked) this.#foundLeader();
  }

  #turnTo(id: NodeId): void {
    this.#leader = id;
    this.#isLeaderKnown = false;
    this.#meeting = null;
    this.#hasMet = false;
  }

  /** Turns to a leader that this process knows of from elsewhere, such as its own log. A stranger is ignored. */
  follow(leader: NodeId): void {
    if (!this.#members.has(leader)) return;
    if (leader !== this.#leader) this.#turnTo(leader);
    this.#foundLeader();
  }

  #untilReplaced(id: NodeId): AbortSignal {
    if (!this.#replaced.has(id)) this.#replaced.set(id, new AbortController());
    return this.#replaced.get(id)!.signal;
  }

  #foundLeader(): void {
    if (this.#isLeaderKnown) return;
    this.#isLeaderKnown = true;
    for (const [id, replaced] of this.#replaced) {
      if (id === this.#leader) continue;
      this.#replaced.delete(id);
      replaced.abort(new NotLeaderError(this.#leader, { outcome: 'unknown' }));
    }
  }

  /**
   * Adds members that this process knows of from elsewhere, such as its own log. The transport must have their addresses. Beyond 256
   * members it forgets those that it has known longest.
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
   * Learns from all known members who the members are and where they are reached. Call it regularly, once a minute for instance: a leader
   * that refuses nothing tells nothing, and its members may change.
   */
  async learnMembers(): Promise<void> {
    await Promise.allSettled(this.members.map((id) => this.#learnFrom(id)));
  }

  async #learnFrom(id: NodeId): Promise<void> {
    const { transport, requests } = this.#options;
    if (id === transport.id) return;
    const addresses: unknown = await requests.request(id, 'members', { timeoutMs: MEMBERS_TIMEOUT_MS });
    for (const [member, address] of Object.entries(Object(addresses) as Record<NodeId, unknown>)) {
      if (typeof address === 'string' && member !== transport.id) this.#learnAddress(member, address);
      if (this.#members.size < MOST_MEMBERS) this.#members.add(member);
    }
  }

  /** An address that the user gave stays in use while it works: it may be a forwarded port. */
  #learnAddress(id: NodeId, address: string): void {
    const known = this.#addresses.get(id);
    if (known !== undefined) known.learned = address;
    if (known === undefined || this.#peer(id)?.connected !== true) this.#options.transport.setAddress(id, address);
  }

  /** While a member is not reached, the given address and the learned one take turns. */
  #tryOtherAddress(id: NodeId): void {
    const known = this.#addresses.get(id);
    if (known === undefined || known.given === known.learned) return;
    const peer = this.#peer(id);
    if (peer?.connected !== false) return;
    this.#options.transport.setAddress(id, peer.address === known.given ? known.learned : known.given);
  }

  #peer(id: NodeId): PeerStatus | undefined {
    return this.#options.transport.status().peers.find((peer) => peer.id === id);
  }

  #after(id: NodeId): NodeId {
    const { members } = this;
    return members[(members.indexOf(id) + 1) % members.length]!;
  }
}

/** Whether another member is to be asked after an error: this one does not lead, or does not answer. */
function sendsElsewhere(error: QuorateError): boolean {
  const { kind } = meaningOf(error);
  return kind === 'not-taken' || kind === 'no-answer' || error.code === 'not-leader' || error.code === 'closed';
}

/** Where the leader is, if the member that refused has said so. */
function leaderIn(error: unknown): unknown {
  if (error instanceof NotLeaderError) return error.leader;
  const { leader } = Object(error instanceof RequestError && error.details) as { readonly leader?: unknown };
  return leader;
}
