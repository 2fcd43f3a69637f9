import type { Clock } from '../../../base/core/clock.js';
import { retryTemporary } from '../../../base/waiting/index.js';
import { EngineCalls } from '../engine-calls.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import { encoder, StoredEntry, type Entry } from '../entry.js';
import { requireWritten } from '../errors.js';
import { Lookout } from '../lookout.js';
import type { ServerSettings } from '../server.js';
import { USUAL_CAPS, type Enqueued, type Listing, type StoreCapabilities } from '../store.js';
import { isCollision, storeError } from './errors.js';

/** A value of a statement: a text for all types but bytes. */
export type PostgresValue = string | Uint8Array | null;

/** A row of a result, by the names of its columns. */
export type PostgresRow = Readonly<Record<string, unknown>>;

/**
 * Runs one statement in a transaction of its own, and resolves with its rows. With the package `pg`:
 * `async (text, values) => (await pool.query(text, values)).rows`. Rejects with the error of the server, which has its `code`.
 *
 * @param signal - aborts when the caller has given up
 */
export type PostgresQuery = (
  text: string,
  values: PostgresValue[],
  signal: AbortSignal,
) => PromiseLike<readonly PostgresRow[]>;

/** The pauses after the server gave up a statement because of others. */
const COLLISIONS = { backoffMs: 2, maxBackoffMs: 50 };

/** What a {@link PostgresEngine} is made with. */
export interface PostgresEngineOptions extends ServerSettings {
  readonly query: PostgresQuery;
  readonly schema: string;
  readonly pollMs: number;
  /** Begins to give hints to {@link PostgresEngine.hint}. */
  listen(): void;
  close(): Promise<void>;
}

/** A store in tables of PostgreSQL: see `schema.ts`. */
export class PostgresEngine implements StoreEngine {
  readonly name = 'PostgreSQL';
  readonly caps: StoreCapabilities = { ...USUAL_CAPS };
  readonly clock: Clock;
  readonly #options: PostgresEngineOptions;
  readonly #calls: EngineCalls;
  readonly #lookout: Lookout;

  constructor(options: PostgresEngineOptions) {
    const { clock, callTimeoutMs, pollMs } = options;
    this.clock = clock;
    this.#options = options;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#lookout = new Lookout({ clock, pollMs, look: () => this.#look() });
  }

  /** Runs a statement. @throws QuorateError as of `CoordinationStore` */
  run(text: string, values: PostgresValue[], signal?: AbortSignal): Promise<readonly PostgresRow[]> {
    const { clock, random, query } = this.#options;
    return this.#calls.run(signal, async (until) => {
      const attempt = async (): Promise<readonly PostgresRow[]> => query(text, values, until);
      try {
        return await retryTemporary({ ...COLLISIONS, clock, random, signal: until }, attempt, isCollision);
      } catch (error) {
        throw storeError(error);
      }
    });
  }

  /** Calls a function of the schema. */
  #call(
    name: string,
    values: readonly (PostgresValue | bigint)[],
    signal?: AbortSignal,
  ): Promise<readonly PostgresRow[]> {
    const places = values.map((value, i) => `$${i + 1}${typeof value === 'bigint' ? '::text::bigint' : ''}`);
    const texts = values.map((value) => (typeof value === 'bigint' ? `${value}` : value));
    return this.run(`SELECT * FROM "${this.#options.schema}".${name}(${places.join(', ')})`, texts, signal);
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const [row] = await this.#call('open_session', [BigInt(Math.ceil(ttlMs))], signal);
    const id = row!['id'] as string;
    return {
      id,
      ttlMs,
      renew: async (until) => {
        const [renewed] = await this.#call('renew_session', [id, BigInt(Math.ceil(ttlMs))], until);
        return renewed!['is_alive'] as boolean;
      },
      end: async () => void (await this.#call('lock', [id])),
    };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    const { entries } = await this.#list([key, `${key}\u0001`], 1, signal); // a NUL is in no key
    return entries[0] ?? null;
  }

  list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing> {
    return this.#list(rangeOf(prefix), limit, signal);
  }

  async #list(range: KeyRange, limit: number | undefined, signal: AbortSignal | undefined): Promise<Listing> {
    const rows = await this.#call('list', [...range, limit === undefined ? null : BigInt(limit)], signal);
    const entries = rows.filter((row) => row['key'] !== null).map(entryOf); // a row without a key says that there is none
    return { entries, revision: revisionOf(rows[0]!['store_revision']) };
  }

  async previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    const [row] = await this.#call('previous', [...rangeOf(prefix), revision], signal);
    return row === undefined ? null : entryOf(row);
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { session = null } = conditions;
    const [row] = await this.#call('put', [key, bytesOf(value), session, ...valuesOf(conditions)], signal);
    requireWritten(row!['refusal'], key, conditions);
    return revisionOf(row!['revision']);
  }

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued> {
    const key = prefix + name;
    const schema = `"${this.#options.schema}"`;
    const text = `SELECT place.refusal, place.revision AS place, before.*
      FROM ${schema}.put($1, $2, $3, 0, NULL, NULL) AS place
      LEFT JOIN LATERAL ${schema}.previous($4, $5, place.revision) AS before ON true`;
    const [row] = await this.run(text, [key, bytesOf(value), session ?? null, ...rangeOf(prefix)], signal);
    requireWritten(row!['refusal'], key, { ifRevision: 0n });
    return { revision: revisionOf(row!['place']), previous: row!['key'] === null ? null : entryOf(row!) };
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const [row] = await this.#call('delete', [key, ...valuesOf(conditions)], signal);
    if (row!['refusal'] === 'missing') return false;
    requireWritten(row!['refusal'], key, conditions);
    return true;
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    this.#options.listen();
    return this.#lookout.changed(prefix, revision, signal);
  }

  /** Takes a notification of the server. */
  hint(message: string): void {
    this.#lookout.hint(message);
  }

  async #look(): Promise<bigint> {
    const [row] = await this.#call('look', []);
    return revisionOf(row!['revision']);
  }

  async close(): Promise<void> {
    this.#calls.close();
    await this.#options.close();
  }
}

/** From the first key to before the second one. */
type KeyRange = readonly [string, string];

/** After all keys: none has so many bytes. */
const END = '\u{10ffff}'.repeat(257);

/** The keys that begin with a prefix, in the order of code points. */
function rangeOf(prefix: string): KeyRange {
  const points = Array.from(prefix);
  while (points.length > 0) {
    const last = points.pop()!.codePointAt(0)!;
    if (last === 0xd7ff) return [prefix, `${points.join('')}\ue000`]; // halves of pairs are no characters
    if (last < 0x10ffff) return [prefix, points.join('') + String.fromCodePoint(last + 1)];
  }
  return [prefix, END];
}

function bytesOf(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? encoder.encode(value) : value;
}

function valuesOf({ ifRevision, guard }: WriteConditions): readonly (string | bigint | null)[] {
  return [ifRevision ?? null, guard?.key ?? null, guard?.token ?? null];
}

/** Drivers give a `bigint` of the server as a text, as a number or as it is. */
function revisionOf(value: unknown): bigint {
  return BigInt(value as string | number | bigint);
}

function entryOf({ key, value, revision }: PostgresRow): Entry {
  return new StoredEntry(key as string, value as Uint8Array, revisionOf(revision));
}
