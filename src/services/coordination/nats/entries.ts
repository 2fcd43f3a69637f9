import type { MsgHdrs } from '@nats-io/transport-node';
import { isQuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { byteLength } from '../../../base/core/utf8.js';
import { StoredEntry } from '../entry.js';
import type { Listing } from '../store.js';
import { Bucket, type BucketState, type Message } from './bucket.js';
import type { NatsLink } from './connection.js';
import { Heads, type Head } from './head.js';
import { decodeKey, encodeKey, filterOf } from './keys.js';
import { Origin } from './origin.js';
import { Room } from './room.js';
import { lastBefore } from './search.js';
import { Sessions } from './sessions.js';

/** What {@link Entries} are made with. */
export interface EntriesOptions {
  readonly link: NatsLink;
  /** Makes headers of a message. */
  readonly headers: () => MsgHdrs;
  readonly bucket: string;
  /** For a bucket that has never been seen. */
  readonly replicas: number;
  readonly report: Report;
  /** Is told when the bucket has lost what was written to it. */
  readonly onLoss: () => void;
  /** Does something that does no harm if it fails. */
  readonly inBackground: (action: (signal: AbortSignal) => Promise<unknown>) => void;
}

/** The header that names the session of an entry. */
const SESSION = 'Quorate-Session';

/** The header by which buckets mark deleted keys. */
const OPERATION = 'KV-Operation';

/** How many entries of a listing are asked for at once: renewals wait behind them. */
const READS_AT_ONCE = 256;

/** The note of a deletion that is so many messages old was left behind by a process that ended. */
const LEFT_BEHIND = 100;

/** An entry that may live with a session. */
export class OwnedEntry extends StoredEntry {
  /** `''` for none. */
  readonly session: string;

  constructor(key: string, { data, sequence, headers }: Message) {
    super(key, data, BigInt(sequence));
    this.session = headers?.get(SESSION) ?? '';
  }
}

/** What is stored under a key. */
interface Found {
  readonly entry: OwnedEntry | null;
  /** Of its last message, which may say that it was deleted; 0 for none. */
  readonly sequence: number;
}

/**
 * The entries of a store, as messages of a bucket. They name the session that they live with. The server does not report when that ends,
 * so the first reader after that deletes them.
 */
export class Entries {
  readonly sessions: Sessions;
  readonly #options: EntriesOptions;
  readonly #bucket: Bucket;
  readonly #origin: Origin;
  readonly #heads: Heads;
  readonly #room = new Room();

  constructor(options: EntriesOptions) {
    const { link, bucket: name, report } = options;
    const replicas = (): number => this.#origin.replicas ?? options.replicas;
    const onLoss = (): void => {
      this.#heads.forget();
      options.onLoss();
    };
    this.#options = options;
    this.#bucket = new Bucket(link, { name, replicas, maxAgeMs: 0 });
    this.#origin = new Origin({ link, bucket: this.#bucket, report, onLoss });
    this.#heads = new Heads(this.#bucket, (signal, filter) => this.state(signal, filter));
    this.sessions = new Sessions(link, name, replicas);
  }

  /** What tells the bucket from others, also from earlier ones with its name. */
  get origin(): string | undefined {
    return this.#origin.id;
  }

  /** Creates the bucket unless it is there, and checks its settings. */
  async open(signal: AbortSignal): Promise<BucketState> {
    return this.#room.see(await this.#origin.read(signal, () => this.#bucket.open(signal)));
  }

  /** As of a bucket. */
  async state(signal: AbortSignal, filter: string | null = null): Promise<BucketState> {
    return this.#room.see(await this.#origin.read(signal, () => this.#bucket.state(signal, filter)));
  }

  async find(signal: AbortSignal, key: string): Promise<Found> {
    return (await this.#findAll(signal, [key]))[0]!;
  }

  async #findAll(signal: AbortSignal, keys: readonly string[]): Promise<readonly Found[]> {
    const all = await Promise.all(keys.map((key) => this.#read(signal, key)));
    const ended = await this.sessions.ended(signal, sessionsOf(all.flatMap(({ entry }) => entry ?? [])));
    if (ended.size === 0) return all;
    return Promise.all(
      all.map(async (found) => (ended.has(found.entry?.session ?? '') ? this.#bury(signal, found) : found)),
    );
  }

  async #read(signal: AbortSignal, key: string): Promise<Found> {
    const message = await this.#bucket.last(signal, encodeKey(key));
    if (message === null) return { entry: null, sequence: 0 };
    return { entry: message.headers?.has(OPERATION) ? null : new OwnedEntry(key, message), sequence: message.sequence };
  }

  /**
   * Deletes an entry whose session has ended. It counts as gone only after that write: a leader that is cut off sees no renewals, and goes
   * on answering for a while, but cannot write.
   */
  async #bury(signal: AbortSignal, { entry, sequence }: Found): Promise<Found> {
    try {
      if (await this.remove(signal, entry!)) return { entry: null, sequence: 0 };
    } catch (error) {
      if (isQuorateError(error, 'unauthorized')) return { entry: null, sequence }; // who may only read takes no lock
      throw error;
    }
    const now = await this.#read(signal, entry!.key);
    return now.sequence === sequence ? { entry, sequence } : now;
  }

  async list(signal: AbortSignal, prefix: string, limit: number): Promise<Listing> {
    if (limit === Infinity) return this.#listOf(signal, await this.#heads.all(signal, prefix), limit);
    for (let needsAll = false; ; needsAll = true) {
      const head = await this.#heads.first(signal, prefix, needsAll);
      const gone = new Set<string>();
      const listing = await this.#listOf(signal, head, limit, gone);
      this.#heads.remember(prefix, head, gone);
      if (head.isAll || listing.entries.length === limit) return listing;
    }
  }

  /** @param gone - gets the keys that have no entry */
  async #listOf(signal: AbortSignal, { keys, last }: Head, limit: number, gone?: Set<string>): Promise<Listing> {
    const entries: OwnedEntry[] = [];
    for (let at = 0; at < keys.length && entries.length < limit;) {
      const some = keys.slice(at, at + Math.min(limit - entries.length, READS_AT_ONCE));
      for (const [n, { entry, sequence }] of (await this.#findAll(signal, some)).entries()) {
        if (entry !== null) entries.push(entry);
        else gone?.add(some[n]!);
        if (entry === null && sequence > 0 && sequence < last - LEFT_BEHIND) this.#tidy(some[n]!, sequence);
      }
      at += some.length;
    }
    return { entries, revision: BigInt(last) };
  }

  /** How many keys there are under a prefix, with some that have just been deleted. */
  async count(signal: AbortSignal, prefix: string): Promise<number> {
    const { keys } = await this.state(signal, filterOf(prefix));
    return keys.filter((key) => decodeKey(key).startsWith(prefix)).length;
  }

  /** The entry under a prefix that was written last before a revision. */
  async previous(signal: AbortSignal, prefix: string, revision: bigint): Promise<OwnedEntry | null> {
    const next = (from: number): Promise<Message | null> => this.#bucket.next(signal, filterOf(prefix), from);
    for (let before = Number(revision); prefix.endsWith('/');) {
      const message = await lastBefore(next, before);
      if (message === null) return null;
      if (message === undefined) break;
      const { entry, sequence } = await this.find(signal, decodeKey(message.key));
      if (entry !== null && sequence === message.sequence) return entry;
      before = message.sequence;
    }
    // The server filters only by whole parts of a key.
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
    if (session !== undefined) headers.set(SESSION, session);
    const write = (): Promise<number | null> => this.#write(signal, key, value, expected, headers);
    return this.#room.use(3 * byteLength(key) + byteLength(value), () => this.state(signal), write); // an encoded byte takes three
  }

  /** Deletes an entry unless it was written again. */
  async remove(signal: AbortSignal, { key, revision }: OwnedEntry): Promise<boolean> {
    const headers = this.#options.headers();
    headers.set(OPERATION, 'DEL');
    try {
      const sequence = await this.#write(signal, key, '', Number(revision), headers);
      if (sequence !== null) this.#tidy(key, sequence);
      return sequence !== null;
    } catch (error) {
      if (!isQuorateError(error, 'store-full')) throw error;
      const { config } = await this.state(signal);
      const isSafe = config.max_msgs_per_subject === 1 && !(config.deny_delete && config.deny_purge);
      if (!isSafe) throw error;
      return this.#bucket.remove(signal, { key: encodeKey(key), sequence: Number(revision) }, config); // this needs no room
    }
  }

  /** Removes the message that says that a key was deleted: names of places in queues never return. */
  #tidy(key: string, sequence: number): void {
    this.#options.inBackground(async (signal) => {
      const { config } = await this.state(signal); // an operator may have turned on a history
      await this.#bucket.remove(signal, { key: encodeKey(key), sequence }, config);
    });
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
    const sequence = await this.#origin.write(signal, write);
    if (sequence !== null) this.#options.link.tell(`${sequence} ${key}`);
    return sequence;
  }
}

/** The sessions that entries live with. */
export function sessionsOf(entries: readonly OwnedEntry[]): ReadonlySet<string> {
  return new Set(entries.map(({ session }) => session).filter((session) => session !== ''));
}
