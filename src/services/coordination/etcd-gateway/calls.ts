import { OverloadedError, QuorateError } from '../../../base/core/errors.js';
import { withLimit } from '../../../base/waiting/index.js';
import { accessOf, type StoreAccess, type StoreCalls } from '../embedded/access.js';
import { lanesBySize, TINY_BYTES } from '../embedded/lanes.js';
import { FIRST_REVISION } from '../embedded/rows.js';
import type { Operation } from '../embedded/transaction.js';
import type { CoordinationStore } from '../store.js';
import { answerAt, fromOperation, fromRange, fromTransaction, type Answer } from './answers.js';
import { checkBytes } from './checks.js';
import type { Fields } from './fields.js';
import { readInTurn } from './ranges.js';
import { toDelete, toPut, toRangeRequest, toTransaction } from './requests.js';
import { checkReadable, compactedOf, runTransaction } from './transactions.js';
import { WatchFeed } from './watch-feed.js';

/** The longest TTL of a lease, in seconds: as in etcd. */
const MAX_TTL = 9_000_000_000;

const MIB = 1024 ** 2;

/** How much may wait in a lane, and for how long. */
const MAX_LANE_BYTES = 512 * MIB;
const LANE_MS = 30_000;

/** The memory of a server for the large answer of one call. */
export interface AnswerRoom {
  /** Takes room. Returns a promise if it must wait. */
  roomFor(bytes: number): Promise<void> | undefined;
}

/** The calls of {@link EtcdCalls} that take one request and give one answer. */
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

/** What etcd's calls mean on an embedded store, for JSON and gRPC alike. A signal gives up a read; a write always runs to its end. */
export class EtcdCalls {
  /** What all streams of watches share. */
  readonly feed: WatchFeed;
  readonly #store: CoordinationStore;
  readonly #access: StoreAccess;
  /** Made once, since that takes longer than a call. */
  readonly #linearizable: StoreCalls;
  readonly #local: StoreCalls;
  /** All callers share one session. Together the windows are smaller than its own, so small writes do not queue there. */
  readonly #laneOf = lanesBySize(MIB, 3 * MIB);

  /** @throws QuorateError with code `not-supported` for a store that is not embedded */
  constructor(store: CoordinationStore) {
    this.#store = store;
    this.#access = accessOf(store);
    this.#linearizable = this.#access.with({});
    this.#local = this.#access.with({ reads: 'local' });
    this.feed = new WatchFeed(store);
  }

  /** Answers a request of this size when it has its turn. Until then it takes memory only once, outside the heap. */
  inLane<Result>(
    bytes: number,
    caller: { readonly signal: AbortSignal },
    answer: () => Promise<Result>,
  ): Promise<Result> {
    if (bytes <= TINY_BYTES) return answer();
    const lane = this.#laneOf(bytes);
    if (lane.hasRoom) return lane.run(bytes, answer);
    if (lane.bytes >= MAX_LANE_BYTES)
      return Promise.reject(new OverloadedError('the size of waiting requests in bytes', MAX_LANE_BYTES));
    const limit = { clock: this.#store.clock, signal: caller.signal, timeoutMs: LANE_MS, what: 'a large request' };
    return withLimit({ ...limit, outcome: 'failed', awaitsAction: true }, (signal) => lane.run(bytes, answer, signal));
  }

  async range(fields: Fields, signal?: AbortSignal, room?: AnswerRoom): Promise<Answer> {
    const [calls, request] = [this.#reads(signal, fields.flag('serializable')), toRangeRequest(fields)];
    if (request.revision !== undefined) checkReadable(await calls.head(), request.revision);
    const result = await readInTurn(request, {
      calls,
      own: this.#access.rowsBefore && this.#local,
      turn: () => this.feed.turn().then(() => signal?.throwIfAborted()),
      roomFor: (bytes) => room?.roomFor(bytes),
    });
    return fromRange(result, result.revision);
  }

  async put(fields: Fields): Promise<Answer> {
    const operation = toPut(fields);
    const { key, value, lease, withPrevious } = operation;
    if (value === null || lease === null || withPrevious) return this.#runAlone(operation);
    checkBytes(key.length + value.length);
    return answerAt(await this.#linearizable.put(key, value, lease));
  }

  async deleteRange(fields: Fields): Promise<Answer> {
    return this.#runAlone(toDelete(fields));
  }

  async txn(fields: Fields): Promise<Answer> {
    return fromTransaction(await runTransaction(this.#store, this.#linearizable, toTransaction(fields)));
  }

  async compact(fields: Fields): Promise<Answer> {
    const revision = fields.number('revision');
    const head = await this.#linearizable.head();
    if (revision === compactedOf(head) && revision > 0) throw new QuorateError('compacted', 'it is compacted already');
    checkReadable(head, revision);
    if (revision - 1 > FIRST_REVISION) await this.#linearizable.compact(revision - 1); // a watch can still begin at it
    return this.answer();
  }

  async grant(fields: Fields): Promise<Answer> {
    const TTL = Math.max(fields.number('TTL'), 1);
    if (TTL > MAX_TTL) throw new QuorateError('out-of-range', 'etcdserver: too large lease TTL');
    const wanted = fields.id('ID');
    const ID = await (wanted === '' ? this.#access.grant(TTL * 1000) : this.#linearizable.grant(TTL * 1000, wanted));
    return this.answer({ ID, TTL });
  }

  async revoke(fields: Fields): Promise<Answer> {
    const isRevoked = await this.#linearizable.revoke(fields.id('ID'));
    if (!isRevoked) throw new QuorateError('session-lost', 'requested lease not found');
    // A follower may not have applied it yet. The lease is gone also if this read fails.
    const { revision } = await this.#linearizable.head().catch(() => this.#local.head());
    return answerAt(revision);
  }

  /** Renews the lease of each request. One that is gone gets a TTL of 0. */
  async keepAlive(requests: readonly Fields[], signal: AbortSignal): Promise<Answer[]> {
    const ids = requests.map((fields) => fields.id('ID'));
    const ttlsMs = await this.#access.renew(ids, signal);
    const { revision } = await this.#local.head();
    return ids.map((ID, at) => answerAt(revision, { ID, TTL: secondsOf(ttlsMs[at]!) }));
  }

  async timeToLive(fields: Fields, signal?: AbortSignal): Promise<Answer> {
    const [ID, calls] = [fields.id('ID'), this.#reads(signal)];
    const [[left], [ttlMs]] = await Promise.all([this.#access.left([ID]), calls.ttls([ID])]);
    if (ttlMs === 0 || left! < 0) return this.answer({ ID, TTL: -1 });
    const keys = fields.flag('keys') ? await calls.leaseKeys(ID) : [];
    return this.answer({ ID, TTL: secondsOf(left!), grantedTTL: secondsOf(ttlMs!), keys });
  }

  async leases(_: Fields, signal?: AbortSignal): Promise<Answer> {
    const calls = this.#reads(signal);
    const leases: { readonly ID: string }[] = [];
    for (let some = await calls.leasesAfter(0); some.length > 0; some = await calls.leasesAfter(some.at(-1)![0])) {
      for (const [, ID] of some) leases.push({ ID });
    }
    return this.answer({ leases });
  }

  /** Resolves when a majority of the members works. */
  async checkHealth(): Promise<void> {
    await this.#linearizable.head();
  }

  /** An answer at the revision that the nearest member has. */
  async answer(fields?: object): Promise<Answer> {
    return answerAt((await this.#local.head()).revision, fields);
  }

  #reads(signal: AbortSignal | undefined, isLocal = false): StoreCalls {
    if (signal !== undefined) return this.#access.with({ signal, reads: isLocal ? 'local' : 'linearizable' });
    return isLocal ? this.#local : this.#linearizable;
  }

  async #runAlone(operation: Operation): Promise<Answer> {
    const transaction = { compare: [], success: [operation], failure: [] };
    const { results, revision } = await runTransaction(this.#store, this.#linearizable, transaction);
    return fromOperation(results[0]!, revision);
  }
}

function secondsOf(ms: number): number {
  return Math.floor(ms / 1000);
}
