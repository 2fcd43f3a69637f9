/**
 * A cache shared by several processes (members). Each key has one owner, which loads the value into its main cache.
 * Other members fetch the value from the owner, and keep a short-lived copy in their hot cache.
 */
import { applyingTo } from '../../../balancer/endpoints/follow-endpoints.ts';
import type { Clock } from '../../../core/clock.ts';
import { isEncodableText } from '../../../core/codec/utf8.ts';
import { packTypes, unpackTypes } from '../../../core/codec/value-types.ts';
import { InvalidOptionError, isQuorateError, MalformedError, QuorateError } from '../../../core/errors.ts';
import { listMembers, type FixedMembers, type ListedMember } from '../../../core/members.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { resolveOnError, type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import type { Transport } from '../../../core/transport.ts';
import { onAbort, Lifetime } from '../../../core/waiting/index.ts';
import { HashRing } from '../../../hashing/ring.ts';
import { checkMember } from '../../../host/driver/members.ts';
import { MemberList } from '../../../host/members/member-list.ts';
import { isMemberSource, type Members } from '../../../host/members/member-source.ts';
import { PeerWaits } from '../../../host/members/peer-waits.ts';
import type { ReadyOptions } from '../../../host/requests/ready-options.ts';
import { ChannelRequests } from '../../../host/requests/request.ts';
import type { RequestContext } from '../../../host/requests/serve.ts';
import { Cache } from '../cache.ts';
import { CACHE_KEYS, type CacheOptions, type CacheStatus, type FetchOptions, type Loader } from '../options.ts';
import { HotCache, type OwnerResponse } from './hot-cache.ts';
import { Invalidator } from './invalidator.ts';

/**
 * Options of {@link FleetCache}. The options of `Cache` apply to the keys that this member owns. There is no `onEvict`,
 * because values are plain data, of which several members hold copies.
 */
export interface FleetCacheOptions<Value>
  extends Omit<CacheOptions<string, Value>, 'load' | 'ttlMs' | 'onError' | 'onEvict'>, ReportOptions {
  /**
   * How long a value is fresh, in milliseconds: a number, or a function of value and key. It is required, because it
   * limits how long a disconnected member serves a deleted value. Pass `Infinity` if values never change.
   */
  readonly ttlMs: number | ((value: Value, key: string) => number);
  /** Loads the value of a key. The value must be plain data that the transport can send, and may contain dates. */
  readonly load: Loader<string, Value>;
  /** Connects this member with the others. It stays open when the cache is closed. */
  readonly transport: Transport;
  /**
   * All members, including this one: their addresses by id; their ids; or a source, such as a registry, that yields the
   * whole list on each change. An id of the form `host:port` or a URL is dialed, unless the transport has an address
   * for it. Endpoint weights apply: a member of weight 2 owns twice as many keys.
   */
  readonly members: Members;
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
   * @defaultValue 1000: a hot key costs its owner one request a second from each member. By default, a copy is never
   *   used for longer than `ttlMs` and `staleWhileRevalidateMs` allow
   */
  readonly hotTtlMs?: number;
  /**
   * How long to wait for the owner of a key before this member loads the value by itself, in milliseconds. If the owner
   * takes longer to load a value, both members load it.
   *
   * A value that you set limits the whole wait, even if the owner answers pings.
   *
   * @defaultValue 2000 since the owner's last sign of life, so that members share a slow load up to `loadTimeoutMs`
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

/** How long a member may be unreachable before a process warning is emitted. */
const RESTART_GRACE_MS = 10_000;
/** A request to delete (`forget`) no keys. It serves as a ping, since it changes nothing. */
const PING = { type: 'forget', keys: [] };
/** How many requests may be open in each direction. Beyond that, a member loads other members' keys itself. */
const MAX_REQUESTS = 100_000;
/** How often a waiting delete checks whether a connection attempt has failed. */
const POLL_MS = 50;

/**
 * A cache that several processes share. Consistent hashing assigns each key to one owner. Other members ask the owner
 * and cache its answer briefly. So the fleet loads each key once, and its capacity is the sum of all members.
 *
 * A member that cannot reach the owner reports the error and loads the value itself. A delete goes to every member. Do
 * not use it for values that must never be stale: a disconnected member serves its values until `ttlMs` expires.
 *
 * A lookup costs one network request unless this member owns the key or fetched it recently.
 *
 * - If `close()` cannot deliver a large backlog within a second, the members clear their caches instead.
 * - A job that only deletes keys need not register: `delete` waits for the first list, and `close()` waits up to three
 *   seconds for confirmations.
 * - Members keep the owner's answer for a second, and up to two more while they ask again, but never for longer than
 *   `ttlMs`. If `ttlMs` is a function, copies expire with the owner's value.
 *
 * Several members hold copies of a value, so there is no `onEvict`, `has` or `keys`.
 */
export class FleetCache<Value> implements AsyncDisposable {
  readonly #id: NodeId;
  readonly #ring = new HashRing();
  readonly #main: Cache<string, Value>;
  readonly #hot: HotCache<Value>;
  readonly #options: CacheOptions<string, Value>;
  readonly #requests: ChannelRequests;
  readonly #members: MemberList;
  readonly #waits: PeerWaits;
  readonly #ownerTimeoutMs: number;
  /** How often a slow owner is pinged; `null` if `ownerTimeoutMs` limits the whole wait. */
  readonly #pingMs: number | null;
  /** Whether a message can be lost while its peer stays connected. */
  readonly #mayLoseMessages: boolean;
  readonly #invalidator: Invalidator;
  readonly #clock: Clock;
  readonly #reportsAsWarning: boolean;
  /** When each unreachable owner first failed to respond. */
  readonly #unreachableSince = new Map<NodeId, number>();
  readonly #onError: (error: unknown) => void;
  readonly #report: (error: unknown) => void;
  #ownerFailures = 0;
  /** The number of running calls of `delete` and `clear`. */
  #invalidations = 0;
  /** The wait for the first member list. All deletes share it, so a discovery outage delays them only once. */
  #firstListWait: Promise<void> | undefined;
  readonly #lifetime = new Lifetime('the fleet cache');
  /** Whether `close` has finished waiting, so that no delete is sent or received. */
  #hasLeft = false;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `channel-in-use` when another cache has this channel of the transport
   */
  constructor(options: FleetCacheOptions<Value>) {
    const { transport, members, channelName = 'cache' } = options;
    checkOptionKeys('FleetCache', options, `${CACHE_KEYS} transport members channelName hotTtlMs ownerTimeoutMs`);
    this.#report = new Reporter(options).failures('a fleet cache could not load a value or reach a member');
    const onError = (error: unknown): void => {
      if (!this.#lifetime.isClosed) this.#report(error); // after `close`, all requests fail
    };
    if ((options.ttlMs as unknown) === undefined)
      throw new InvalidOptionError(
        'ttlMs',
        undefined,
        'set, since it limits how long a member that missed a delete serves the old value',
      );
    const timeoutMs = checkNumber('ownerTimeoutMs', options.ownerTimeoutMs ?? 2000, { min: 1, integer: false });
    const clock = options.clock ?? systemClock;
    this.#id = transport.id;
    this.#onError = onError;
    this.#clock = clock;
    this.#waits = new PeerWaits(clock, POLL_MS);
    this.#ownerTimeoutMs = timeoutMs;
    this.#reportsAsWarning = !resolveOnError(options) && options.log === undefined;
    this.#options = { ...pickOptions(options, CACHE_KEYS), onError };
    this.#main = new Cache(this.#options);
    const fetchFromOwner = this.#fetchFromOwner.bind(this);
    this.#hot = new HotCache(this.#options, {
      clock,
      hotTtlMs: options.hotTtlMs,
      ownerTimeoutMs: timeoutMs,
      fetchFromOwner,
    });
    const listed = isMemberSource(members) ? [] : readMembers(members, transport);
    for (const { id } of listed) this.#ring.add(id);
    const channel = transport.channel(channelName);
    this.#pingMs = options.ownerTimeoutMs === undefined ? timeoutMs / 2 : null;
    this.#mayLoseMessages = !channel.supports.ordered;
    this.#requests = new ChannelRequests(channel, {
      clock,
      timeoutMs,
      maxPending: MAX_REQUESTS,
      maxServing: MAX_REQUESTS,
      onError,
      handler: (body, context) => this.#serve(body, context),
    });
    this.#requests.onPeerUp.add(() => this.#waits.wake());
    this.#invalidator = new Invalidator({
      clock,
      random: options.random,
      onError,
      onSettled: () => this.#waits.wake(),
      sendDelete: (member, keys) => this.#requests.request(member, { type: 'forget', keys }),
      connecting: (member) => this.#awaitConnection(transport, member),
    });
    const onChange = (peers: readonly NodeId[]): void => {
      this.#invalidator.setMembers(peers, this.#members.isKnown);
      this.#waits.wake();
    };
    this.#members = new MemberList({ name: 'the cache', clock, transport, reporting: options, onChange });
    if (isMemberSource(members)) this.#members.follow(members, { updateRing: applyingTo(this.#ring) });
    else this.#members.set(listed);
  }

  /**
   * Resolves when the list of members is known. Until then, this member loads every key itself. It does not wait for
   * the other members, which may be down.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`; ClosedError; the signal's reason
   */
  ready(options?: ReadyOptions): Promise<void> {
    return this.#members.source.ready(options);
  }

  /**
   * The value of a key, from this member or the owner of the key; `undefined` when it does not exist.
   *
   * @throws the error of `load` if it fails on this member; QuorateError with code `load-failed` if it fails on the
   * key's owner; the signal's reason if it aborts. In each case, `staleIfErrorMs` may allow an expired value instead
   */
  async fetch(key: string, options?: FetchOptions): Promise<Value | undefined> {
    checkKey(key);
    if (this.#hasLeft) this.#main.delete(key); // the deletes of other members no longer arrive
    const isLocal = this.#hasLeft || this.#ownerOf(key) === this.#id;
    return isLocal ? this.#main.fetch(key, options) : this.#hot.fetch(key, options);
  }

  /**
   * Removes a key from every member. Call it after the source data has changed. Resolves when all reachable members
   * have removed the key. Unreachable members are retried at least once a second. A member that is not listed gets the
   * delete when it is listed again. Concurrent deletes share requests.
   *
   * A silent member delays a delete by `ownerTimeoutMs`, and later ones by 50 to 100 ms until it responds again.
   * Deletes also wait up to `ownerTimeoutMs` for a connection that is being opened, and for the first list of a source.
   */
  async delete(key: string): Promise<void> {
    checkKey(key);
    await this.#invalidate([key], () => this.#deleteEverywhere(key));
  }

  async #deleteEverywhere(key: string): Promise<void> {
    const owner = this.#ownerOf(key);
    const keys = [key];
    // Delete at the owner first. Otherwise another member could fetch the old value from it and cache it again.
    if (owner !== this.#id) await this.#invalidator.sendDelete(owner, keys);
    this.#deleteLocal(keys);
    this.#invalidator.record(key);
    const others = this.#ring.nodes.filter((id) => id !== owner && id !== this.#id);
    await Promise.all(others.map((id) => this.#invalidator.sendDelete(id, keys)));
  }

  /** Removes all keys from every member. Members that are unreachable are treated as by {@link FleetCache.delete}. */
  async clear(): Promise<void> {
    await this.#invalidate(null, () => this.#clearEverywhere());
  }

  async #clearEverywhere(): Promise<void> {
    // Twice: during the first round, a member may copy an old value from an owner that has not cleared yet.
    for (let round = 0; round < 2; round++) {
      this.#deleteLocal(null);
      this.#invalidator.record(null);
      const others = this.#ring.nodes.filter((id) => id !== this.#id);
      await Promise.all(others.map((id) => this.#invalidator.sendDelete(id, null)));
    }
  }

  /** Runs `send` once the members are known, and makes `close` wait for it. */
  async #invalidate(keys: readonly string[] | null, send: () => Promise<void>): Promise<void> {
    if (this.#hasLeft) {
      const problem = 'the cache is closed, so other members keep their old values; close it after your servers';
      return this.#report(new QuorateError('closed', problem));
    }
    this.#invalidations++;
    try {
      if (!this.#members.isKnown) {
        this.#deleteLocal(keys);
        await (this.#firstListWait ??= this.#awaitFirstList());
      }
      await send();
    } finally {
      this.#invalidations--;
      this.#waits.wake();
    }
  }

  async #awaitFirstList(): Promise<void> {
    const isKnown = (): boolean => this.#members.isKnown;
    const hasWaited = await this.#waits.untilOrTimeout(isKnown, () => {}, this.#ownerTimeoutMs);
    const problem = 'members has yielded no complete list yet, so deletes are delayed; check service discovery';
    if (hasWaited && !isKnown()) this.#onError(new QuorateError('unreachable', problem));
  }

  #awaitConnection(transport: Transport, member: NodeId): Promise<unknown> | undefined {
    const hasEnded = (): boolean => !isConnecting(transport, member);
    return hasEnded() ? undefined : this.#waits.untilOrTimeout(hasEnded, () => {}, this.#ownerTimeoutMs);
  }

  /** Returns the current size and the counters. */
  status(): FleetCacheStatus {
    return {
      members: this.#ring.nodes,
      own: this.#main.status(),
      hot: this.#hot.cache.status(),
      ownersAway: this.#ownerFailures,
      behind: this.#invalidator.behind,
    };
  }

  /**
   * Stops serving other members, which then load this member's keys themselves. First waits up to three seconds for
   * unconfirmed deletes, and reports `unreachable` if any remain. A member for which a large backlog is left after one
   * second clears its whole cache instead. Afterwards `fetch` always calls `load`, and `delete` and `clear` report
   * `closed`. Safe to call twice.
   */
  async close(): Promise<void> {
    await this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    this.#invalidator.prepareClose();
    const isConfirmed = (): boolean => this.#invalidations === 0 && this.#invalidator.isConfirmed;
    const hasWaited = !isConfirmed() && (await this.#waits.untilOrTimeout(isConfirmed, () => {}));
    const problem =
      'the cache closed with unconfirmed deletes, so members may serve old values; set ttlMs to limit that';
    if (hasWaited && !isConfirmed()) this.#report(new QuorateError('unreachable', problem));
    this.#hasLeft = true;
    this.#waits.end();
    this.#invalidator.close();
    this.#members.close();
    await this.#requests.close();
  }

  /** The same as {@link FleetCache.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the key's owner, or this member if no member list has arrived yet. */
  #ownerOf(key: string): NodeId {
    return this.#ring.get(key) ?? this.#id;
  }

  async #fetchFromOwner(key: string, signal: AbortSignal, wantsExpired: boolean): Promise<OwnerResponse<Value>> {
    const owner = this.#ownerOf(key);
    try {
      // Previous release: without `readsDates`, an owner of version 1.1.0 does not encode dates.
      const body = { type: 'fetch', key, readsDates: true, ...(wantsExpired && { wantsExpired }) };
      const response = await this.#request(owner, body, signal);
      this.#unreachableSince.delete(owner);
      return parseResponse(response) as OwnerResponse<Value>;
    } catch (error) {
      if (signal.aborted || isQuorateError(error, 'load-failed')) throw error;
      this.#ownerFailures++;
      if (!(this.#reportsAsWarning && this.#mayBeRestarting(owner, error))) this.#onError(error);
      return this.#fetchLocal(key, signal);
    }
  }

  /**
   * Requests a key from its owner. By default, a slow owner is pinged, and the wait continues while it responds, so
   * that a slow load is not mistaken for a dead owner.
   */
  async #request(owner: NodeId, body: object, signal: AbortSignal): Promise<unknown> {
    const [requests, timeoutMs] = [this.#requests, this.#pingMs];
    if (timeoutMs === null) return requests.request(owner, body, { signal });
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const requestAbort = new AbortController();
    const unwatch = onAbort(signal, () => requestAbort.abort(signal.reason));
    const ping = (): void => {
      const options = { timeoutMs, signal: requestAbort.signal };
      // Repeat the request too, in case it or its response was lost.
      if (this.#mayLoseMessages) requests.request(owner, body, options).then(resolve, () => {});
      requests.request(owner, PING, options).then(() => {
        if (!requestAbort.signal.aborted) cancelPing = this.#clock.after(timeoutMs, ping);
      }, reject);
    };
    let cancelPing = this.#clock.after(timeoutMs, ping);
    const maxWaitMs = 2 * timeoutMs + (this.#options.loadTimeoutMs ?? 30_000);
    requests.request(owner, body, { timeoutMs: maxWaitMs, signal: requestAbort.signal }).then(resolve, reject);
    try {
      return await promise;
    } finally {
      cancelPing();
      unwatch();
      requestAbort.abort(null); // `null` avoids creating an AbortError and its stack trace
    }
  }

  /** Whether the owner has been unreachable only briefly. A start or restart should not cause a process warning. */
  #mayBeRestarting(owner: NodeId, error: unknown): boolean {
    if (!isQuorateError(error, 'unreachable') && !isQuorateError(error, 'connection-lost')) return false;
    const now = this.#clock.now();
    if (!this.#unreachableSince.has(owner)) {
      for (const id of this.#unreachableSince.keys())
        if (!this.#ring.nodes.includes(id)) this.#unreachableSince.delete(id);
      this.#unreachableSince.set(owner, now);
    }
    return now - this.#unreachableSince.get(owner)! < RESTART_GRACE_MS;
  }

  /**
   * Handles a peer's request. Never forwards it, even for another member's key, because members may temporarily
   * disagree about ownership.
   */
  async #serve(body: unknown, context: RequestContext): Promise<unknown> {
    const request = parseRequest(body);
    this.#invalidator.markSeen(context.from);
    if (request.type === 'forget') return this.#deleteLocal(request.keys);
    const expired = request.wantsExpired ? this.#expiredResponse(request.key) : undefined;
    if (expired !== undefined) return this.#reply(context, packTypes(expired));
    const { signal } = context;
    const response = await this.#fetchLocal(request.key, signal).catch((error: unknown) => {
      if (!signal.aborted) this.#onError(error);
      throw new QuorateError('load-failed', `the key's owner, ${this.#id}, could not load it; see that member's log`);
    });
    return this.#reply(context, packTypes(response));
  }

  /** Sends a response. @throws QuorateError with code `not-encodable` if the transport's codec rejects it */
  #reply(context: RequestContext, response: object): object {
    try {
      this.#requests.tryReply(context, response);
      return response;
    } catch (cause) {
      const message = `a cached value cannot be shared, so each member loads it: ${reasonOf(cause)}`;
      const error = new QuorateError('not-encodable', message, { cause });
      this.#onError(error);
      throw error;
    }
  }

  /** The key's expired value, if a fetch would wait for a load, and return that value if the load failed. */
  #expiredResponse(key: string): OwnerResponse<Value> | undefined {
    const { staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = this.#options;
    const entry = this.#main.entryOf(key);
    const staleMs = this.#clock.now() - (entry?.freshUntil ?? Infinity);
    if (entry?.value === undefined || staleMs < staleWhileRevalidateMs || staleMs >= staleIfErrorMs) return undefined;
    return { value: entry.value as Value, isExpired: true, ...this.#usablePeriod(-staleMs) };
  }

  /** The field that tells other members how long a value may stand in for a failed load. */
  #usablePeriod(freshMs: number): Pick<OwnerResponse<Value>, 'usableMs'> {
    const { staleIfErrorMs = 0 } = this.#options;
    const usableMs = freshMs + staleIfErrorMs;
    return staleIfErrorMs > 0 && Number.isFinite(usableMs) ? { usableMs } : {};
  }

  /** Fetches a value from this member's main cache, with its remaining lifetime. */
  async #fetchLocal(key: string, signal: AbortSignal): Promise<OwnerResponse<Value>> {
    const { ttlMs, staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = this.#options;
    const fetched = this.#main.fetch(key, { signal });
    // Copy the entry, because a background refresh may overwrite it.
    const initialEntry = { ...this.#main.entryOf(key) };
    const value = await fetched;
    if (value === undefined) return {};
    const entry = [this.#main.entryOf(key), initialEntry].find((item) => item?.value === value);
    const freshMs = (entry?.freshUntil ?? Infinity) - this.#clock.now();
    const response = { value, ...this.#usablePeriod(freshMs) };
    if (typeof ttlMs !== 'function') return response;
    const remainingMs = freshMs + staleWhileRevalidateMs;
    // If a stale value is served because its load failed, omit its lifetime so that the requester caches it. Otherwise
    // each fetch would reach the failing source.
    const isStaleAfterError = remainingMs <= 0 && staleIfErrorMs > 0;
    return Number.isFinite(remainingMs) && !isStaleAfterError ? { ...response, leftMs: remainingMs } : response;
  }

  #deleteLocal(keys: readonly string[] | null): void {
    for (const cache of [this.#main, this.#hot.cache]) {
      if (keys === null) cache.clear();
      else for (const key of keys) cache.delete(key);
    }
  }
}

/** Validates fixed members. A `null` address follows the rule for a name in a list. */
function readMembers(members: FixedMembers, transport: Transport): ListedMember[] {
  return listMembers('members', members).map(({ id, address }) =>
    address === undefined || address === null ? { id } : checkMember('members', { id, address }, transport),
  );
}

/**
 * A request between members. `fetch` asks for a key's value; with `wantsExpired`, an owner that has a usable expired
 * value answers with that instead of loading. `forget` deletes keys, or all keys if `keys` is `null`.
 */
type FleetRequest =
  | { readonly type: 'fetch'; readonly key: string; readonly wantsExpired: boolean }
  | { readonly type: 'forget'; readonly keys: readonly string[] | null };

/** Validates a request from another member. @throws MalformedError */
function parseRequest(body: unknown): FleetRequest {
  const { type, key, keys, wantsExpired } = Object(body) as Readonly<Record<string, unknown>>;
  if (type === 'fetch' && typeof key === 'string') return { type, key, wantsExpired: wantsExpired === true };
  if (type === 'forget' && (keys === null || (Array.isArray(keys) && keys.every((item) => typeof item === 'string'))))
    return { type, keys };
  throw new MalformedError('the message is not a FleetCache request; give the cache its own channelName');
}

/** Validates the response of a key's owner, and restores its dates and buffers. @throws MalformedError */
function parseResponse(body: unknown): OwnerResponse<unknown> {
  unpackTypes(Object(body) as object);
  const { value, leftMs, usableMs, isExpired } = Object(body) as OwnerResponse<unknown>;
  const finite = (ms: number | undefined): number | undefined => (Number.isFinite(ms) ? ms : undefined);
  if (typeof body === 'object' && body !== null)
    return { value, leftMs: finite(leftMs), usableMs: finite(usableMs), isExpired: isExpired === true };
  throw new MalformedError("the key's owner sent an invalid answer; give the cache its own channelName");
}

/** Members exchange keys as strings, so a delete would miss a key of any other type. @throws InvalidOptionError */
function checkKey(key: string): void {
  if (typeof key !== 'string') throw new InvalidOptionError('key', key, 'a string');
  // The codec would refuse it later, together with the other deletes of its batch.
  if (!isEncodableText(key)) throw new InvalidOptionError('key', key, 'a string without lone surrogates');
}

/** Whether the transport dials a peer, and has not learned that it is down. */
function isConnecting(transport: Transport, id: NodeId): boolean {
  const peer = transport.status().peers.find((status) => status.id === id);
  return typeof peer?.address === 'string' && !peer.connected && (peer.problem?.reason ?? 'no-answer') === 'no-answer';
}
