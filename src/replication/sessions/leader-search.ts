import type { Cancel, Clock } from '../../base/core/clock.js';
import { isTemporary, meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { doubled, pauseInBackground, pauseUntilNews } from '../../base/waiting/index.js';
import type { ChannelRequests } from '../../io/requests/request.js';
import { QUESTION_MS, type LeaderAnswer, type LeaderQuestion } from './leader-news.js';

/** The parts of the route that a {@link LeaderSearch} reads and notifies. */
export interface SearchingRoute {
  readonly members: () => readonly NodeId[];
  /** The member to which the route currently sends requests. */
  readonly asked: () => NodeId;
  /** Whether this member has proved that it leads, and no request to it has failed since. */
  readonly isConfirmed: (id: NodeId) => boolean;
  /** `false` for a member whose version does not support leader polls. */
  readonly hasNews: (id: NodeId) => boolean;
  /** A signal that aborts when a retry may succeed; see `LeaderRoute.news`. */
  readonly news: () => AbortSignal;
  /** Called with the member addresses that a member has reported. */
  readonly learn: (addresses: unknown) => void;
  /** Called when the member `by` has reported the leader. */
  readonly told: (by: NodeId, leader: NodeId) => void;
  /** Called when a member refused a poll or did not respond. */
  readonly missed: (id: NodeId) => void;
  /** Called when the current target has not answered a ping. */
  readonly silent: (id: NodeId, error: unknown) => void;
}

/**
 * The timeout of a request for the member list, in milliseconds. It is short, because any other member can answer too.
 */
export const MEMBERS_TIMEOUT_MS = 1000;

/**
 * A response counts as late after one to two times this interval, in milliseconds. That is shorter than any election.
 */
const LATE_MS = 40;

/**
 * How long the search continues after a failure, in milliseconds. Longer than the backoff before the caller's next
 * attempt.
 */
const AFTER_FAILURE_MS = 2000;

/** The interval and the timeout of pings to a member that has late requests, in milliseconds. */
const PING_MS = 1500;
const SILENT_MS = 5000;

/** The backoff between failed polls. It needs no jitter, because the retry signal usually ends it early. */
const PAUSES = { backoffMs: 50, maxBackoffMs: 1000, random: () => 1 };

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
  readonly #clock: Clock;
  readonly #over = new AbortController();
  /** The members that are being polled. */
  readonly #asking = new Set<NodeId>();
  /** Counts the checks for late requests. A request is late at the second check after its start. */
  #look = 0;
  #young = 0;
  #old = 0;
  #cancelLook: Cancel | null = null;
  /** When a request last failed. Reset by the next successful request. */
  #failedAt = -Infinity;
  /**
   * The last leader found, and how often it was found again since the last success. Used to back off from a leader that
   * refuses every request.
   */
  #found: NodeId | null = null;
  #foundAgain = 0;
  #isPinging = false;
  #hasHeard = false;

  constructor(route: SearchingRoute, requests: ChannelRequests) {
    this.#route = route;
    this.#requests = requests;
    this.#clock = requests.clock;
    requests.onPeerUp.add((id) => this.#asking.has(id) || (this.#isLate && void this.#keepAsking(id)));
    requests.onClose.add(() => {
      this.#over.abort();
      this.#cancelLook?.();
    });
  }

  /** Records the start of a request. Returns the tick to pass to {@link LeaderSearch.ended}. */
  began(): number {
    this.#young++;
    this.#lookSoon();
    return this.#look;
  }

  /**
   * Records the end of a request. `missed`: it must go to another member. `other`: it was aborted, or failed for an
   * unrelated reason.
   */
  ended(look: number, how: 'answered' | 'missed' | 'other'): void {
    if (look === this.#look) this.#young--;
    else this.#old--;
    if (how === 'answered') {
      this.#failedAt = -Infinity;
      this.#foundAgain = 0;
      this.#hasHeard = true;
    } else if (how === 'missed') {
      this.#failedAt = this.#clock.now();
      this.#lookSoon();
    }
  }

  #lookSoon(): void {
    if (this.#cancelLook !== null || this.#over.signal.aborted) return;
    this.#cancelLook = this.#clock.after(doubled(LATE_MS, this.#foundAgain, PAUSES.maxBackoffMs), () => {
      this.#cancelLook = null;
      if (this.#isLate) this.#askAll();
      if (this.#old > 0 && !this.#isPinging) void this.#ping();
      if (this.#young > 0) this.#lookSoon();
      this.#old += this.#young;
      this.#young = 0;
      this.#look++;
    });
  }

  get #isLate(): boolean {
    return this.#old > 0 || this.#clock.now() - this.#failedAt < AFTER_FAILURE_MS;
  }

  get #isNeeded(): boolean {
    return !this.#over.signal.aborted && (this.#young > 0 || this.#isLate);
  }

  #askAll(): void {
    for (const id of this.#route.members()) if (!this.#asking.has(id)) void this.#keepAsking(id);
  }

  async #keepAsking(id: NodeId): Promise<void> {
    const route = this.#route;
    const pauses = { ...PAUSES, clock: this.#clock, signal: this.#over.signal };
    this.#asking.add(id);
    let known: NodeId | null = null;
    for (let failures = 0; this.#isNeeded && !route.isConfirmed(id) && route.members().includes(id);) {
      const news = route.news();
      try {
        const leader = await this.#question(id, known);
        if (leader === null) {
          failures = await pauseUntilNews(pauses, 1, news);
          continue;
        }
        if (this.#tell(id, (known = leader))) break;
      } catch (error) {
        known = null;
        route.missed(id);
        if (isQuorateError(error, 'unreachable')) break; // until the member connects, or the next request is late
        if (isTemporary(error)) failures = await pauseUntilNews(pauses, failures + 1, news);
        else await pauseUntilNews({ ...pauses, backoffMs: QUESTION_MS, maxBackoffMs: QUESTION_MS }, 1, route.news());
      }
    }
    this.#asking.delete(id);
  }

  /** Reports the leader to the route. Returns whether the responding member is the leader itself. */
  #tell(by: NodeId, leader: NodeId): boolean {
    if (by === leader) {
      this.#foundAgain = leader === this.#found ? this.#foundAgain + 1 : 0;
      this.#found = leader;
    }
    this.#route.told(by, leader);
    return by === leader;
  }

  /**
   * Long-polls a member for the leader. A member that is starting may drop requests silently, so a request with a short
   * timeout goes first.
   *
   * @returns `null` if the member knows no new leader
   */
  async #question(id: NodeId, known: NodeId | null): Promise<NodeId | null> {
    this.#route.learn(await this.#request(id, 'members', MEMBERS_TIMEOUT_MS));
    this.#askAll(); // there may be new members
    if (!this.#route.hasNews(id)) throw new Error(`${id} did not name a leader`);
    const question: LeaderQuestion = { $leader: known };
    const { leader } = Object(await this.#request(id, question, QUESTION_MS + SILENT_MS)) as Partial<LeaderAnswer>;
    if (leader === null || (typeof leader === 'string' && leader !== known)) return leader;
    throw new Error(`${id} did not name a leader`);
  }

  /**
   * Pings the target while requests are late. A response may be lost in a partition, and a transport detects a dead
   * connection only when it sends.
   */
  async #ping(): Promise<void> {
    this.#isPinging = true;
    while (this.#old > 0 && !this.#over.signal.aborted) {
      this.#hasHeard = false;
      await pauseInBackground(this.#clock, PING_MS, this.#over.signal);
      if (this.#hasHeard || this.#old === 0) continue;
      const id = this.#route.asked();
      await this.#request(id, 'members', SILENT_MS).catch((error: unknown) => {
        if (meaningOf(error).kind === 'no-answer') this.#route.silent(id, error);
      });
    }
    this.#isPinging = false;
  }

  /** Sends a background request, which is not traced and does not keep the process alive. */
  #request(id: NodeId, body: unknown, timeoutMs: number): Promise<unknown> {
    const requests = this.#requests;
    return new Promise((resolve, reject) =>
      requests.inBackground(() => requests.begin(id, body, { timeoutMs }, { resolve, reject })),
    );
  }
}
