import type { Clock } from '../../../core/clock.ts';
import { encoder } from '../../../core/utf8.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import { StoredEntry, type Entry } from '../entry.ts';
import { requireWritten } from '../errors.ts';
import { rangeOf, type KeyRange } from '../key-range.ts';
import { RevisionPoller } from '../revision-poller.ts';
import { DEFAULT_CAPS, type Enqueued, type Listing, type StoreCapabilities } from '../store.ts';
import type { PostgresRow, PostgresSettings, PostgresValue, StatementKind } from './statements.ts';
import { StoreTables } from './tables.ts';
import { WriteBatcher } from './writes.ts';

/**
 * Implements the coordination store on PostgreSQL, by calling the SQL functions that `schema.ts` creates. The function
 * `look` returns the current revision. The function `lock` takes the write lock and, if it is given a session id, ends
 * that session.
 *
 * A write returns one row. Its `refusal` column names the condition that failed, if any. For an enqueue, its `place`
 * column holds the revision of the new key.
 */
export class PostgresEngine implements StoreEngine {
  readonly name = 'PostgreSQL';
  readonly caps: StoreCapabilities = { ...DEFAULT_CAPS };
  readonly clock: Clock;
  readonly #settings: PostgresSettings;
  readonly #tables: StoreTables;
  readonly #writes: WriteBatcher;
  readonly #poller: RevisionPoller;

  constructor(settings: PostgresSettings) {
    const { clock, pollMs } = settings;
    this.clock = clock;
    this.#settings = settings;
    this.#tables = new StoreTables(settings);
    this.#writes = new WriteBatcher(this.#tables, settings);
    this.#poller = new RevisionPoller({ clock, pollMs, readRevision: () => this.#readRevision() });
  }

  get watchDelayMs(): number | undefined {
    return this.#settings.pool.lacksHints === true ? this.#settings.pollMs : undefined;
  }

  get isPolled(): boolean {
    return true;
  }

  get cluster(): string | undefined {
    return this.#tables.cluster;
  }

  /** Creates any missing tables and functions. @throws QuorateError */
  prepare(): Promise<void> {
    return this.#tables.prepare();
  }

  /** Calls a function of the schema. */
  #call(
    kind: StatementKind,
    name: string,
    values: readonly (PostgresValue | bigint)[],
    signal?: AbortSignal,
  ): Promise<readonly PostgresRow[]> {
    const placeholders = values.map((value, i) => `$${i + 1}${typeof value === 'bigint' ? '::text::bigint' : ''}`);
    const params = values.map((value) => (typeof value === 'bigint' ? `${value}` : value));
    return this.#tables.select(
      kind,
      `SELECT * FROM "${this.#settings.schema}".${name}(${placeholders.join(', ')})`,
      params,
      signal,
    );
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const [row] = await this.#call('write', 'open_session', [BigInt(Math.ceil(ttlMs))], signal);
    const id = row!['id'] as string;
    return {
      id,
      ttlMs,
      renew: async (renewSignal) => {
        const [renewed] = await this.#call('renewal', 'renew_session', [id, BigInt(Math.ceil(ttlMs))], renewSignal);
        return renewed!['is_alive'] as boolean;
      },
      end: async () => void (await this.#call('write', 'lock', [id])),
    };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    // Keys never contain NUL, so this range is one key.
    const { entries } = await this.#list([key, `${key}\u0001`], 1, signal);
    return entries[0] ?? null;
  }

  list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing> {
    return this.#list(rangeOf(prefix), limit, signal);
  }

  async #list(range: KeyRange, limit: number | undefined, signal: AbortSignal | undefined): Promise<Listing> {
    const rows = await this.#call('read', 'list', [...range, limit === undefined ? null : BigInt(limit)], signal);
    // An empty result is one row with a null key.
    const entries = rows.filter((row) => row['key'] !== null).map(entryOf);
    return { entries, revision: this.#tables.recordRevision(rows[0]!['store_revision']) };
  }

  async count(prefix: string, signal?: AbortSignal): Promise<number> {
    const keys = `SELECT count(*) AS keys FROM "${this.#settings.schema}".entries WHERE key >= $1 AND key < $2`;
    // Planning this query can block on a table lock. It is sent as a `write`, because that kind is not sent while an
    // earlier statement is stuck.
    const [row] = await this.#tables.select('write', `SELECT * FROM (${keys}) AS counted`, rangeOf(prefix), signal);
    return Number(row!['keys']);
  }

  async sessionKeys(): Promise<readonly string[]> {
    const keys = `SELECT key FROM "${this.#settings.schema}".entries WHERE session IS NOT NULL`;
    // Sent as a `write`, so that these queries do not pile up on the server if their planning blocks on a table lock.
    const rows = await this.#tables.select('write', `SELECT * FROM (${keys}) AS owned`, []);
    return rows.flatMap((row) => (row['key'] as string | null) ?? []);
  }

  raiseRevision(floor: bigint): Promise<void> {
    return this.#tables.raiseRevision(floor);
  }

  async previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    const [row] = await this.#call('read', 'previous', [...rangeOf(prefix), revision], signal);
    return row!['key'] === null ? null : entryOf(row!);
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const row = await this.#writes.run({ key, value: bytesOf(value), conditions }, signal);
    requireWritten(row['refusal'], key, conditions);
    return this.#tables.recordRevision(row['revision']);
  }

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued> {
    const key = prefix + name;
    const conditions = { session, ifRevision: 0n };
    const row = await this.#writes.run({ key, value: bytesOf(value), conditions, queue: rangeOf(prefix) }, signal);
    requireWritten(row['refusal'], key, conditions);
    return { revision: this.#tables.recordRevision(row['place']), previous: row['key'] === null ? null : entryOf(row) };
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const { refusal } = await this.#writes.run({ key, value: null, conditions }, signal);
    if (refusal === 'missing') return false;
    requireWritten(refusal, key, conditions);
    return true;
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    this.#settings.pool.listen();
    return this.#poller.changed(prefix, revision, signal);
  }

  /** Handles a change notification from the server. */
  hint(message: string): void {
    this.#poller.hint(message);
  }

  async #readRevision(): Promise<bigint> {
    const [row] = await this.#call('read', 'look', []);
    return this.#tables.recordRevision(row!['revision']);
  }

  close(): Promise<void> {
    return this.#tables.close();
  }
}

function bytesOf(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? encoder.encode(value) : value;
}

function entryOf({ key, value, revision }: PostgresRow): Entry {
  return new StoredEntry(key as string, value as Uint8Array, BigInt(revision as string));
}
