/**
 * The replicated table of client sessions. Sessions expire by log time, a clock derived from the timestamps on
 * commands. The expiry rules are versioned: when the table is full, `FIRST_RULES` evict the least recently used
 * session, and later rules refuse the new one.
 */
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { NumberMap } from '../../core/collections/number-map.ts';
import { assertInvariant } from '../../core/invariant.ts';
import type { CachedResult } from './cached-result.ts';
import { DEFAULT_LIMITS, type SessionLimits } from './limits.ts';
import { LogTime, unknownClock, type ClientClock } from './log-time.ts';
import { FIRST_RULES } from './rules.ts';

/** The state of one session: the data needed to deduplicate its commands and to expire it. */
export interface SessionState extends ClientClock {
  /** The log index at which the session was opened, which identifies it uniquely. */
  readonly number: number;
  /** The id that the client chose. */
  readonly id: string;
  /** All commands with lower sequence numbers are answered, and will no longer be applied. */
  lowest: number;
  /** The cached results of the applied commands from `lowest` on. */
  readonly results: NumberMap<CachedResult>;
  /** Whether a new session may evict this session, because `maxSessions` was lowered since its last use. */
  isEvictable: boolean;
  /**
   * The number of snapshots taken before this object was created. If the table has taken another snapshot since, that
   * snapshot references this object, which must then be copied before it is changed.
   */
  epoch: number;
}

/**
 * The open sessions and the log time. All state, including the rules version, is derived from the log alone, so all
 * members expire the same sessions at the same index.
 *
 * The log time never decreases while a session is open, so the LRU order is also the order of `usedAtMs`.
 */
export class SessionTable {
  /** The version of the rules by which the log is applied. */
  rules = FIRST_RULES;
  limits: SessionLimits = DEFAULT_LIMITS;
  readonly time = new LogTime();
  /** The sessions by number, least recently used first. */
  readonly #byNumber = new LinkedMap<number, SessionState>();
  readonly #byId = new Map<string, SessionState>();
  #epoch = 0;

  get size(): number {
    return this.#byNumber.size;
  }

  /** All sessions, least recently used first. */
  sessions(): Iterable<SessionState> {
    return this.#byNumber.values();
  }

  /** Returns a point-in-time view of all sessions, which are copied on write from now on. O(sessions). */
  snapshot(): readonly SessionState[] {
    this.#epoch++;
    return [...this.sessions()];
  }

  /** Returns an independent copy of the table. O(sessions and their results). */
  fork(): SessionTable {
    const fork = new SessionTable();
    fork.rules = this.rules;
    fork.limits = this.limits;
    Object.assign(fork.time, this.time, { refusedClock: { ...this.time.refusedClock } });
    for (const session of this.sessions()) fork.add(copyOf(session));
    return fork;
  }

  /** Returns the session with this number, without marking it as used. */
  find(number: number): SessionState | undefined {
    return this.#byNumber.get(number);
  }

  /**
   * Opens a session, or returns the existing session with that id, so that opening is idempotent. Returns `null` if the
   * table is full.
   */
  open(stampMs: number, id: string, index: number): SessionState | null {
    const existing = this.#byId.get(id);
    if (existing === undefined && this.rules > FIRST_RULES) this.#observeNewClient(stampMs);
    const session = this.touch(stampMs, existing?.number ?? index);
    if (session !== undefined) return session;
    if (this.rules > FIRST_RULES && !this.#freeSlot()) return null;
    const clock = this.rules === FIRST_RULES ? unknownClock(this.time.nowMs) : this.time.clockOf(stampMs);
    const opened = newSession(index, id, clock);
    this.add(opened);
    if (this.rules === FIRST_RULES) this.#shrink();
    return opened;
  }

  /** Switches to a newer version of the rules. The table never returns to an older version. */
  upgradeRules(rules: number): void {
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
    const session = this.#getWritable(number);
    const { nowMs } = time;
    if (this.rules === FIRST_RULES) time.advanceTo(stampMs, limits.sessionTimeoutMs, this.size > 0);
    else if (session !== undefined) time.observe(session, stampMs, limits.sessionTimeoutMs);
    assertInvariant(time.nowMs >= nowMs, 'a command never moves the log time back');
    if (session !== undefined) {
      session.usedAtMs = time.nowMs;
      session.isEvictable = false;
    }
    this.#expire();
    return session;
  }

  /** Marks a session as most recently used, and returns it for writing. Copies it first if a snapshot references it. */
  #getWritable(number: number): SessionState | undefined {
    const session = this.#byNumber.use(number);
    if (session === undefined || session.epoch === this.#epoch) return session;
    const copy = copyOf(session);
    this.add(copy);
    return copy;
  }

  /** Removes a session, if it exists. */
  close(stampMs: number, number: number): void {
    const session = this.touch(stampMs, number);
    if (session !== undefined) this.#remove(session);
  }

  /** Sets the limits. */
  setLimits(limits: SessionLimits): void {
    const isLower = limits.maxSessions < this.limits.maxSessions;
    this.limits = limits;
    this.#expire();
    if (this.rules === FIRST_RULES) this.#shrink();
    else if (isLower) for (const { number } of [...this.sessions()]) this.#getWritable(number)!.isEvictable = true;
  }

  #expire(): void {
    for (let oldest = this.#oldest; oldest !== undefined; oldest = this.#oldest) {
      if (oldest.usedAtMs + this.limits.sessionTimeoutMs >= this.time.nowMs) return;
      this.#remove(oldest);
    }
  }

  #shrink(): void {
    while (this.size > this.limits.maxSessions) this.#remove(this.#oldest!);
  }

  /** Evicts evictable sessions as needed. Returns whether another session now fits. */
  #freeSlot(): boolean {
    const { maxSessions } = this.limits;
    while (this.size >= maxSessions && this.#oldest!.isEvictable) this.#remove(this.#oldest!);
    return this.size < maxSessions;
  }

  /**
   * Lets the timestamp of a client without a session drive the log time, in two cases. If the table is empty, the log
   * time restarts from that timestamp. If the table is full, the log time advances: the sessions' owners may all be
   * gone, and nothing else would expire their sessions.
   */
  #observeNewClient(stampMs: number): void {
    const { time, limits } = this;
    if (this.size === 0) time.reset(stampMs);
    else if (this.size >= limits.maxSessions) time.observe(time.refusedClock, stampMs, limits.sessionTimeoutMs);
  }

  get #oldest(): SessionState | undefined {
    return this.#byNumber.first;
  }

  #remove(session: SessionState): void {
    this.#byNumber.delete(session.number);
    this.#byId.delete(session.id);
  }
}

/** Creates a session without results. */
export function newSession(number: number, id: string, { usedAtMs, aheadMs, furthestMs }: ClientClock): SessionState {
  return {
    number,
    id,
    usedAtMs,
    aheadMs,
    furthestMs,
    lowest: 1,
    results: new NumberMap(),
    isEvictable: false,
    epoch: 0,
  };
}

function copyOf(session: SessionState): SessionState {
  const copy = { ...session, results: new NumberMap<CachedResult>() };
  for (const cached of session.results.values()) copy.results.set(cached.sequence, cached);
  return copy;
}

/** Evicts the results below `lowest`, which the client has received. */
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
