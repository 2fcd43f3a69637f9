import { toBase64 } from '../../../core/binary-text.ts';
import type { Clock } from '../../../core/clock.ts';
import type { QuorateError } from '../../../core/errors.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import type { Entry } from '../entry.ts';
import { conflictError, notHeldError } from '../errors.ts';
import { DEFAULT_CAPS, type Enqueued, type Listing, type StoreCapabilities } from '../store.ts';
import type { StoreChange } from '../watches.ts';
import { EtcdClient, type EtcdSettings } from './client.ts';
import { EtcdKeyCodec, NEWEST } from './keys.ts';
import type { Header, RangeAnswer, TxnAnswer } from './responses.ts';
import { followRange, type RangeWatch } from './watch.ts';

/** The number of entries per page. Larger pages keep etcd busy long enough to delay other clients. */
const PAGE_SIZE = 10_000;

const revisionOf = ({ revision = '0' }: Header): bigint => BigInt(revision);

/**
 * Implements the coordination store on etcd's JSON API. Sessions are leases, and each write is an etcd transaction that
 * checks the write's conditions.
 */
export class EtcdEngine implements StoreEngine {
  readonly name = 'etcd';
  readonly caps: StoreCapabilities = {
    ...DEFAULT_CAPS,
    watch: 'push',
    maxValueBytes: 1024 * 1024, // etcd limits a whole request to 1.5 MiB
  };
  readonly clock: Clock;
  readonly #client: EtcdClient;
  readonly #keys: EtcdKeyCodec;
  readonly #random: (() => number) | undefined;

  constructor(settings: EtcdSettings) {
    this.#random = settings.random;
    this.#client = new EtcdClient(settings);
    this.#keys = new EtcdKeyCodec(settings.prefix);
    this.clock = settings.clock;
  }

  get cluster(): string | undefined {
    return this.#client.cluster;
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const client = this.#client;
    const [leaseId, ttlSeconds] = await client.write({
      path: 'lease/grant',
      body: { TTL: Math.ceil(ttlMs / 1000) },
      signal,
      decode: ({ ID, TTL }: { readonly ID: string; readonly TTL: string }) => [BigInt(ID), BigInt(TTL)] as const,
    });
    const id = String(leaseId);
    const renew = (renewSignal: AbortSignal): Promise<boolean> => {
      // The response has no `TTL` if the lease has expired.
      const decode = ({ TTL }: { readonly TTL?: string }): boolean => Number(TTL) > 0;
      return client.read({ path: 'lease/keepalive', body: { ID: id }, signal: renewSignal, decode });
    };
    const end = (): Promise<void> => client.read({ path: 'lease/revoke', body: { ID: id }, decode: () => {} });
    return { id, ttlMs: Number(ttlSeconds) * 1000, renew, end };
  }

  get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return this.#range({ key: this.#keys.encode(key) }, signal, (response) => this.#firstEntry(response));
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    return this.#write(key, conditions, [this.#putRequest(key, value, conditions.session)], signal, (answer) => {
      if (answer.succeeded === true) return revisionOf(answer.header);
      throw this.#conditionError(key, conditions, answer);
    });
  }

  delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const deletion = { request_delete_range: { key: this.#keys.encode(key) } };
    return this.#write(key, conditions, [deletion], signal, (answer) => {
      const [first] = answer.responses ?? [];
      if (answer.succeeded === true) return Number(first?.response_delete_range?.deleted) > 0;
      if (this.#firstEntry(first?.response_range) === null) return false;
      throw this.#conditionError(key, conditions, answer);
    });
  }

  enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued> {
    const key = prefix + name;
    const conditions = { ifRevision: 0n };
    const readPrevious = { request_range: { ...this.#keys.startingWith(prefix), ...NEWEST } };
    return this.#write(key, conditions, [readPrevious, this.#putRequest(key, value, session)], signal, (answer) => {
      if (answer.succeeded !== true) throw this.#conditionError(key, conditions, answer);
      return { revision: revisionOf(answer.header), previous: this.#firstEntry(answer.responses?.[0]?.response_range) };
    });
  }

  #putRequest(key: string, value: string | Uint8Array, session: string | undefined): object {
    return { request_put: { key: this.#keys.encode(key), value: toBase64(value), lease: session } };
  }

  /** Writes if the conditions hold. Otherwise reads the key and the lock's key, to find out which condition failed. */
  #write<Result>(
    key: string,
    { ifRevision, guard }: WriteConditions,
    success: readonly object[],
    signal: AbortSignal | undefined,
    decode: (answer: TxnAnswer) => Result,
  ): Promise<Result> {
    const compare: object[] = [];
    const failure = [{ request_range: { key: this.#keys.encode(key) } }];
    const addCheck = (checkedKey: string, revision: bigint): void => {
      compare.push({
        key: this.#keys.encode(checkedKey),
        target: 'MOD',
        result: 'EQUAL',
        mod_revision: String(revision),
      });
    };
    if (ifRevision !== undefined) addCheck(key, ifRevision);
    if (guard !== undefined) {
      addCheck(guard.key, guard.token);
      failure.push({ request_range: { key: this.#keys.encode(guard.key) } });
    }
    const decodeResult = (answer: TxnAnswer): Result => {
      // Both branches have operations, so an answer without results is not from etcd.
      if (answer.responses?.[0] === undefined) throw new TypeError('not a transaction result');
      return decode(answer);
    };
    return this.#client.write({ path: 'kv/txn', body: { compare, success, failure }, signal, decode: decodeResult });
  }

  #conditionError(key: string, { ifRevision, guard }: WriteConditions, { responses = [] }: TxnAnswer): QuorateError {
    if (guard !== undefined && this.#firstEntry(responses[1]?.response_range)?.revision !== guard.token) {
      return notHeldError(guard);
    }
    return conflictError(key, ifRevision ?? 0n);
  }

  async list(prefix: string, signal?: AbortSignal, limit = Infinity): Promise<Listing> {
    const range = this.#keys.startingWith(prefix);
    const entries: Entry[] = [];
    let revision = 0n; // 0 reads the latest revision; later pages use the first page's revision
    for (let { key } = range, hasMore = true; hasMore;) {
      const page = { ...range, key, revision: String(revision), limit: Math.min(limit - entries.length, PAGE_SIZE) };
      hasMore = await this.#range(page, signal, ({ header, kvs = [], more = false }) => {
        for (const kv of kvs) entries.push(this.#keys.entry(kv));
        if (revision === 0n) revision = revisionOf(header);
        if (kvs.length > 0) key = this.#keys.after(entries.at(-1)!.key);
        return more && kvs.length > 0 && entries.length < limit;
      });
    }
    return { entries, revision };
  }

  count(prefix: string, signal?: AbortSignal): Promise<number> {
    return this.#range({ ...this.#keys.startingWith(prefix), count_only: true }, signal, ({ count = '0' }) =>
      Number(count),
    );
  }

  async previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    if (revision <= 1n) return null; // a max_mod_revision of 0 would mean no limit
    const range = { ...this.#keys.startingWith(prefix), ...NEWEST, max_mod_revision: String(revision - 1n) };
    return this.#range(range, signal, (response) => this.#firstEntry(response));
  }

  #range<Result>(
    range: object,
    signal: AbortSignal | undefined,
    decode: (response: RangeAnswer) => Result,
  ): Promise<Result> {
    return this.#client.read({ path: 'kv/range', body: range, signal, decode });
  }

  #firstEntry({ kvs: [first] = [] }: Pick<RangeAnswer, 'kvs'> = {}): Entry | null {
    return first === undefined ? null : this.#keys.entry(first);
  }

  subscribe(
    prefix: string,
    onChange: (change: StoreChange) => void,
    onGap: () => void,
    options?: Pick<RangeWatch, 'signal' | 'report'>,
  ): Promise<() => void> {
    const deps = { client: this.#client, keys: this.#keys, clock: this.clock, random: this.#random };
    return followRange({ ...deps, ...options!, prefix, push: onChange, gap: onGap }); // the store always passes options
  }

  async close(): Promise<void> {
    this.#client.close();
  }
}
