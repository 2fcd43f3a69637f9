import { LinkedMap } from '../../base/collections/linked-map.js';
import { NumberMap } from '../../base/collections/number-map.js';
import { DEFAULT_LIMITS, type SessionLimits } from './limits.js';
import { LogTime, unknownClock, type ClientClock } from './log-time.js';
import type { Remembered } from './remembered.js';
import { FIRST_RULES } from './rules.js';

/** One session: what is needed to apply each of its commands once, and to know when its client is gone. */
export interface SessionState extends ClientClock {
  /** The log index at which it was opened. No other session ever has it. */
  readonly number: number;
  /** What its client calls it. */
  readonly id: string;
  /** All commands below are answered, and none of them is applied any more. */
  lowest: number;
  /** The commands from `lowest` on that were applied. */
  readonly results: NumberMap<Remembered>;
  /** Whether it gives way to a new one: fewer sessions were allowed since it was last heard of. */
  isSpare: boolean;
  /** The number of snapshots that were taken before it was made. They do not contain it. */
  epoch: number;
}

/**
 * The open sessions, and the log time. Everything here follows from the log alone, so that all members forget the same sessions
 * at the same index; the version of the rules is in the log, too.
 *
 * The log time never goes back while a session is open, so those that were used last have the greatest `usedAtMs`.
 */
export class SessionTable {
  /** The version of the rules by which the log is applied. */
  rules = FIRST_RULES;
  limits: SessionLimits = DEFAULT_LIMITS;
  readonly time = new LogTime();
  /** Those that were idle for longest come first. */
  readonly #byNumber = new LinkedMap<number, SessionState>();
  readonly #byId = new Map<string, SessionState>();
  #epoch = 0;

  get size(): number {
    return this.#byNumber.size;
  }

  /** All sessions; those that were idle for longest come first. */
  sessions(): Iterable<SessionState> {
    return this.#byNumber.values();
  }

  /** All sessions as of this call, whatever happens to them later: each is copied before it changes. O(sessions). */
  snapshot(): readonly SessionState[] {
    this.#epoch++;
    return [...this.sessions()];
  }

  /** Returns an independent copy of the table. O(sessions and their results). */
  fork(): SessionTable {
    const fork = new SessionTable();
    fork.rules = this.rules;
    fork.limits = this.limits;
    Object.assign(fork.time, this.time, { refused: { ...this.time.refused } });
    for (const session of this.sessions()) fork.add(copyOf(session));
    return fork;
  }

  /** Returns the session with this number, without marking it as used. */
  find(number: number): SessionState | undefined {
    return this.#byNumber.get(number);
  }

  /** Opens a session, or returns the open one with that id: opening may be repeated. `null` when there are too many. */
  open(stampMs: number, id: string, index: number): SessionState | null {
    const known = this.#byId.get(id);
    if (known === undefined && this.rules > FIRST_RULES) this.#hearNewClient(stampMs);
    const session = this.touch(stampMs, known?.number ?? index);
    if (session !== undefined) return session;
    if (this.rules > FIRST_RULES && !this.#hasRoom()) return null;
    const clock = this.rules === FIRST_RULES ? unknownClock(this.time.nowMs) : this.time.clockOf(stampMs);
    const opened = newSession(index, id, clock);
    this.add(opened);
    if (this.rules === FIRST_RULES) this.#shrink();
    return opened;
  }

  /** Switches to a newer version of the rules. The table never returns to an older version. */
  follow(rules: number): void {
    this.rules = Math.max(this.rules, rules);
  }

  /** Adds a session as the most recently used one. */
  add(session: SessionState): void {
    session.epoch = this.#epoch;
    this.#byNumber.set(session.number, session);
    this.#byId.set(session.id, session);
  }

  /**
   * Advances the log time by a command's timestamp, forgets expired sessions, and returns the command's session. That
   * session is kept even if it was idle for too long.
   */
  touch(stampMs: number, number: number): SessionState | undefined {
    const { time, limits } = this;
    const session = this.#use(number);
    if (this.rules === FIRST_RULES) time.reach(stampMs, limits.sessionTimeoutMs, this.size > 0);
    else if (session !== undefined) time.hear(session, stampMs, limits.sessionTimeoutMs);
    if (session !== undefined) {
      session.usedAtMs = time.nowMs;
      session.isSpare = false;
    }
    this.#expire();
    return session;
  }

  /** A session for changes, which no snapshot has. From here on it is the one that was used last. */
  #use(number: number): SessionState | undefined {
    const session = this.#byNumber.use(number);
    if (session === undefined || session.epoch === this.#epoch) return session;
    const copy = copyOf(session);
    this.add(copy);
    return copy;
  }

  /** Forgets a session, if it is there. */
  close(stampMs: number, number: number): void {
    const session = this.touch(stampMs, number);
    if (session !== undefined) this.#forget(session);
  }

  /** Sets the limits. */
  limit(limits: SessionLimits): void {
    const isLower = limits.maxSessions < this.limits.maxSessions;
    this.limits = limits;
    this.#expire();
    if (this.rules === FIRST_RULES) this.#shrink();
    else if (isLower) for (const { number } of [...this.sessions()]) this.#use(number)!.isSpare = true;
  }

  #expire(): void {
    for (let oldest = this.#oldest; oldest !== undefined; oldest = this.#oldest) {
      if (oldest.usedAtMs + this.limits.sessionTimeoutMs >= this.time.nowMs) return;
      this.#forget(oldest);
    }
  }

  #shrink(): void {
    while (this.size > this.limits.maxSessions) this.#forget(this.#oldest!);
  }

  /** Whether there is a place for one more session, after those that give way. */
  #hasRoom(): boolean {
    const { maxSessions } = this.limits;
    while (this.size >= maxSessions && this.#oldest!.isSpare) this.#forget(this.#oldest!);
    return this.size < maxSessions;
  }

  /** Where all others may be gone, somebody must tell the time who is not known yet. */
  #hearNewClient(stampMs: number): void {
    const { time, limits } = this;
    if (this.size === 0) time.begin(stampMs);
    else if (this.size >= limits.maxSessions) time.hear(time.refused, stampMs, limits.sessionTimeoutMs);
  }

  get #oldest(): SessionState | undefined {
    return this.#byNumber.first;
  }

  #forget(session: SessionState): void {
    this.#byNumber.delete(session.number);
    this.#byId.delete(session.id);
  }
}

/** A session in which nothing has happened yet. */
export function newSession(number: number, id: string, { usedAtMs, aheadMs, furthestMs }: ClientClock): SessionState {
  return { number, id, usedAtMs, aheadMs, furthestMs, lowest: 1, results: new NumberMap(), isSpare: false, epoch: 0 };
}

function copyOf(session: SessionState): SessionState {
  const copy = { ...session, results: new NumberMap<Remembered>() };
  for (const remembered of session.results.values()) copy.results.set(remembered.sequence, remembered);
  return copy;
}

/** The client has all answers below `lowest`: their results are forgotten. */
export function acknowledge(session: SessionState, lowest: number): void {
  const { results } = session;
  if (lowest <= session.lowest) return;
  if (lowest - session.lowest <= results.size) {
    for (let sequence = session.lowest; sequence < lowest; sequence++) results.delete(sequence);
  } else {
    for (const { sequence } of results.values()) if (sequence < lowest) results.delete(sequence);
  }
  session.lowest = lowest;
}
