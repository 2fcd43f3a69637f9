/**
 * Speeds up a client's failover. When requests to the leader are late or fail, the client long-polls the other members,
 * and so learns of a new leader as soon as it is elected.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { isTemporary, meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { exponentialMs, sleepInBackground, backOffUntilWoken, Lifetime } from '../../core/waiting/index.ts';
import type { RequestHooks } from '../requests/late-requests.ts';
import type { ChannelRequests } from '../requests/request.ts';
import { LEADER_POLL_MS, type LeaderPollReply, type LeaderPoll } from './leader-notifier.ts';
import type { MemberRequests } from './member-requests.ts';

/** The parts of the route that a {@link LeaderSearch} reads and notifies. */
export interface SearchingRoute {
  readonly members: () => readonly NodeId[];
  /** The member to which the route currently sends requests. */
  readonly target: () => NodeId;
  /** Whether this member has proved that it leads, and no request to it has failed since. */
  readonly isConfirmed: (id: NodeId) => boolean;
  /** Returns a signal that aborts when a retry may succeed: a leader was found, or a member has connected. */
  readonly retrySignal: () => AbortSignal;
  /** Called with the member addresses that a member has reported. */
  readonly learn: (addresses: unknown) => void;
  /** Called when the member `reporter` has reported the leader. */
  readonly onLeader: (reporter: NodeId, leader: NodeId) => void;
  /** Called when a member refused a poll or did not respond. */
  readonly onFailure: (id: NodeId) => void;
  /** Called when the current target has not answered a ping. */
  readonly onSilence: (id: NodeId, error: unknown) => void;
}

/**
 * The timeout of a request for the member list, in milliseconds. It is short, because any other member can answer too.
 */
export const MEMBERS_TIMEOUT_MS = 1000;

/**
 * The interval between checks for late requests, in milliseconds. A request is late at its second check, so the search
 * starts well before any election can finish.
 */
const LATE_MS = 40;

/**
 * How long the search continues after a failure, in milliseconds. Longer than the backoff before the caller's next
 * attempt.
 */
const AFTER_FAILURE_MS = 2000;

/** How long a member counts as responsive after its last response, in milliseconds. */
const RESPONSIVE_MS = 200;

/** The interval between pings to a member that has late requests, in milliseconds. */
const PING_MS = 1500;
/** How long to wait for the reply to a ping, in milliseconds. */
const PING_TIMEOUT_MS = 5000;

/** The backoff between failed polls. It needs no jitter, because the retry signal usually ends it early. */
const BACKOFF = { backoffMs: 50, maxBackoffMs: 1000, random: () => 1 };

/**
 * Finds a new leader as soon as it is elected, even if the old leader is frozen and no connection closes. While a
 * response is late or calls fail, the search keeps a long poll open at each other member, which responds when the
 * leader changes.
 *
 * While responses arrive in time, the only cost is a timer. However many requests are late, the search sends one ping
 * per 1.5 s to their target, and two requests per 30 s to each other member. It never keeps the process alive.
 */
export class LeaderSearch {
  readonly #route: SearchingRoute;
  readonly #requests: ChannelRequests;
  readonly #memberRequests: MemberRequests;
  readonly #clock: Clock;
  readonly #lifetime = new Lifetime('the route');
  /** The members that are being polled. */
  readonly #polledMembers = new Set<NodeId>();
  /**
   * The number of timer checks so far. Each request is tagged with the value at its start, and counts as late if it is
   * still pending two checks later.
   */
  #tick = 0;
  /** The number of pending requests that started since the last check. */
  #recentCount = 0;
  /** The number of pending requests that started before the last check. */
  #lateCount = 0;
  #cancelCheck: Cancel | null = null;
  /** When a request last failed. Reset by the next successful request. */
  #failedAt = -Infinity;
  /** When a request last succeeded. Reset by the next failure. */
  #answeredAt = -Infinity;
  /** The leader that the search found last. */
  #lastLeader: NodeId | null = null;
  /**
   * How often the search found `#lastLeader` again without a successful request in between. Slows the search down if a
   * leader rejects every request.
   */
  #repeatCount = 0;
  #isPinging = false;
  /** Whether a request has succeeded during the current ping interval, which makes the ping unnecessary. */
  #hasRecentResponse = false;

  constructor(route: SearchingRoute, requests: ChannelRequests, memberRequests: MemberRequests) {
    this.#memberRequests = memberRequests;
    this.#route = route;
    this.#requests = requests;
    this.#clock = requests.clock;
    requests.onPeerUp.add(
      (id) => this.#polledMembers.has(id) || (this.#hasLateOrFailedRequest && void this.#pollLoop(id)),
    );
    requests.onClose.add(() => {
      void this.#lifetime.close();
      this.#cancelCheck?.();
    });
  }

  /** Records the start of a request. Returns the tick to pass to {@link LeaderSearch.requestEnded}. */
  requestStarted(): number {
    this.#recentCount++;
    this.#scheduleCheck();
    return this.#tick;
  }

  /**
   * Records the end of a request. The outcome is `missed` if the request must be sent to another member, and `other` if
   * it was aborted or failed for an unrelated reason.
   */
  requestEnded(tick: number, outcome: 'answered' | 'missed' | 'other'): void {
    if (tick === this.#tick) this.#recentCount--;
    else this.#lateCount--;
    if (outcome === 'answered') {
      this.#failedAt = -Infinity;
      this.#answeredAt = this.#clock.now();
      this.#repeatCount = 0;
      this.#hasRecentResponse = true;
    } else if (outcome === 'missed') {
      this.#failedAt = this.#clock.now();
      this.#answeredAt = -Infinity;
      this.#scheduleCheck();
    }
  }

  /**
   * Delays the abort of the commands that were sent to the previous target. An aborted command has an unknown outcome.
   * If that member is still responsive, it will soon reject the command, which gives a definite outcome.
   */
  afterGrace(abort: () => void): void {
    const graceMs = this.#answeredAt + RESPONSIVE_MS - this.#clock.now();
    if (graceMs <= 0) return abort();
    const { signal } = this.#lifetime;
    void sleepInBackground(this.#clock, graceMs, signal).then(() => signal.aborted || abort());
  }

  #scheduleCheck(): void {
    if (this.#cancelCheck !== null || this.#lifetime.isClosed) return;
    this.#cancelCheck = this.#clock.after(exponentialMs(LATE_MS, this.#repeatCount, BACKOFF.maxBackoffMs), () => {
      this.#cancelCheck = null;
      if (this.#hasLateOrFailedRequest) this.#pollAll();
      if (this.#lateCount > 0 && !this.#isPinging) void this.#ping();
      if (this.#recentCount > 0) this.#scheduleCheck();
      this.#lateCount += this.#recentCount;
      this.#recentCount = 0;
      this.#tick++;
    });
  }

  get #hasLateOrFailedRequest(): boolean {
    return this.#lateCount > 0 || this.#clock.now() - this.#failedAt < AFTER_FAILURE_MS;
  }

  get #isNeeded(): boolean {
    return !this.#lifetime.isClosed && (this.#recentCount > 0 || this.#hasLateOrFailedRequest);
  }

  #pollAll(): void {
    for (const id of this.#route.members()) if (!this.#polledMembers.has(id)) void this.#pollLoop(id);
  }

  /** Polls one member for the leader, with backoff, for as long as the search is needed. */
  async #pollLoop(id: NodeId): Promise<void> {
    const route = this.#route;
    const backoff = { ...BACKOFF, clock: this.#clock, signal: this.#lifetime.signal };
    this.#polledMembers.add(id);
    let knownLeader: NodeId | null = null;
    for (let failures = 0; this.#isNeeded && !route.isConfirmed(id) && route.members().includes(id);) {
      const retrySignal = route.retrySignal();
      try {
        const leader = await this.#poll(id, knownLeader);
        if (leader === null) {
          failures = await backOffUntilWoken(backoff, 1, retrySignal);
          continue;
        }
        if (this.#reportLeader(id, (knownLeader = leader))) break;
      } catch (error) {
        knownLeader = null;
        route.onFailure(id);
        // Polling resumes when the member connects, or when another request is late.
        if (isQuorateError(error, 'unreachable')) break;
        if (isTemporary(error)) failures = await backOffUntilWoken(backoff, failures + 1, retrySignal);
        else
          await backOffUntilWoken(
            { ...backoff, backoffMs: LEADER_POLL_MS, maxBackoffMs: LEADER_POLL_MS },
            1,
            route.retrySignal(),
          );
      }
    }
    this.#polledMembers.delete(id);
  }

  /** Reports the leader to the route. Returns whether the responding member is the leader itself. */
  #reportLeader(reporter: NodeId, leader: NodeId): boolean {
    if (reporter === leader) {
      this.#repeatCount = leader === this.#lastLeader ? this.#repeatCount + 1 : 0;
      this.#lastLeader = leader;
    }
    this.#route.onLeader(reporter, leader);
    return reporter === leader;
  }

  /**
   * Long-polls a member for the leader. A member that is starting may drop requests silently, so a request with a short
   * timeout goes first.
   *
   * @returns `null` if the member knows no new leader
   */
  async #poll(id: NodeId, knownLeader: NodeId | null): Promise<NodeId | null> {
    this.#route.learn(await this.#askMembers(id, MEMBERS_TIMEOUT_MS));
    this.#pollAll(); // there may be new members
    const poll: LeaderPoll = { $leader: knownLeader };
    const { leader } = Object(
      await this.#request(id, poll, LEADER_POLL_MS + PING_TIMEOUT_MS),
    ) as Partial<LeaderPollReply>;
    if (leader === null || (typeof leader === 'string' && leader !== knownLeader)) return leader;
    throw new Error(`${id} did not name a leader`);
  }

  /**
   * Pings the target while requests are late. A response may be lost in a partition, and a transport detects a dead
   * connection only when it sends.
   */
  async #ping(): Promise<void> {
    this.#isPinging = true;
    while (this.#lateCount > 0 && !this.#lifetime.isClosed) {
      this.#hasRecentResponse = false;
      await sleepInBackground(this.#clock, PING_MS, this.#lifetime.signal);
      if (this.#hasRecentResponse || this.#lateCount === 0) continue;
      const id = this.#route.target();
      await this.#askMembers(id, PING_TIMEOUT_MS).catch((error: unknown) => {
        if (meaningOf(error).kind === 'no-answer') this.#route.onSilence(id, error);
      });
    }
    this.#isPinging = false;
  }

  #askMembers(id: NodeId, timeoutMs: number): Promise<unknown> {
    return this.#memberRequests.ping(id, timeoutMs, (ms, hooks) => this.#request(id, 'members', ms, hooks));
  }

  /** Sends a background request, which is not traced and does not keep the process alive. */
  #request(id: NodeId, body: unknown, timeoutMs: number, hooks?: RequestHooks): Promise<unknown> {
    const requests = this.#requests;
    return new Promise((resolve, reject) =>
      requests.inBackground(() => requests.begin(id, body, { timeoutMs }, { resolve, reject, hooks })),
    );
  }
}
