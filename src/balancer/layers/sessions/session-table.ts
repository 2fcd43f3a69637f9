import { checkSync } from '../../../core/callback-results.ts';
import { LinkedMap } from '../../../core/collections/linked-map.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { systemNow } from '../../../core/system.ts';
import { hashKey32 } from '../../../hashing/key.ts';
import { observeLease, type Balancer, type Lease, type RequestResult, type PickView } from '../../balancer.ts';
import { isUp } from '../../reasons.ts';
import { Layer, forbidInside } from '../layer.ts';
import { pickInPanic, SessionUnavailableError, throwIfFull, type WhenUnavailable } from './when-unavailable.ts';

/** Options of {@link SessionTable}. */
export interface SessionTableOptions<Context> {
  /**
   * Returns the key of a request's session. Use `cookieKey`, `headerKey`, `urlParameter`, `clientAddress`, or any
   * function. Requests without a key have no session. If the server issues the key, call {@link SessionTable.bind}.
   */
  readonly key: (context: Context) => string | number | null | undefined;
  /**
   * How long a session lasts without a request, in milliseconds.
   *
   * @defaultValue 1800000: half an hour
   */
  readonly idleMs?: number;
  /**
   * Whether a session stays alive while it has an open request, and for `idleMs` after that. Use it for WebSockets and
   * long downloads. You must then call `done` on every lease.
   *
   * @defaultValue `false`: `idleMs` counts from the start of the last request
   */
  readonly keepWhileOpen?: boolean;
  /**
   * The maximum number of sessions. Beyond it, the least recently used session is forgotten.
   *
   * @defaultValue 100000, which take 22 MB with keys of 32 characters
   */
  readonly maxSessions?: number;
  /**
   * What happens when the server of a session is down: the session moves to another one, or a
   * `SessionUnavailableError` is thrown. If the server was removed, the session always moves.
   *
   * @defaultValue `'another'`, like HAProxy's `option redispatch`
   */
  readonly whenUnavailable?: WhenUnavailable;
  /** Returns the time of a monotonic clock, in milliseconds. @defaultValue `performance.now` */
  readonly now?: () => number;
}

/** The counters of a {@link SessionTable}. */
export interface SessionTableStatus {
  /** The current number of sessions. */
  readonly sessions: number;
  /** Sessions that began. */
  readonly started: number;
  /** How often a session moved to another server. */
  readonly moved: number;
  /** Sessions that expired. */
  readonly expired: number;
  /**
   * How many sessions were dropped because the table was full. If this grows, raise `maxSessions`, or look for clients
   * that send invented keys.
   */
  readonly evicted: number;
}

/** A session key, and the server that it is bound to. */
interface StickySession {
  readonly key: string;
  node: string;
  /** When the session was last used. */
  usedAt: number;
  /**
   * Identifies the request that moved the session to its current server, so that the move can be undone if that request
   * fails. Cleared once another request uses the new server.
   */
  moveToken: object | undefined;
  /** The number of open requests; counted only with `keepWhileOpen`. */
  open: number;
  /** Whether the request that started the session is still its only one. */
  isNew: boolean;
  /** Whether `bind` chose the server. No other server knows the session, so it is not moved. */
  isBound: boolean;
}

/** A longer session key is stored as its hash. Keys come from clients, so this bounds the memory per session. */
const MAX_KEY_LENGTH = 1024;

/**
 * The maximum number of expired sessions that one pick deletes. A pick adds at most one session, so cleanup keeps up.
 */
const MAX_EXPIRED_PER_PICK = 2;

/**
 * Remembers the server of each key, like a stick table in HAProxy. The inner balancer picks the server for a new key.
 *
 * If a session's server is down, the session moves, and stays on the new server after the old one recovers. It
 * moves back if its first request on the new server fails. Weight 0 drains a server: it keeps its sessions and gets no
 * new ones. A session also moves to the server on which a retry or a hedged request succeeds.
 *
 * If the server is only full, `acquire` waits for it, and `pick` throws an `OverloadedError`.
 *
 * The table is local to this process. With several balancers, use `CookieSessions`, or `ConsistentHashing` with a key.
 *
 * O(1); no timers.
 *
 * Above `maxSessions` (100,000, or 22 MB with 32-character keys), it evicts the least recently used session.
 *
 * Under `ConnectionLimits`, a session's requests wait their turn in the queue, even if their server is draining and
 * free.
 *
 * @typeParam Context - the argument of `pick`, such as a request, from which `key` extracts the key
 */
export class SessionTable<Context> extends Layer<Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'SessionTable';
  }

  /** Marks this as a sticky-session layer, which is not allowed inside a grouping layer. @internal */
  override readonly remembersNodes = true;
  /**
   * Whether a retry moves an established session only if its server is down or was not reached. For owners that eject
   * failing servers themselves. A new session then follows its retry, even with `whenUnavailable: 'refuse'`.
   *
   * @internal
   */
  movesOnlyIfDown = false;
  readonly #key: (context: Context) => string | number | null | undefined;
  readonly #idleMs: number;
  readonly #keepWhileOpen: boolean;
  readonly #maxSessions: number;
  readonly #throwsIfUnavailable: boolean;
  readonly #now: () => number;
  /** The sessions that can expire, least recently used first. */
  readonly #sessions = new LinkedMap<string, StickySession>();
  /** The sessions that an open request keeps alive, least recently used first. */
  readonly #pinnedSessions = new LinkedMap<string, StickySession>();
  /** The session count of each server. Servers without sessions are omitted. */
  readonly #sessionCounts = new Map<string, number>();
  readonly #counters = { started: 0, moved: 0, expired: 0, evicted: 0 };

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(inner: Balancer<Context>, options: SessionTableOptions<Context>) {
    super(inner);
    const reason = 'the inner table would never be used; use one table, with a key made of both';
    forbidInside(SessionTable, inner, SessionTable, reason);
    const { key, idleMs = 1_800_000, maxSessions = 100_000, whenUnavailable = 'another', now = systemNow } = options;
    const { keepWhileOpen = false } = options;
    this.#key = key;
    this.#idleMs = checkNumber('idleMs', idleMs, { min: 1, integer: false });
    this.#maxSessions = checkNumber('maxSessions', maxSessions, { min: 1 });
    this.#keepWhileOpen = keepWhileOpen;
    this.#throwsIfUnavailable = whenUnavailable === 'refuse';
    this.#now = now;
  }

  /**
   * Picks the session's server, or starts a new session.
   *
   * @throws NoNodeError, SessionUnavailableError; OverloadedError if the session's server is full
   */
  override pick(context: Context, view?: PickView): Lease {
    const now = this.#now();
    this.#expire(now, MAX_EXPIRED_PER_PICK);
    const key = storedKey(keyOf(this.#key(context)));
    if (key === '') return super.pick(context, view);
    const session = this.#findLive(key, now);
    if (session?.isNew === true && view?.isRetry !== true) session.isNew = false;
    const lease = (session && this.#pickSticky(session, view)) ?? super.pick(context, view);
    if (session === undefined) return this.#pinUntilDone(this.#start(key, lease.node, now), lease);
    this.#touch(session, now);
    return this.#pinUntilDone(session, lease.node === session.node ? lease : this.#failOver(session, lease, view));
  }

  /**
   * Binds a session to a server, like `stick store-response` in HAProxy. Call it when a response issues a session id,
   * before the client gets that response. An existing session moves. An empty key or an unknown server is ignored. O(1).
   *
   * While that server is down, the session's requests go to other servers, but the session moves only if it is removed.
   *
   * @throws InvalidOptionError if the key is neither a string nor a number
   */
  bind(key: string | number | null | undefined, node: string): void {
    const stored = storedKey(keyOf(key, 'key'));
    if (stored === '' || !this.has(node)) return;
    const now = this.#now();
    this.#expire(now, MAX_EXPIRED_PER_PICK);
    const session = this.#findLive(stored, now) ?? this.#start(stored, node, now);
    if (session.node !== node) this.#move(session, node);
    session.moveToken = undefined;
    session.isNew = false;
    session.isBound = true;
    this.#touch(session, now);
  }

  /** The server of a session; undefined when there is none. O(1). */
  nodeOf(key: string | number): string | undefined {
    const session = this.#find(storedKey(key));
    return session === undefined || this.#isExpired(session, this.#now()) ? undefined : session.node;
  }

  /** Ends a session, for instance when a user logs out. Returns whether there was one. O(1). */
  forget(key: string | number): boolean {
    const session = this.#findLive(storedKey(key), this.#now());
    if (session !== undefined) this.#delete(session);
    return session !== undefined;
  }

  /** How many sessions a server has. You can stop a draining server when this reaches 0. Amortised O(1). */
  activeSessions(node: string): number {
    this.#expire(this.#now(), Infinity);
    return this.#sessionCounts.get(node) ?? 0;
  }

  /** Returns the counters. */
  status(): SessionTableStatus {
    this.#expire(this.#now(), Infinity);
    return { sessions: this.#size, ...this.#counters };
  }

  get #size(): number {
    return this.#sessions.size + this.#pinnedSessions.size;
  }

  #find(key: string): StickySession | undefined {
    return this.#sessions.get(key) ?? this.#pinnedSessions.get(key);
  }

  #findLive(key: string, now: number): StickySession | undefined {
    const session = this.#find(key);
    if (session === undefined || !this.#isExpired(session, now)) return session;
    this.#delete(session);
    this.#counters.expired++;
    return undefined;
  }

  #isExpired({ usedAt, open }: StickySession, now: number): boolean {
    return open === 0 && now - usedAt >= this.#idleMs;
  }

  #touch(session: StickySession, now: number): void {
    session.usedAt = now;
    (session.open > 0 ? this.#pinnedSessions : this.#sessions).set(session.key, session);
  }

  /** With `keepWhileOpen`, keeps the session until the lease is done. */
  #pinUntilDone(session: StickySession, lease: Lease): Lease {
    if (!this.#keepWhileOpen) return lease;
    if (session.open++ === 0) {
      this.#sessions.delete(session.key);
      this.#pinnedSessions.set(session.key, session);
    }
    return observeLease(lease, () => {
      if (--session.open > 0 || this.#pinnedSessions.get(session.key) !== session) return;
      this.#pinnedSessions.delete(session.key);
      this.#touch(session, this.#now());
    });
  }

  /** Deletes up to `limit` expired sessions, oldest first. */
  #expire(now: number, limit: number): void {
    for (let i = 0; i < limit; i++) {
      const { first } = this.#sessions;
      if (first === undefined || !this.#isExpired(first, now)) return;
      this.#delete(first);
      this.#counters.expired++;
    }
  }

  /** A lease on the session's server, if that is available. */
  readonly #pickSticky = (session: StickySession, view: PickView | undefined): Lease | undefined => {
    const { node } = session;
    const lease = super.pickNode(node, view);
    if (lease === undefined) throwIfFull(this, node, view);
    if (lease !== undefined) session.moveToken = undefined;
    else if (this.#throwsIfUnavailable && this.has(node) && !(this.movesOnlyIfDown && session.isNew))
      throw new SessionUnavailableError(node);
    return lease ?? pickInPanic(this.inner, node, view);
  };

  /**
   * Moves a session whose request went to a different server. A first attempt moves the session at once, and moves it
   * back on failure. A retry or hedge moves it only after succeeding.
   */
  #failOver(session: StickySession, lease: Lease, view: PickView | undefined): Lease {
    const { node: previousNode } = session;
    if (session.isBound && this.has(previousNode)) return lease;
    const moveToken = {};
    const defersMove = view?.isRetry === true;
    if (defersMove && this.movesOnlyIfDown && !session.isNew && this.#seemsUp(previousNode, view)) return lease;
    if (!defersMove) this.#move(session, lease.node, moveToken);
    return observeLease(lease, (result) => {
      if (this.#find(session.key) !== session) return; // the session has ended
      if (defersMove && isSuccess(result) && session.node === previousNode) this.#move(session, lease.node);
      if (session.moveToken === moveToken && !isSuccess(result) && this.has(previousNode))
        this.#move(session, previousNode);
    });
  }

  #seemsUp(node: string, view: PickView | undefined): boolean {
    const state = this.innerStateOf(node);
    return state !== undefined && isUp(state.reasons) && view?.unreachable?.has(node) !== true;
  }

  #start(key: string, node: string, now: number): StickySession {
    if (this.#size === this.#maxSessions) {
      this.#delete(this.#sessions.first ?? this.#pinnedSessions.first!);
      this.#counters.evicted++;
    }
    const session: StickySession = {
      key: copyString(key),
      node,
      usedAt: now,
      moveToken: undefined,
      open: 0,
      isNew: true,
      isBound: false,
    };
    this.#sessions.set(session.key, session);
    this.#adjustCount(node, 1);
    this.#counters.started++;
    return session;
  }

  #move(session: StickySession, node: string, moveToken?: object): void {
    this.#adjustCount(session.node, -1);
    session.node = node;
    session.moveToken = moveToken;
    this.#adjustCount(node, 1);
    this.#counters.moved++;
  }

  #delete(session: StickySession): void {
    (session.open > 0 ? this.#pinnedSessions : this.#sessions).delete(session.key);
    this.#adjustCount(session.node, -1);
  }

  #adjustCount(node: string, delta: 1 | -1): void {
    const count = (this.#sessionCounts.get(node) ?? 0) + delta;
    if (count === 0) this.#sessionCounts.delete(node);
    else this.#sessionCounts.set(node, count);
  }
}

/** A key as a string, which is empty for no key. @throws InvalidOptionError */
function keyOf(key: unknown, name = 'the result of key'): string {
  if (typeof key === 'string') return key;
  if (key === undefined || key === null) return '';
  if (typeof key === 'bigint' || (typeof key === 'number' && !Number.isNaN(key))) return String(key);
  throw new InvalidOptionError(name, checkSync('key', key), 'a string, a number or undefined');
}

/** The form in which a key is stored. If two hashes collide, their sessions only share a server. */
function storedKey(key: string | number): string {
  const text = String(key);
  return text.length > MAX_KEY_LENGTH ? `#${hashKey32(text, 1)} ${hashKey32(text, 2)} ${text.length}` : text;
}

function isSuccess(result: RequestResult | undefined): boolean {
  return result?.failed !== true && result?.aborted !== true;
}

/**
 * Makes an independent copy of a string. In V8 a substring points into its parent, so storing a key would otherwise
 * keep the whole request header in memory.
 */
function copyString(key: string): string {
  return key.split('').join('');
}
