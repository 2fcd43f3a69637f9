import { checkHandler } from '../../core/callback-results.ts';
import type { Clock } from '../../core/clock.ts';
import { isQuorateError, TimeoutError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { markCallResult } from '../../core/outcome.ts';
import type { ReportOptions } from '../../core/report.ts';
import { systemRandomId } from '../../core/system.ts';
import {
  checkSignal,
  Feed,
  sleepInBackground,
  retryForever,
  holdProcessUntil,
  withTimeout,
  Lifetime,
} from '../../core/waiting/index.ts';
import { addWork, DRAIN_MS } from '../../core/waiting/work.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { RequestError } from '../../host/requests/request.ts';
import { warnerFor, createStoreReporter } from '../coordination/background.ts';
import { checkName, requireFencing } from '../coordination/checks.ts';
import { internalsOf } from '../coordination/internals.ts';
import { checkTtl } from '../coordination/session.ts';
import type { CoordinationStore } from '../coordination/store.ts';
import { backgroundRetryOptions, retryCall, signalOf } from '../coordination/waits.ts';
import { checkLabel } from '../engine-client/strings.ts';
import { agreeOnLayout, shardOf, ShardView, type ListedOwner, type ShardMember } from './layout.ts';
import type { ShardOwnership, OwnedShard } from './ownership.ts';
import { markRun } from './restarts.ts';
import { followStore, SessionMembership, type MembershipSettings } from './term.ts';
import { Waiters } from './waiters.ts';

/** Options of {@link openShards}. */
export interface ShardsOptions extends ReportOptions, CallOptions {
  /** The name of the set of shards. Processes that use the same name share the shards. */
  readonly name: string;
  /**
   * The number of shards, up to 1,024. It cannot be changed later. About ten shards per expected process give an even
   * spread.
   */
  readonly count: number;
  /**
   * Called for each shard that this process gets, to do the shard's work. It should return soon after the shard's
   * `releasing` signal aborts. If it returns earlier, this process keeps the shard. If it throws, the error is
   * reported, and the shard is released and assigned again. A shard that keeps failing goes to another process.
   *
   * @defaultValue a function that does nothing
   */
  readonly run?: (shard: OwnedShard) => unknown;
  /** With `false` this process takes no shards and only finds their owners, as a gateway does. @defaultValue `true` */
  readonly owns?: boolean;
  /**
   * The id of this process, which others see as the owner. If you use `shardClient`, set it to the id of this process's
   * transport.
   * @defaultValue a random string
   */
  readonly id?: string;
  /** The address at which other processes can call this process. @defaultValue none */
  readonly address?: string;
  /**
   * How long the shards stay with a process that died, in milliseconds. On Linux, a restart on the same machine with the
   * same `id` or `address` frees them at once.
   *
   * @defaultValue 15000
   */
  readonly ttlMs?: number;
  /** How long a shard that moves waits for `run` and for in-flight calls, in milliseconds. @defaultValue 8000 */
  readonly drainMs?: number;
  /**
   * How long this process waits for another one to leave before it takes shards from running processes, in
   * milliseconds. In a rolling deploy, each shard then moves only once.
   *
   * @defaultValue 0
   */
  readonly joinDelayMs?: number;
  /**
   * Accepts a store without fencing tokens, where a shard may have two owners after a failover. @defaultValue `false`
   */
  readonly unsafe?: boolean;
}

/** The owners of the shards, as far as this process knows. */
export interface ShardsStatus {
  readonly members: readonly ShardMember[];
  /** The owner of each shard; `null` for a shard that has no owner. */
  readonly owners: readonly (ShardMember | null)[];
  /** The shards of this process. */
  readonly owned: readonly number[];
}

/** The process that has the shard of a key. */
export interface ShardOwner extends ShardMember {
  readonly shard: number;
  /** A fencing token, higher than that of every earlier owner. */
  readonly token: bigint;
  /** Whether the owner is this process. */
  readonly isLocal: boolean;
}

/** Options of {@link Shards.ownerOf}. */
export interface OwnerOptions extends CallOptions {
  /**
   * How long to wait while the shard has no owner, in milliseconds. @defaultValue 30000: twice the default of `ttlMs`
   */
  readonly timeoutMs?: number;
}

const MAX_SHARDS = 1024;
const OPEN_TIMEOUT_MS = 30_000;

/** The delay before a process rejoins after its store session has ended, in milliseconds. */
const REJOIN_DELAY_MS = 100;

/**
 * Spreads a fixed number of shards evenly over the processes that are alive. A shard has at most one owner, and the old
 * one stops before the new one starts. Resolves without waiting for this process to get shards. Keeps the process alive
 * until it is closed.
 *
 * A shard that fails three times in a row, over at least five seconds, goes to another process for one to eight
 * minutes. A `run` that lasts eight minutes resets the count. If such long runs fail on every process, one minute is
 * enough to reset it. If all shards fail on all processes, as when your database is down, they stay where they are.
 *
 * The keys in the store:
 *
 * - `layout`: `{"count":64,"hash":"murmur3"}`. It stays until you delete it.
 * - `members/TERM`: `{"id","address","term","run","prefers"}`. It ends with the session of its member.
 * - `owners/SHARD`: the same, without `prefers`.
 *
 * A term identifies one session of a member. The revision of an `owners` key is the token. A process has one session
 * and one watch, however many shards it owns, and a move takes two writes. Calls do not touch the store.
 *
 * @throws QuorateError with code `layout-differs` if `count` differs from the stored number of shards, or `no-fencing`
 * if the store gives no fencing tokens and `unsafe` is not set; TimeoutError if the store does not answer within 30 s;
 * InvalidOptionError
 */
export function openShards(store: CoordinationStore, options: ShardsOptions): Promise<Shards> {
  return joinShards(store, options, {});
}

/** Like {@link openShards}, for the parts that are built on shards. */
export async function joinShards(
  store: CoordinationStore,
  options: ShardsOptions,
  internal: Pick<MembershipSettings, 'spreads' | 'isDrainedByOwner'>,
): Promise<Shards> {
  const keys = 'name count run owns id address ttlMs drainMs joinDelayMs unsafe signal onError log';
  checkOptionKeys('openShards', options, keys);
  const owns = options.owns ?? true;
  if (owns) requireFencing(store, options.unsafe === true);
  const { name, run = () => {}, drainMs = DRAIN_MS, id = randomLabel(store), address } = options;
  const { clock } = store;
  const settings = {
    store,
    clock,
    name,
    ...internal,
    waitsUntil: clock.now() + checkNumber('joinDelayMs', options.joinDelayMs ?? 0, { min: 0, integer: false }),
    view: new ShardView(name),
    count: checkNumber('count', options.count, { min: 1, max: MAX_SHARDS }),
    run: checkHandler('run', run),
    drainMs: checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false }),
    report: createStoreReporter(store, options, `the shards ${name} have a problem`),
    warner: warnerFor(store, options),
  };
  const member = { id: checkLabel('id', id), address: address === undefined ? null : checkLabel('address', address) };
  const ttlMs = checkTtl(options);
  const timeout = { clock, signal: checkSignal(options.signal), timeoutMs: OPEN_TIMEOUT_MS, what: store.engine };
  await withTimeout(timeout, (signal) => retryCall(store, signal, () => agreeOnLayout(store, settings, { signal })));
  return new Shards(settings, member, owns ? ttlMs : null);
}

/** Generates a random, unique id. */
export function randomLabel(store: CoordinationStore): string {
  const random = internalsOf(store).random;
  return random === undefined ? systemRandomId().slice(0, 20) : Math.floor(random() * 2 ** 52).toString(36);
}

/**
 * One process's view of a set of shards: who owns each shard, and which ones it owns itself. Made by
 * {@link openShards}.
 */
export class Shards implements AsyncDisposable {
  /** The id of this process, which others see as the owner. */
  readonly id: string;
  /** Whether this process can own shards: the value of the option `owns`. */
  readonly owns: boolean;
  /** @internal */
  readonly clock: Clock;
  /** @internal */
  readonly random: (() => number) | undefined;
  /** @internal */
  readonly waiters: Waiters;
  readonly #settings: MembershipSettings;
  readonly #address: string | null;
  readonly #feeds = new Set<Feed<ShardsStatus>>();
  readonly #lifetime: Lifetime;
  readonly #running: Promise<void>;
  /** This process's membership during its current store session. */
  #membership: SessionMembership | undefined;
  #isDraining = false;

  /** @param ttlMs - `null` for a process that takes no shards @internal */
  constructor(settings: Omit<MembershipSettings, 'changed'>, { id, address }: ShardMember, ttlMs: number | null) {
    this.id = id;
    this.owns = ttlMs !== null;
    this.clock = settings.clock;
    this.random = internalsOf(settings.store).random;
    this.waiters = new Waiters(settings.clock, `the shards ${settings.name}`);
    this.#address = address;
    this.#lifetime = new Lifetime(`the shard set ${settings.name}`);
    this.#settings = { ...settings, changed: () => this.#notifyChange() };
    const drain = async (handlersEnded?: Promise<unknown>): Promise<void> => {
      await handlersEnded;
      if (settings.isDrainedByOwner !== true) await this.drain();
    };
    const release = addWork({ kind: 'background', owner: settings.store, drain });
    this.#running = holdProcessUntil(settings.clock, this.#run(ttlMs)).finally(release);
  }

  /** The shard of a key. @throws InvalidOptionError */
  shardOf(key: string): number {
    return shardOf(checkLabel('key', key), this.#settings.count);
  }

  /** Returns a shard if this process owns it and is not handing it over. */
  owned(shard: number): OwnedShard | undefined {
    return this.#openOwnership(shard)?.owned;
  }

  /**
   * Returns the owner of a key, according to the last update from the store. Waits while the key has no owner. The
   * shard may have moved since, so the returned owner must check that it still has the shard, with
   * {@link Shards.runOwned}.
   *
   * @throws TimeoutError with outcome `failed` if the key has no owner after `timeoutMs`; OverloadedError if 10,000
   * calls are already waiting; ClosedError; InvalidOptionError
   */
  async ownerOf(key: string, options: OwnerOptions = {}): Promise<ShardOwner> {
    checkOptionKeys('ownerOf', options, 'signal timeoutMs', this.#settings.warner);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 30_000, { min: 0, max: Infinity, integer: false });
    const [shard, signal] = [this.shardOf(key), checkSignal(options.signal)];
    const owner = await this.waiters.until(() => this.currentOwner(shard), { timeoutMs, signal });
    if (owner === undefined) throw this.noOwnerError(shard, timeoutMs);
    return owner;
  }

  /**
   * Runs `work` if this process owns the shard of the key. A handover of the shard waits up to `drainMs` for `work` to
   * end.
   *
   * @throws RequestError with code `not-owner` if this process does not own the shard (`work` was not called), or with
   * code `shard-moved` and outcome `unknown` if the shard was lost while `work` ran; any error that `work` throws;
   * InvalidOptionError
   */
  async runOwned<Result>(key: string, work: (shard: OwnedShard) => Result | PromiseLike<Result>): Promise<Result> {
    const shard = this.shardOf(key);
    const ownership = this.#openOwnership(shard);
    if (ownership !== undefined) return ownership.call(work);
    const message = `${this.id} does not own shard ${shard} of ${this.#settings.name}; look up its owner again`;
    throw markCallResult(new RequestError('not-owner', message));
  }

  /** Returns the members and owners, according to the last update from the store. */
  status(): ShardsStatus {
    const { view, count } = this.#settings;
    const memberOf = ({ id, address }: ShardMember): ShardMember => ({ id, address });
    const shards = Array.from({ length: count }, (_, shard) => shard);
    return {
      members: Array.from(view.members.values(), memberOf),
      owners: shards.map((shard) => (view.owners.has(shard) ? memberOf(view.owners.get(shard)!) : null)),
      owned: shards.filter((shard) => this.owned(shard)),
    };
  }

  /**
   * Yields the current status, then the status after each change. A slow reader may skip intermediate statuses. Ends
   * when this object is closed.
   *
   * @throws the reason of the signal
   */
  watch(options?: CallOptions): AsyncIterableIterator<ShardsStatus> {
    const stop = (): void => void this.#feeds.delete(feed);
    const feed: Feed<ShardsStatus> = new Feed({
      newest: () => this.status(),
      stop,
      signal: signalOf('watch', options, this.#settings.warner),
    });
    this.#feeds.add(feed);
    if (this.waiters.lifetime.isClosed) feed.end();
    return feed;
  }

  /**
   * Hands all shards of this process over to other processes. Each shard is released when its work has ended, or after
   * `drainMs`. Closing twice is harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      await this.#membership?.leave();
      await this.#running;
    });
  }

  /** The same as {@link Shards.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * The current owner of a shard. Never returns this process, or a predecessor at its address, unless it can serve the
   * shard now: a redirect there would loop.
   *
   * @internal
   */
  currentOwner(shard: number): ShardOwner | undefined {
    const owner = this.listedOwner(shard);
    if (owner === undefined) return undefined;
    const { id, address, token, term } = owner;
    const isLocal = this.owned(shard)?.token === token;
    const pointsToSelf = term === this.#membership?.record.term || (address !== null && address === this.#address);
    return pointsToSelf && !isLocal ? undefined : { id, address, shard, token, isLocal };
  }

  /** The owner of a shard according to the store, even if it is handing the shard over or has crashed. @internal */
  listedOwner(shard: number): ListedOwner | undefined {
    const owner = this.#settings.view.owners.get(shard);
    return owner?.term === '' ? undefined : owner;
  }

  /** How many processes take shards. @internal */
  get memberCount(): number {
    return this.#settings.view.members.size;
  }

  /** Hands all shards over and takes no more, but keeps following the owners. @internal */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await this.#membership?.drain();
  }

  /** Counts a failure that `run` has caught, as if it had thrown. @internal */
  recordFailure(shard: number): void {
    this.#membership?.recordFailure(shard);
  }

  /** @internal */
  noOwnerError(shard: number, timeoutMs: number): TimeoutError {
    const { name, view } = this.#settings;
    const why = view.members.size === 0 ? ', which no process takes,' : ', which has no owner,';
    return new TimeoutError(`shard ${shard} of ${name}${why}`, timeoutMs, { outcome: 'failed' });
  }

  #openOwnership(shard: number): ShardOwnership | undefined {
    const ownership = this.#membership?.ownerships.get(shard);
    return ownership?.isOpen === true ? ownership : undefined;
  }

  #notifyChange(): void {
    this.waiters.changed();
    for (const feed of this.#feeds) feed.changed();
  }

  async #run(ttlMs: number | null): Promise<void> {
    const { store, clock, report, changed } = this.#settings;
    const { signal } = this.#lifetime;
    const serve = (): Promise<void> =>
      ttlMs === null ? followStore(this.#settings, signal, changed) : this.#serve(ttlMs);
    try {
      while (!signal.aborted) {
        await retryForever(backgroundRetryOptions(store, signal), serve, report);
        await sleepInBackground(clock, REJOIN_DELAY_MS, signal);
      }
    } catch (error) {
      if (!signal.aborted && !isQuorateError(error, 'closed')) report(error);
    }
    this.waiters.close();
    for (const feed of this.#feeds) feed.end();
  }

  /** Runs this process's membership for the lifetime of one store session. */
  async #serve(ttlMs: number): Promise<void> {
    const { store, report } = this.#settings;
    const { signal } = this.#lifetime;
    await agreeOnLayout(store, this.#settings, { signal }); // the store may have lost its data
    const session = await store.openSession({ ttlMs, signal, onError: report });
    if (signal.aborted) return session.close();
    // Including the session id keeps this unique even if processes share a random seed.
    const term = `${randomLabel(store)}.${checkName(session.id)}`;
    const settings = { ...this.#settings, previousMembershipId: this.#membership?.record.term };
    const record = { id: this.id, address: this.#address, term, run: markRun(this.clock, this.#address) };
    this.#membership = new SessionMembership(settings, session, record);
    if (this.#isDraining) await this.#membership.drain();
    await this.#membership.run();
  }
}
