import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { borrowConnections, type Connections } from '../../../engines/sql/table-access.ts';
import { checkDatabase, checkTable } from '../../../engines/sql/table.ts';
import { createStore, STORE_KEYS } from '../../coordination/create-store.ts';
import { SqlStoreEngine } from '../../coordination/sql/engine.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Streams, type StreamsOptions } from '../streams.ts';
import { SqlStreamEngine } from './sql-engine.ts';

/** Options of {@link sqlStreams}. */
export interface SqlStreamsOptions extends StreamsOptions {
  /**
   * What `postgresDatabase`, `mysqlDatabase` or `sqliteDatabase` returns. Its pool stays open when the streams are
   * closed. Unless it is a pool of `pg` or `mysql2`, handlers must leave a connection free for renewals.
   */
  readonly database: Database;
  /**
   * The prefix of the table names: up to 47 letters, digits and `_`, optionally preceded by a schema and a dot.
   *
   * @defaultValue `'quorate_stream'`
   */
  readonly prefix?: string;
  /**
   * The store that keeps the consumer groups. It stays open when the streams close. Keep it in the same database, so
   * that a restore rolls back groups and records together.
   *
   * @defaultValue a store in `database`, in tables whose names begin with `prefix`
   */
  readonly store?: CoordinationStore;
}

/** {@link Streams} in the tables of a database. Made by {@link sqlStreams} and {@link connectPostgresStreams}. */
export class SqlStreams extends Streams {
  /** @internal */
  constructor(connections: Connections, options: Omit<SqlStreamsOptions, 'database'>) {
    super(engineOf(connections, options), pickOptions(options, LINK_KEYS));
  }

  /** The statements that create the tables, for your own migrations. */
  get schema(): readonly string[] {
    return [...(this.engine as SqlStreamEngine).access.schema];
  }

  /** Creates the tables if they are missing. The first call that needs the tables also creates them. */
  createTables(): Promise<void> {
    return (this.engine as SqlStreamEngine).access.createTables();
  }
}

function engineOf(connections: Connections, options: Omit<SqlStreamsOptions, 'database'>): SqlStreamEngine {
  const { store } = options;
  const prefix = checkTable('prefix', options.prefix ?? 'quorate_stream');
  const ownsStore = store === undefined;
  if (ownsStore) {
    const engine = new SqlStoreEngine(connections, { prefix, clock: options.clock ?? systemClock });
    return new SqlStreamEngine(
      connections,
      prefix,
      createStore(engine, pickOptions(options, STORE_KEYS)),
      ownsStore,
      options.pollMs,
    );
  }
  return new SqlStreamEngine(connections, prefix, store, ownsStore, options.pollMs);
}

/**
 * Creates streams in PostgreSQL 13, MariaDB 10.6, MySQL 8 or SQLite 3.35, or a newer version. Records can be appended
 * inside your own transaction, with the option `query` of `append`. This call sends no request.
 *
 * The tables, after the prefix:
 *
 * - `_streams`: the name, id, layout and limits of each stream.
 * - `_partitions`: the first and the next offset of each partition, by `part`: the id of its stream, `/` and its
 *   number.
 * - `_records`: the records, by `part` and `place` (the offset); `data` and `headers` are JSON.
 * - `_pending`: records of your transactions that have no offset yet.
 * - `_versions`: the version of each key and id of a versioned stream; -1 for an erased key. Also the ids that you gave
 *   to trimmed records.
 * - `_positions`: the positions for exactly once; with another `prefix`, name it in the option `table` of `consume`.
 * - `_head`, `_sessions`, `_entries`: the groups, unless you pass `store`.
 *
 * A trimmed record with your own id is still recognized by its id, key and data, until seven days after its append.
 * Each takes about 400 bytes, which `maxBytes` does not count. Later trims free that space. A stream remembers the last
 * 1,048,576, or one per 400 bytes of a lower `maxBytes`. Each partition has an equal share, and at least 16,384.
 * `deduplicationWindowMs` in `stream.status()` is the current deduplication window.
 *
 * An id is deduplicated for at least two minutes, so the row of a younger record stays after a trim, until a later trim
 * or sweep. In a stream without retention, such as a dead letter stream, that row keeps only its id and a hash.
 *
 * On PostgreSQL an append takes one statement, or two in a versioned stream. An append needs a transaction of about a
 * dozen statements after a version conflict, a duplicate id in a versioned stream, or an append with `query`; on the
 * other databases it always does.
 *
 * If an append waits for a key that a transaction has locked, later appends from that process wait behind it, to keep
 * their order. A waiting aggregate command blocks nothing else.
 *
 * Reading a page of a partition or of a key takes one statement, unless the read must first assign offsets to records
 * that were appended in a transaction. Concurrent appends from one process are batched.
 *
 * When two processes race for one key, PostgreSQL may log a lock timeout, or a null value in the column `version`. That
 * statement has written nothing, and the append is retried.
 *
 * @throws InvalidOptionError
 */
export function sqlStreams(options: SqlStreamsOptions): SqlStreams {
  checkOptionKeys('sqlStreams', options, `database prefix store ${LINK_KEYS}`);
  return new SqlStreams(borrowConnections(checkDatabase(options.database), options), options);
}
