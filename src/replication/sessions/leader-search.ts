import type { Cancel, Clock } from '../../base/core/clock.js';
import { isTemporary, meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { doubled, pauseInBackground, pauseUntilNews } from '../../base/waiting/index.js';
import type { ChannelRequests } from '../../io/requests/request.js';
import { QUESTION_MS, type LeaderAnswer, type LeaderQuestion } from './leader-news.js';

/** What a {@link LeaderSearch} knows of its route, and tells it. */
export interface SearchingRoute {
  readonly members: () => readonly NodeId[];
  /** The member that gets the requests. */
  readonly asked: () => NodeId;
  /** Whether this member has shown that it leads, and nothing has failed there since. */
  readonly isConfirmed: (id: NodeId) => boolean;
  /** `false` for a member of a version that does not answer questions for the leader. */
  readonly hasNews: (id: NodeId) => boolean;
  /** See `LeaderRoute.news`. */
  readonly news: () => AbortSignal;
  /** A member has said who the members are. */
  readonly learn: (addresses: unknown) => void;
  /** A member has said who leads. */
  readonly told: (by: NodeId, leader: NodeId) => void;
  /** A member did not take a question, or did not answer. */
  readonly missed: (id: NodeId) => void;
  /** The member that gets the requests has not answered for seconds. */
  readonly silent: (id: NodeId, error: unknown) => void;
}

/** How long a member may take to say who the members are, in milliseconds: others can say it, too. */
export const MEMBERS_TIMEOUT_MS = 1000;

/** An answer is late after one to two times this, in milliseconds: less than any election takes. */
const LATE_MS = 40;

/** How long the search goes on after a failure, in milliseconds: longer than the pause before the next attempt. */
const AFTER_FAILURE_MS = 2000;

/** How often a member is asked for a sign of life while requests wait there, and how long it may take, in milliseconds. */
const PING_MS = 1500;
const SILENT_MS = 5000;

/** The pauses between questions that fail. News end them, so they need no jitter. */
const PAUSES = { backoffMs: 50, maxBackoffMs: 1000, random: () => 1 };

/**
 * Finds a new leader as soon as it is elected, also when the old one is frozen and no connection closes. While an answer is late or calls
 * fail, one question waits at each other member, which answers it when the leader changes.
 *
 * Costs nothing but a timer while answers come in time. However many requests wait, it sends one ping in 1.5 s to their member, and two
 * requests in 30 s to each other one. Nothing of it keeps the process alive.
 */
export class LeaderSearch {
  readonly #route: SearchingRoute;
  readonly #requests: ChannelRequests;
  readonly #clock: Clock;
  readonly #over = new AbortController();
  /** The members that are being asked. */
  readonly #asking = new Set<NodeId>();
  /** Counts the checks for late requests. A request is late at the second check after its start. */
  #look = 0;
  #young = 0;
  #old = 0;
  #cancelLook: Cancel | null = null;
  /** When a request failed last, unless one was answered since. */
  #failedAt = -Infinity;
  /** The last leader found, and how often since the last answer. This backs off from a leader that refuses everything. */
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

  /** A request begins. Returns what {@link LeaderSearch.ended} takes. */
  began(): number {
    this.#young++;
    this.#lookSoon();
    return this.#look;
  }

  /** A request has ended. `missed`: it has to go to another member. `other`: by its signal, or by an error of its own. */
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
        if (isQuorateError(error, 'unreachable')) break; // until it connects, or the next request is late
        if (isTemporary(error)) failures = await pauseUntilNews(pauses, failures + 1, news);
        else await pauseUntilNews({ ...pauses, backoffMs: QUESTION_MS, maxBackoffMs: QUESTION_MS }, 1, route.news());
      }
    }
    this.#asking.delete(id);
  }

  /** Returns whether that member leads. */
  #tell(by: NodeId, leader: NodeId): boolean {
    if (by === leader) {
      this.#foundAgain = leader === this.#found ? this.#foundAgain + 1 : 0;
      this.#found = leader;
    }
    this.#route.told(by, leader);
    return by === leader;
  }

  /**
   * A member that is being opened may drop requests without a word, so a short one goes first.
   *
   * @returns `null` when the member has nothing new to tell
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

  /** An answer may be lost in a cut, and a transport notices a dead connection only when it has sent something. */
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

  /** Belongs to no trace, and lets the process end. */
  #request(id: NodeId, body: unknown, timeoutMs: number): Promise<unknown> {
    const requests = this.#requests;
    return new Promise((resolve, reject) =>
      requests.inBackground(() => requests.begin(id, body, { timeoutMs }, { resolve, reject })),
    );
  }
}
