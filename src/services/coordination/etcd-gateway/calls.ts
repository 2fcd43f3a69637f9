import { OverloadedError, QuorateError } from '../../../core/errors.ts';
import { withTimeout } from '../../../core/waiting/index.ts';
import { accessOf, type StoreAccess, type StoreCalls } from '../embedded/access.ts';
import { lanesBySize, TINY_BYTES } from '../embedded/lanes.ts';
import { FIRST_REVISION } from '../embedded/rows.ts';
import type { Operation } from '../embedded/transaction.ts';
import type { CoordinationStore } from '../store.ts';
import { checkBytes } from './checks.ts';
import type { Fields } from './fields.ts';
import { readThrottled } from './ranges.ts';
import { toDelete, toPut, toRangeRequest, toTransaction } from './requests.ts';
import { responseAt, fromOperation, fromRange, fromTransaction, type EtcdResponse } from './responses.ts';
import { checkReadable, compactionRevision, runTransaction } from './transactions.ts';
import { WatchFeed } from './watch-feed.ts';

/** The longest TTL of a lease, in seconds: as in etcd. */
const MAX_TTL = 9_000_000_000;

const MIB = 1024 ** 2;

/** The maximum number of bytes in a write lane, which is a queue for writes of similar size. */
const MAX_LANE_BYTES = 512 * MIB;
/** How long a write may wait in its lane, in milliseconds. */
const LANE_TIMEOUT_MS = 30_000;

/** Lets a call reserve server memory for a large response. */
export interface ResponseQuota {
  /** Reserves memory. Returns a promise if the caller must wait for it. */
  reserveMemory(bytes: number): Promise<void> | undefined;
}

/** The methods of {@link EtcdCalls} that accept one request and return one response. */
export type UnaryCall =
  | 'range'
  | 'put'
  | 'deleteRange'
  | 'txn'
  | 'compact'
  | 'grant'
  | 'revoke'
  | 'timeToLive'
  | 'leases';

/**
 * Implements etcd's API on an embedded store, for both JSON and gRPC. A signal aborts a read, but a write always runs
 * to completion.
 */
export class EtcdCalls {
  /** The change feed shared by all watch streams. */
  readonly feed: WatchFeed;
  readonly #store: CoordinationStore;
  readonly #access: StoreAccess;
  /**
   * The store's commands and queries, with linearizable reads. Cached, because creating this object costs more than a
   * call.
   */
  readonly #linearizableCalls: StoreCalls;
  readonly #local: StoreCalls;
  /**
   * Picks the queue (lane) for a write by its size. All etcd clients write through one session of the store, which
   * limits its in-flight bytes. The lanes together stay below that limit, so small writes are never stuck behind large
   * ones in the session.
   */
  readonly #writeQueueFor = lanesBySize(MIB, 3 * MIB);

  /** @throws QuorateError with code `not-supported` for a store that is not embedded */
  constructor(store: CoordinationStore) {
    this.#store = store;
    this.#access = accessOf(store);
    this.#linearizableCalls = this.#access.with({});
    this.#local = this.#access.with({ reads: 'local' });
    this.feed = new WatchFeed(store);
  }

  /**
   * Queues a request in the lane for its size, then calls `handle`. While it waits, the request stays in a single
   * buffer outside the JavaScript heap.
   */
  runInLane<Result>(
    bytes: number,
    caller: { readonly signal: AbortSignal },
    handle: () => Promise<Result>,
  ): Promise<Result> {
    if (bytes <= TINY_BYTES) return handle();
    const lane = this.#writeQueueFor(bytes);
    if (lane.hasCapacity) return lane.run(bytes, handle);
    if (lane.bytes >= MAX_LANE_BYTES)
      return Promise.reject(new OverloadedError('the size of waiting requests in bytes', MAX_LANE_BYTES));
    const timeoutOptions = {
      clock: this.#store.clock,
      signal: caller.signal,
      timeoutMs: LANE_TIMEOUT_MS,
      what: 'a large request',
    };
    return withTimeout({ ...timeoutOptions, outcome: 'failed', awaitsAction: true }, (signal) =>
      lane.run(bytes, handle, signal),
    );
  }

  async range(fields: Fields, signal?: AbortSignal, quota?: ResponseQuota): Promise<EtcdResponse> {
    const [calls, request] = [this.#callsForRead(signal, fields.flag('serializable')), toRangeRequest(fields)];
    if (request.revision !== undefined) checkReadable(await calls.head(), request.revision);
    const result = await readThrottled(request, {
      calls,
      localCalls: this.#access.rowsBefore && this.#local,
      yieldTurn: () => this.feed.yieldTurn().then(() => signal?.throwIfAborted()),
      reserveMemory: (bytes) => quota?.reserveMemory(bytes),
    });
    return fromRange(result, result.revision);
  }

  async put(fields: Fields): Promise<EtcdResponse> {
    const operation = toPut(fields);
    const { key, value, lease, withPrevious } = operation;
    if (value === null || lease === null || withPrevious) return this.#runSingle(operation);
    checkBytes(key.length + value.length);
    return responseAt(await this.#linearizableCalls.put(key, value, lease));
  }

  async deleteRange(fields: Fields): Promise<EtcdResponse> {
    return this.#runSingle(toDelete(fields));
  }

  async txn(fields: Fields): Promise<EtcdResponse> {
    return fromTransaction(await runTransaction(this.#store, this.#linearizableCalls, toTransaction(fields)));
  }

  async compact(fields: Fields): Promise<EtcdResponse> {
    const revision = fields.number('revision');
    const head = await this.#linearizableCalls.head();
    if (revision === compactionRevision(head) && revision > 0)
      throw new QuorateError('compacted', 'it is compacted already');
    checkReadable(head, revision);
    // In etcd, a watch can still start at the compacted revision. Keep that revision's changes by compacting only up to
    // the one before it.
    if (revision - 1 > FIRST_REVISION) await this.#linearizableCalls.compact(revision - 1);
    return this.buildResponse();
  }

  async grant(fields: Fields): Promise<EtcdResponse> {
    const TTL = Math.max(fields.number('TTL'), 1);
    if (TTL > MAX_TTL) throw new QuorateError('out-of-range', 'etcdserver: too large lease TTL');
    const requestedId = fields.id('ID');
    const ID = await (requestedId === ''
      ? this.#access.grant(TTL * 1000)
      : this.#linearizableCalls.grant(TTL * 1000, requestedId));
    return this.buildResponse({ ID, TTL });
  }

  async revoke(fields: Fields): Promise<EtcdResponse> {
    const isRevoked = await this.#linearizableCalls.revoke(fields.id('ID'));
    if (!isRevoked) throw new QuorateError('session-lost', 'requested lease not found');
    // The response needs a revision that includes the revocation, which a follower may not have applied yet, so read it
    // linearizably. If that fails, use the local revision, since the revocation did succeed.
    const { revision } = await this.#linearizableCalls.head().catch(() => this.#local.head());
    return responseAt(revision);
  }

  /** Renews the lease of each request. An expired lease gets a TTL of 0. */
  async keepAlive(requests: readonly Fields[], signal: AbortSignal): Promise<EtcdResponse[]> {
    const ids = requests.map((fields) => fields.id('ID'));
    const ttlsMs = await this.#access.renew(ids, signal);
    const { revision } = await this.#local.head();
    return ids.map((ID, index) => responseAt(revision, { ID, TTL: secondsOf(ttlsMs[index]!) }));
  }

  async timeToLive(fields: Fields, signal?: AbortSignal): Promise<EtcdResponse> {
    const [ID, calls] = [fields.id('ID'), this.#callsForRead(signal)];
    const [[remainingMs], [ttlMs]] = await Promise.all([this.#access.remainingMs([ID]), calls.ttls([ID])]);
    if (ttlMs === 0 || remainingMs! < 0) return this.buildResponse({ ID, TTL: -1 });
    const keys = fields.flag('keys') ? await calls.leaseKeys(ID) : [];
    return this.buildResponse({ ID, TTL: secondsOf(remainingMs!), grantedTTL: secondsOf(ttlMs!), keys });
  }

  async leases(_: Fields, signal?: AbortSignal): Promise<EtcdResponse> {
    const calls = this.#callsForRead(signal);
    const leases: { readonly ID: string }[] = [];
    for (let batch = await calls.leasesAfter(0); batch.length > 0; batch = await calls.leasesAfter(batch.at(-1)![0])) {
      for (const [, ID] of batch) leases.push({ ID });
    }
    return this.buildResponse({ leases });
  }

  /** Resolves if a majority of the members is available. */
  async checkHealth(): Promise<void> {
    await this.#linearizableCalls.head();
  }

  /** Builds a response whose header has the revision from a local read, which may be slightly stale. */
  async buildResponse(fields?: object): Promise<EtcdResponse> {
    return responseAt((await this.#local.head()).revision, fields);
  }

  #callsForRead(signal: AbortSignal | undefined, isLocal = false): StoreCalls {
    if (signal !== undefined) return this.#access.with({ signal, reads: isLocal ? 'local' : 'linearizable' });
    return isLocal ? this.#local : this.#linearizableCalls;
  }

  async #runSingle(operation: Operation): Promise<EtcdResponse> {
    const transaction = { compare: [], success: [operation], failure: [] };
    const { results, revision } = await runTransaction(this.#store, this.#linearizableCalls, transaction);
    return fromOperation(results[0]!, revision);
  }
}

function secondsOf(ms: number): number {
  return Math.floor(ms / 1000);
}
