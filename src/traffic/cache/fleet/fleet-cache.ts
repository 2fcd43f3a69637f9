import { evictOldest } from '../../../base/collections/evict.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { InvalidOptionError, isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import {
  checkFunction,
  checkList,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  pickOptions,
} from '../../../base/core/options.js';
import { onErrorIn, reporter, type Report, type ReportOptions } from '../../../base/core/report.js';
import { checkClock } from '../../../base/core/system.js';
import type { Transport } from '../../../base/core/transport.js';
import { HashRing } from '../../../base/hashing/ring.js';
import { backOffMs } from '../../../base/waiting/index.js';
import { openRequests, type Requests } from '../../../io/requests/request.js';
import { followEndpoints, sourceReporter } from '../../balancer/endpoints/follow-endpoints.js';
import type { Endpoint } from '../../health/endpoint.js';
import { Cache } from '../cache.js';
import {
  CACHE_KEYS,
  type CacheOptions,
  type CacheStatus,
  type FetchOptions,
  type LoadContext,
  type Loader,
} from '../options.js';
import { Copies, type Answer } from './copies.js';

/** Options of {@link FleetCache}. The options of `Cache` apply to the keys that this member owns. */
export interface FleetCacheOptions<Value> extends Omit<CacheOptions<string, Value>, 'load' | 'onError'>, ReportOptions {
  /** Loads the value of a key. The value must be plain data that the transport can send. */
  readonly load: Loader<string, Value>;
  /** Connects this member with the others. It stays open when the cache is closed. */
  readonly transport: Transport;
  /**
   * The ids of all members, including this one; or a source, such as a registry, that yields the whole list on each
   * change. Endpoint weights apply: a member of weight 2 owns twice as many keys.
   */
  readonly members: readonly NodeId[] | AsyncIterable<readonly NodeId[] | readonly Endpoint[]>;
  /**
   * The name of the transport channel that the cache uses. Caches that share a transport need different names.
   *
   * @defaultValue `'cache'`
   */
  readonly channelName?: string;
  /**
   * How long a member caches a value that it got from the key's owner, in milliseconds. After that it still returns the
   * value for up to `ownerTimeoutMs` while it asks again. The value can be stale for that much longer than at the
   * owner. A delete removes it at once.
   *
   * @defaultValue 1000: a hot key costs its owner one request a second from each member. By default, a copy is never used
   * for longer than `ttlMs` and `staleWhileRevalidateMs` allow
   */
  readonly hotTtlMs?: number;
  /**
   * How long to wait for the owner of a key before this member loads the value by itself, in milliseconds. If the owner
   * takes longer to load a value, both members load it.
   *
   * @defaultValue 2000
   */
  readonly ownerTimeoutMs?: number;
}

/** The contents and counters of a {@link FleetCache}. */
export interface FleetCacheStatus {
  /** The ids of all members that this member knows of. */
  readonly members: readonly NodeId[];
  /** The cache of values that this member loaded: its own keys, and keys whose owner was unreachable. */
  readonly own: CacheStatus;
  /** The cache of values fetched from other members. */
  readonly hot: CacheStatus;
  /** How often this member loaded a value itself because the owner did not answer. */
  readonly ownersAway: number;
  /** Members that have not confirmed all deletes yet. */
  readonly behind: readonly NodeId[];
}

/** How long a member may be away before the process is warned, in milliseconds. */
const RESTART_MS = 10_000;

/**
 * A cache that several processes share. Consistent hashing assigns each key to one owner. Other members ask the owner
 * and cache its answer briefly. So the fleet loads each key once, and its capacity is the sum of all members.
 *
 * A member that cannot reach the owner reports the error and loads the value itself. A delete goes to every member. Do
 * not use it for values that must never be stale: a disconnected member serves its values until `ttlMs` expires.
 *
 * A lookup costs one network request unless this member owns the key or fetched it recently.
 */
export class FleetCache<Value> implements AsyncDisposable {
  readonly #id: NodeId;
  readonly #ring = new HashRing();
  readonly #own: Cache<string, Value>;
  readonly #hot: Copies<Value>;
  readonly #options: CacheOptions<string, Value>;
  readonly #requests: Requests;
  readonly #deletes: Deletes;
  readonly #following = new AbortController();
  readonly #clock: Clock;
  readonly #warnsOnly: boolean;
  /** Since when owners have not answered. */
  readonly #awaySince = new Map<NodeId, number>();
  readonly #onError: (error: unknown) => void;
  #ownersAway = 0;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `channel-in-use` when another cache has this channel of the transport
   */
  constructor(options: FleetCacheOptions<Value>) {
    const { transport, members, load, channelName = 'cache' } = checkOptions('options', options);
    checkOptionKeys('FleetCache', options, `${CACHE_KEYS} transport members channelName hotTtlMs ownerTimeoutMs`);
    const report = reporter(options, 'a fleet cache could not load a value or reach a member');
    const onError = (error: unknown): void => {
      if (!this.#following.signal.aborted) report(error); // after `close`, all requests fail
    };
    checkFunction('load', load, 'a function that loads the value of a key');
    if (typeof (transport as Partial<typeof transport> | undefined)?.channel !== 'function')
      throw new InvalidOptionError('transport', transport, 'a transport');
    const timeoutMs = checkNumber('ownerTimeoutMs', options.ownerTimeoutMs ?? 2000, { min: 1, integer: false });
    const clock = checkClock(options.clock);
    this.#id = transport.id;
    this.#onError = onError;
    this.#clock = clock;
    this.#warnsOnly = !onErrorIn(options) && options.log === undefined;
    this.#options = { ...pickOptions(options, CACHE_KEYS), onError };
    this.#own = new Cache(this.#options);
    const ask = this.#ask.bind(this);
    this.#hot = new Copies(this.#options, { clock, hotTtlMs: options.hotTtlMs, ownerTimeoutMs: timeoutMs, ask });
    if (!isSource(members)) for (const id of checkList('members', members, 'ids')) this.#ring.add(id);
    this.#requests = openRequests(transport.channel(channelName), {
      clock,
      timeoutMs,
      onError,
      handler: (body, { from, signal }) => this.#serve(body, from, signal),
    });
    this.#deletes = new Deletes({
      clock,
      random: options.random,
      onError,
      tell: (member, keys) => this.#requests.request(member, { type: 'forget', keys }),
    });
    this.#list(this.#ring.nodes);
    if (isSource(members)) void this.#follow(members, sourceReporter(options, members));
  }

  /**
   * The value of a key, from this member or the owner of the key; `undefined` when it does not exist.
   *
   * @throws the error of `load` if it fails on this member; QuorateError with code `load-failed` if it fails on the
   * key's owner; the signal's reason if it aborts
   */
  async fetch(key: string, options?: FetchOptions): Promise<Value | undefined> {
    return this.#ownerOf(key) === this.#id ? this.#own.fetch(key, options) : this.#hot.fetch(key, options);
  }

  /**
   * Removes a key from every member. Call it after the source data has changed. Resolves when all reachable members
   * have removed the key. Unreachable members are retried at least once a second. A member that is not listed gets the
   * delete when it is listed again.
   */
  async delete(key: string): Promise<void> {
    const owner = this.#ownerOf(key);
    const text = String(key); // members refuse a number, with all keys in its request
    const keys = new Set([text]);
    // The owner first: else another could ask it again before it knows, and keep the old value.
    if (owner !== this.#id) await this.#deletes.tell(owner, keys);
    this.#forget([text]);
    this.#deletes.record(text);
    const others = this.#ring.nodes.filter((id) => id !== owner && id !== this.#id);
    await Promise.all(others.map((id) => this.#deletes.tell(id, keys)));
  }

  /** Returns the current size and the counters. */
  status(): FleetCacheStatus {
    return {
      members: this.#ring.nodes,
      own: this.#own.status(),
      hot: this.#hot.cache.status(),
      ownersAway: this.#ownersAway,
      behind: this.#deletes.behind,
    };
  }

  /** Stops serving other members, which then load this member's keys themselves. Safe to call twice. */
  async close(): Promise<void> {
    this.#following.abort();
    this.#deletes.close();
    await this.#requests.close();
  }

  /** The same as {@link FleetCache.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** This member while no list has come yet. */
  #ownerOf(key: string): NodeId {
    return this.#ring.get(key) ?? this.#id;
  }

  async #ask(key: string, { signal }: LoadContext): Promise<Answer<Value>> {
    if (typeof key !== 'string') return this.#answer(key, signal);
    const owner = this.#ownerOf(key);
    try {
      const answer = await this.#requests.request(owner, { type: 'fetch', key }, { signal });
      this.#awaySince.delete(owner);
      return parseAnswer(answer) as Answer<Value>;
    } catch (error) {
      if (signal.aborted || isQuorateError(error, 'load-failed')) throw error;
      this.#ownersAway++;
      if (!(this.#warnsOnly && this.#mayBeRestarting(owner, error))) this.#onError(error);
      return this.#answer(key, signal);
    }
  }

  /** A member that starts or restarts is not worth a warning of the process. */
  #mayBeRestarting(owner: NodeId, error: unknown): boolean {
    if (!isQuorateError(error, 'unreachable') && !isQuorateError(error, 'connection-lost')) return false;
    const now = this.#clock.now();
    if (!this.#awaySince.has(owner)) {
      for (const id of this.#awaySince.keys()) if (!this.#ring.nodes.includes(id)) this.#awaySince.delete(id);
      this.#awaySince.set(owner, now);
    }
    return now - this.#awaySince.get(owner)! < RESTART_MS;
  }

  /** Never asks another member, also for keys of which this one is not the owner: members may disagree about that for a while. */
  async #serve(body: unknown, from: NodeId, signal: AbortSignal): Promise<unknown> {
    const request = parseRequest(body);
    this.#deletes.meet(from);
    if (request.type === 'forget') return this.#forget(request.keys);
    try {
      return await this.#answer(request.key, signal);
    } catch (error) {
      if (!signal.aborted) this.#onError(error);
      throw new QuorateError('load-failed', `the key's owner, ${this.#id}, could not load it; see that member's log`);
    }
  }

  /** A value of this member's own cache, with the rest of its lifetime. */
  async #answer(key: string, signal: AbortSignal): Promise<Answer<Value>> {
    const { ttlMs, staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = this.#options;
    const fetched = this.#own.fetch(key, { signal });
    const before = { ...this.#own.entryOf(key) }; // a refresh in the background may replace it at once
    const value = await fetched;
    if (value === undefined) return {};
    if (typeof ttlMs !== 'function') return { value };
    const entry = [this.#own.entryOf(key), before].find((one) => one?.value === value);
    const leftMs = (entry?.freshUntil ?? Infinity) + staleWhileRevalidateMs - this.#clock.now();
    const replacesError = leftMs <= 0 && staleIfErrorMs > 0; // without a copy, each fetch would reach the failing source
    return Number.isFinite(leftMs) && !replacesError ? { value, leftMs } : { value };
  }

  #forget(keys: readonly string[] | null): void {
    for (const cache of [this.#own, this.#hot.cache]) {
      if (keys === null) cache.clear();
      else for (const key of keys.flatMap(formsOf)) cache.delete(key as string);
    }
  }

  #list(members: readonly NodeId[]): void {
    this.#deletes.list(members.filter((id) => id !== this.#id));
  }

  async #follow(members: Parameters<typeof followEndpoints>[1], onError: Report): Promise<void> {
    const { signal } = this.#following;
    const onEndpoints = (endpoints: readonly Endpoint[]): void => this.#list(endpoints.map(({ node }) => node));
    try {
      await followEndpoints(this.#ring, members, { signal, onError, onEndpoints });
    } catch (error) {
      if (!signal.aborted) onError(error);
    }
  }
}

function isSource(members: unknown): members is Parameters<typeof followEndpoints>[1] {
  return typeof (Object(members) as Partial<AsyncIterable<unknown>>)[Symbol.asyncIterator] === 'function';
}

/** What members ask each other: the value of a key, or to forget keys; `null` stands for all. */
type FleetRequest =
  | { readonly type: 'fetch'; readonly key: string }
  | { readonly type: 'forget'; readonly keys: readonly string[] | null };

/** @throws MalformedError */
function parseRequest(body: unknown): FleetRequest {
  const { type, key, keys } = Object(body) as Readonly<Record<string, unknown>>;
  if (type === 'fetch' && typeof key === 'string') return { type, key };
  if (type === 'forget' && (keys === null || (Array.isArray(keys) && keys.every((one) => typeof one === 'string'))))
    return { type, keys };
  throw new MalformedError('the message is not a FleetCache request; give the cache its own channelName');
}

/** @throws MalformedError */
function parseAnswer(body: unknown): Answer<unknown> {
  const { value, leftMs } = Object(body) as Answer<unknown>;
  if (typeof body === 'object' && body !== null) return Number.isFinite(leftMs) ? { value, leftMs } : { value };
  throw new MalformedError("the key's owner sent an invalid answer; give the cache its own channelName");
}

/** Beyond so many a member forgets everything instead. */
const MOST_KEYS = 1000;
/** How many guests, and how many former members, are remembered. */
const MOST_UNLISTED = 100;
/** Pauses do not grow: a member that comes back serves deleted values until it is asked again. */
const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 1000 };

/** What {@link Deletes} works with. */
interface DeletesOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks a member to forget keys, `null` for all, and waits until it did. */
  readonly tell: (member: NodeId, keys: readonly string[] | null) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

/** Makes every member forget what was deleted. A member that does not confirm is asked again within a second. */
class Deletes {
  readonly #options: DeletesOptions;
  /** What members have not confirmed; `null` stands for all keys. */
  readonly #missed = new Map<NodeId, Set<string> | null>();
  #members: ReadonlySet<NodeId> = new Set();
  /** Unlisted processes that have sent a request: by their own lists they may own keys. */
  readonly #guests = new Set<NodeId>();
  /** The last keys that this member has deleted, and how many it has deleted in all. */
  readonly #recent: string[] = [];
  #count = 0;
  /** That count at the time when a member left the list, if it had confirmed all. */
  readonly #leftAt = new Map<NodeId, number>();
  #cancel: Cancel | null = null;
  #closed = false;

  constructor(options: DeletesOptions) {
    this.#options = options;
  }

  /** The members that have not confirmed all. */
  get behind(): readonly NodeId[] {
    return [...this.#missed.keys()];
  }

  /** Sets the other members. Those that are new or back get what was deleted without them. */
  list(members: readonly NodeId[]): void {
    const before = this.#members;
    this.#members = new Set(members);
    for (const id of before) if (!this.#members.has(id) && !this.#missed.delete(id)) this.#leftAt.set(id, this.#count);
    for (const id of members) {
      const count = before.has(id) ? 0 : this.#count - (this.#leftAt.get(id) ?? 0);
      if (count > 0) void this.tell(id, count > MOST_KEYS ? null : new Set(this.#recent.slice(-count)));
      this.#leftAt.delete(id);
      this.#guests.delete(id);
    }
    evictOldest(this.#leftAt, MOST_UNLISTED);
  }

  /** A process has sent a request. */
  meet(id: NodeId): void {
    if (!this.#members.has(id)) evictOldest(this.#guests.add(id), MOST_UNLISTED);
  }

  /** Keeps a delete for later members, and sends it to each guest once. */
  record(key: string): void {
    this.#count++;
    if (this.#recent.push(key) > MOST_KEYS) this.#recent.shift();
    for (const id of this.#guests) this.#options.tell(id, [key]).catch(() => this.#guests.delete(id));
  }

  /** Resolves when the member has confirmed, or could not. */
  async tell(member: NodeId, keys: ReadonlySet<string> | null): Promise<void> {
    try {
      await this.#options.tell(member, keys && [...keys]);
    } catch (error) {
      if (this.#closed) return;
      if (this.#members.has(member)) this.#miss(member, keys);
      else this.#leftAt.delete(member);
      this.#options.onError(error);
    }
  }

  close(): void {
    this.#closed = true;
    this.#cancel?.();
  }

  #miss(member: NodeId, keys: ReadonlySet<string> | null): void {
    const missed = this.#missed.get(member);
    const all = missed === null || keys === null ? null : new Set([...(missed ?? []), ...keys]);
    this.#missed.set(member, all !== null && all.size > MOST_KEYS ? null : all);
    const { clock, random } = this.#options;
    this.#cancel ??= clock.after(backOffMs(BACK_OFF, 1, random), () => void this.#retry());
  }

  async #retry(): Promise<void> {
    this.#cancel = null;
    const missed = [...this.#missed];
    this.#missed.clear();
    await Promise.all(missed.map(([member, keys]) => this.tell(member, keys)));
  }
}

/** A key as a string and as a number, if it is an id that programs have in both forms. */
function formsOf(key: unknown): readonly unknown[] {
  if (typeof key === 'number') return [key, String(key)];
  return typeof key === 'string' && String(Number(key)) === key ? [key, Number(key)] : [key];
}
