/** Reads, writes and lists a store's entries in a NATS bucket. Deleting a key writes a tombstone message. */
import type { MsgHdrs } from '@nats-io/transport-node';
import { isQuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { byteLength } from '../../../core/utf8.ts';
import { StoredEntry } from '../entry.ts';
import type { Listing } from '../store.ts';
import { BucketIdentity } from './bucket-identity.ts';
import { Bucket, revivesReplaced, type BucketState, type Message } from './bucket.ts';
import type { NatsLink } from './connection.ts';
import { FirstKeysCache, type FirstKeys } from './first-keys.ts';
import { decodeKey, encodeKey, filterOf } from './keys.ts';
import { BucketQuota } from './quota.ts';
import { lastBefore } from './search.ts';
import { NatsSessions } from './sessions.ts';
import { OPERATION_HEADER, Tombstones, type Tombstone } from './tombstones.ts';

/** Options of {@link NatsEntries}. */
export interface EntriesOptions {
  readonly link: NatsLink;
  /** Creates an empty set of message headers. */
  readonly headers: () => MsgHdrs;
  readonly bucket: string;
  /** The replica count to use until the bucket's own is known. */
  readonly replicas: number;
  readonly report: Report;
  /** Called when the bucket has lost data. */
  readonly onLoss: () => void;
  /** Runs a best-effort action in the background. */
  readonly inBackground: (action: (signal: AbortSignal) => Promise<unknown>) => void;
}

/** The header that names the session of an entry. */
const SESSION_HEADER = 'Quorate-Session';

/** The number of concurrent reads per listing. It is limited because session renewals queue behind them. */
const READ_CONCURRENCY = 256;

/** How many deleted keys `previous` steps over, one at a time, before it lists the prefix instead. */
const MAX_BACK_STEPS = 16;

/** An entry that may belong to a session. */
export class OwnedEntry extends StoredEntry {
  /** The session id, or `''` for none. */
  readonly session: string;

  constructor(key: string, { data, sequence, headers }: Message) {
    super(key, data, BigInt(sequence));
    this.session = headers?.get(SESSION_HEADER) ?? '';
  }
}

/** The result of reading a key. */
interface KeyLookup {
  readonly entry: OwnedEntry | null;
  /** The sequence of the key's last message, which may be a tombstone, or 0 if it has none. */
  readonly sequence: number;
  readonly tombstone?: Tombstone;
}

/**
 * Stores entries as bucket messages, with a header that names the owning session. The server does not report session
 * expiry, so the first reader to notice it deletes the entry.
 */
export class NatsEntries {
  readonly sessions: NatsSessions;
  readonly #options: EntriesOptions;
  readonly #bucket: Bucket;
  readonly #identity: BucketIdentity;
  readonly #keyCache: FirstKeysCache;
  readonly #tombstones: Tombstones;
  readonly #quota = new BucketQuota();

  constructor(options: EntriesOptions) {
    const { link, bucket: name, report } = options;
    const replicas = (): number => this.#identity.replicas ?? options.replicas;
    const onLoss = (): void => {
      this.#keyCache.clear();
      options.onLoss();
    };
    this.#options = options;
    this.#bucket = new Bucket(link, { name, replicas, maxAgeMs: 0 });
    this.#identity = new BucketIdentity({ link, bucket: this.#bucket, report, onLoss });
    this.#keyCache = new FirstKeysCache(
      this.#bucket,
      (signal, filter) => this.state(signal, filter),
      () => link.clock.now(),
    );
    this.#tombstones = new Tombstones({
      ...options,
      bucket: this.#bucket,
      revivesReplaced: () => revivesReplaced(link.server),
      readState: (signal) => this.state(signal),
      write: (signal, key, expected, headers) => this.#write(signal, decodeKey(key), '', expected, headers),
    });
    this.sessions = new NatsSessions(link, name, replicas);
  }

  /** An id that distinguishes the bucket from all others, including earlier buckets with the same name. */
  get bucketId(): string | undefined {
    return this.#identity.id;
  }

  /** Creates the bucket if it does not exist, and checks its settings. */
  async open(signal: AbortSignal): Promise<BucketState> {
    return this.#quota.observe(await this.#identity.read(signal, () => this.#bucket.open(signal)));
  }

  /** Like {@link Bucket.state}, and also checks for data loss. */
  async state(signal: AbortSignal, filter: string | null = null): Promise<BucketState> {
    return this.#quota.observe(await this.#identity.read(signal, () => this.#bucket.state(signal, filter)));
  }

  async find(signal: AbortSignal, key: string): Promise<KeyLookup> {
    return (await this.#findAll(signal, [key]))[0]!;
  }

  async #findAll(signal: AbortSignal, keys: readonly string[]): Promise<readonly KeyLookup[]> {
    const lookups = await Promise.all(keys.map((key) => this.#read(signal, key)));
    const endedSessions = await this.sessions.findEnded(
      signal,
      sessionsOf(lookups.flatMap(({ entry }) => entry ?? [])),
    );
    if (endedSessions.size === 0) return lookups;
    return Promise.all(
      lookups.map(async (found) =>
        endedSessions.has(found.entry?.session ?? '') ? this.#deleteExpired(signal, found) : found,
      ),
    );
  }

  async #read(signal: AbortSignal, key: string): Promise<KeyLookup> {
    const message = await this.#bucket.last(signal, encodeKey(key));
    if (message === null) return { entry: null, sequence: 0 };
    const { sequence } = message;
    if (message.headers?.has(OPERATION_HEADER)) return { entry: null, sequence, tombstone: message };
    return { entry: new OwnedEntry(key, message), sequence };
  }

  /**
   * Deletes an entry whose session has ended. The entry counts as gone only once this write succeeds. A partitioned
   * NATS leader misses renewals, so it can wrongly report a live session as ended. It cannot accept writes, so a
   * successful write rules that out.
   */
  async #deleteExpired(signal: AbortSignal, { entry, sequence }: KeyLookup): Promise<KeyLookup> {
    try {
      const last = await this.remove(signal, entry!);
      if (last !== null) return { entry: null, sequence: last };
    } catch (error) {
      // A read-only user cannot delete the entry. Treating it as gone is still safe, because such a user cannot acquire
      // locks.
      if (isQuorateError(error, 'unauthorized')) return { entry: null, sequence };
      throw error;
    }
    const current = await this.#read(signal, entry!.key);
    return current.sequence === sequence ? { entry, sequence } : current;
  }

  async list(signal: AbortSignal, prefix: string, limit: number): Promise<Listing> {
    for (let needsAll = false; ; needsAll = true) {
      const firstKeys =
        limit === Infinity
          ? await this.#keyCache.all(signal, prefix)
          : await this.#keyCache.first(signal, prefix, needsAll);
      const deletedKeys = new Set<string>();
      const listing = await this.#readEntries(signal, firstKeys, limit, deletedKeys);
      this.#keyCache.remember(prefix, firstKeys, deletedKeys);
      if (firstKeys.isAll || listing.entries.length === limit) return listing;
    }
  }

  /**
   * Reads the entries of the given keys in batches, until `limit` entries are found.
   *
   * @param deletedKeys - collects the keys that have no entry
   */
  async #readEntries(
    signal: AbortSignal,
    { keys, last: lastSequence }: FirstKeys,
    limit: number,
    deletedKeys: Set<string>,
  ): Promise<Listing> {
    const entries: OwnedEntry[] = [];
    const sweep = this.#tombstones.sweeper(lastSequence);
    for (let offset = 0; offset < keys.length && entries.length < limit;) {
      // Read further ahead as deleted keys turn up, since more of them are likely to follow.
      const batchSize = Math.min(Math.max(limit - entries.length, deletedKeys.size), READ_CONCURRENCY);
      const batch = keys.slice(offset, offset + batchSize);
      for (const [n, { entry, tombstone }] of (await this.#findAll(signal, batch)).entries()) {
        if (entry !== null) entries.push(entry);
        else deletedKeys.add(batch[n]!);
        if (tombstone !== undefined) sweep(tombstone);
      }
      offset += batch.length;
    }
    return { entries: entries.slice(0, limit), revision: BigInt(lastSequence) };
  }

  /** Counts the keys under a prefix, possibly including recently deleted keys. */
  async count(signal: AbortSignal, prefix: string): Promise<number> {
    const { keys } = await this.state(signal, filterOf(prefix));
    return keys.filter((key) => decodeKey(key).startsWith(prefix)).length;
  }

  /** Returns the most recently written entry under a prefix that is older than `revision`. */
  async previous(signal: AbortSignal, prefix: string, revision: bigint): Promise<OwnedEntry | null> {
    const next = (from: number): Promise<Message | null> => this.#bucket.next(signal, filterOf(prefix), from);
    const sweep = this.#tombstones.sweeper(Number(revision));
    for (let before = Number(revision), steps = 0; prefix.endsWith('/') && steps < MAX_BACK_STEPS; steps++) {
      const message = await lastBefore(next, before);
      if (message === null) return null;
      if (message === undefined) break;
      const { entry, sequence, tombstone } = await this.find(signal, decodeKey(message.key));
      if (entry !== null && sequence === message.sequence) return entry;
      if (tombstone !== undefined) sweep(tombstone);
      before = message.sequence;
    }
    // Fall back to a full listing. A prefix that does not end in `/` always needs one, because the server can filter
    // only by whole key segments.
    const { entries } = await this.list(signal, prefix, Infinity);
    const earlier = (entries as readonly OwnedEntry[]).filter((entry) => entry.revision < revision);
    return earlier.sort((a, b) => Number(a.revision - b.revision)).at(-1) ?? null;
  }

  /** Stores a value, and resolves with its sequence; `null` if the key's last message is not the expected one. */
  put(
    signal: AbortSignal,
    key: string,
    value: string | Uint8Array,
    { expected, session }: { readonly expected: number | undefined; readonly session: string | undefined },
  ): Promise<number | null> {
    const headers = this.#options.headers();
    if (session !== undefined) headers.set(SESSION_HEADER, session);
    const write = (): Promise<number | null> => this.#write(signal, key, value, expected, headers);
    // Reserve space for the worst case, in which every byte of the key is escaped to three characters.
    return this.#quota.use(3 * byteLength(key) + byteLength(value), () => this.state(signal), write);
  }

  /** Deletes an entry. Resolves with its tombstone's sequence (0 for none), or `null` if it was written again. */
  async remove(signal: AbortSignal, { key, revision, session }: OwnedEntry): Promise<number | null> {
    const message = { key: encodeKey(key), sequence: Number(revision) };
    try {
      return await this.#tombstones.write(signal, message, session !== '');
    } catch (error) {
      if (!isQuorateError(error, 'store-full') || this.#tombstones.mustKeep(key, session !== '')) throw error;
      const { config } = await this.state(signal);
      const isSafe = config.max_msgs_per_subject === 1 && !(config.deny_delete && config.deny_purge);
      if (!isSafe) throw error;
      // The bucket is too full for a tombstone, so remove the message directly, which needs no free space.
      return (await this.#bucket.remove(signal, message, config)) ? 0 : null;
    }
  }

  async #write(
    signal: AbortSignal,
    key: string,
    value: string | Uint8Array,
    expected: number | undefined,
    headers: MsgHdrs,
  ): Promise<number | null> {
    const write = (): Promise<number | null> =>
      this.#bucket.write(signal, encodeKey(key), value, { expected, headers });
    const sequence = await this.#identity.write(signal, write);
    if (sequence !== null) this.#options.link.publishHint(`${sequence} ${key}`);
    return sequence;
  }
}

/** Returns the ids of the sessions that own these entries. */
export function sessionsOf(entries: readonly OwnedEntry[]): ReadonlySet<string> {
  return new Set(entries.map(({ session }) => session).filter((session) => session !== ''));
}
