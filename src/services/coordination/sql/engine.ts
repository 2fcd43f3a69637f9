import { toBase64 } from '../../../base/core/binary-text.js';
import type { Clock } from '../../../base/core/clock.js';
import { EngineCalls } from '../../../io/client/engine-calls.js';
import { Access, type Connections } from '../../../io/sql/access.js';
import { raw, sql } from '../../../io/sql/template.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import type { Entry } from '../entry.js';
import { SessionLostError } from '../errors.js';
import { rangeOf, type KeyRange } from '../key-range.js';
import { Lookout } from '../lookout.js';
import { USUAL_CAPS, type Listing } from '../store.js';
import { storeSchemaOf, StoreTables } from './tables.js';

/** What a {@link SqlStoreEngine} is made with. */
interface Settings {
  readonly prefix: string;
  readonly clock: Clock;
  /** @defaultValue 250 */
  readonly pollMs?: number;
  /** @defaultValue 5000 */
  readonly callTimeoutMs?: number;
  /** Wraps the creation of missing tables. */
  readonly aroundCreation?: (create: () => Promise<void>) => Promise<void>;
}

type Work<Result> = (tables: StoreTables) => Promise<Result>;

/** A store in three tables of any `Database`. Writers take turns, and the first call that meets an expired session ends it. */
export class SqlStoreEngine implements StoreEngine {
  readonly name: string;
  readonly caps = USUAL_CAPS;
  readonly clock: Clock;
  readonly access: Access<StoreTables>;
  readonly #calls: EngineCalls;
  readonly #lookout: Lookout;

  constructor(
    connections: Connections,
    { prefix, clock, pollMs = 250, callTimeoutMs = 5000, aroundCreation }: Settings,
  ) {
    const { dialect } = connections.database;
    this.name = dialect;
    this.clock = clock;
    this.access = new Access(connections, {
      what: 'store',
      schema: storeSchemaOf(dialect, prefix),
      lastTable: `${prefix}_entries`,
      isDurable: true,
      aroundCreation,
      sessionOf: (query, qualifier) => new StoreTables(dialect, prefix, query, qualifier),
    });
    this.#calls = new EngineCalls({ engine: dialect, clock, timeoutMs: callTimeoutMs });
    this.#lookout = new Lookout({ clock, pollMs, look: async () => (await this.#list(['', ''], 0)).revision });
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const lifeMs = Math.ceil(ttlMs) + 1; // the clock of the database is rounded down
    const id = await this.#transaction(signal, async (tables) => {
      const id = String(await tables.begin());
      await tables.insert('sessions', [{ id, ends_at: sql`${tables.now} + ${lifeMs}` }]);
      return id;
    });
    return {
      id,
      ttlMs,
      renew: (until) => this.#transaction(until, (tables) => tables.renew(id, lifeMs)),
      end: () => this.#transaction(undefined, (tables) => tables.begin().then(() => tables.end(id))),
    };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#list([key, `${key}\u0001`], 1, signal)).entries[0] ?? null; // a NUL is in no key
  }

  list(prefix: string, signal?: AbortSignal, limit = Number.MAX_SAFE_INTEGER): Promise<Listing> {
    return this.#list(rangeOf(prefix), limit, signal);
  }

  async #list(range: KeyRange, limit: number, given?: AbortSignal): Promise<Listing> {
    const list = (): ReturnType<StoreTables['list']> =>
      this.#calls.run(given, (signal) => this.access.read(signal, (tables) => tables.list(range, limit)));
    let listing = await list();
    if (listing.isStale) listing = await this.#transaction(given, (tables) => tables.begin()).then(list);
    return { entries: listing.entries, revision: listing.revision };
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { session: owner = null } = conditions;
    const base64 = toBase64(value);
    const written = await this.#transaction(signal, async (tables) => {
      const revision = await tables.begin();
      await tables.require(key, conditions);
      if (owner !== null && !(await tables.hasSession(owner))) throw new SessionLostError('the engine has ended it');
      const row = { path: key, revision: raw(String(revision)), owner, base64 };
      await tables.upsert('entries', 'path', 'revision, owner, base64', [row]);
      return revision;
    });
    this.#lookout.hint(`${written} ${key}`);
    return written;
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const written = await this.#transaction(signal, async (tables) => {
      const revision = await tables.begin();
      if ((await tables.revisionOf(key)) === 0n) return null;
      await tables.require(key, conditions);
      await tables.delete('entries', 'path', [key]);
      return revision;
    });
    if (written !== null) this.#lookout.hint(`${written} ${key}`);
    return written !== null;
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    return this.#lookout.changed(prefix, revision, signal);
  }

  async close(): Promise<void> {
    this.#calls.close();
    this.access.close();
  }

  #transaction<Result>(given: AbortSignal | undefined, work: Work<Result>): Promise<Result> {
    return this.#calls.run(given, (signal) => this.access.transaction(signal, work));
  }
}
