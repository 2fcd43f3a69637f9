import type { SqlDialect } from '../../../engines/sql/database.ts';
import { createTableSql, exactTextTypes } from '../../../engines/sql/schema.ts';
import { NOTHING, SqlSession } from '../../../engines/sql/session.ts';
import { joinSql, raw, sql, textOf } from '../../../engines/sql/template.ts';
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';
import { compareKeys } from '../../../hashing/sharding/partition.ts';
import { StoredEntry } from '../entry.ts';
import type { KeyRange } from '../key-range.ts';
import { DEFAULT_CAPS, type Listing } from '../store.ts';

/**
 * Returns the statements that create the tables of a store. The entries table is created last, and is tuned for
 * frequent inserts and deletes (`isBusy`). In it, `path` is the key, `owner` the id of the key's session, and `base64`
 * the value.
 */
export function storeSchemaOf(dialect: SqlDialect, prefix: string): readonly string[] {
  const { name, text } = exactTextTypes(dialect, DEFAULT_CAPS.maxKeyBytes);
  return [
    // The single row of this table is the global write lock.
    ...createTableSql(dialect, `${prefix}_head`, {
      columns: 'id integer NOT NULL PRIMARY KEY, revision bigint NOT NULL',
    }),
    ...createTableSql(dialect, `${prefix}_sessions`, {
      columns: `id ${name} NOT NULL PRIMARY KEY, ends_at bigint NOT NULL`,
    }),
    ...createTableSql(dialect, `${prefix}_entries`, {
      columns: `path ${name} NOT NULL PRIMARY KEY, revision bigint NOT NULL, owner ${name}, base64 ${text} NOT NULL`,
      indexes: [['owner', 'owner', 'owner IS NOT NULL']],
      isBusy: true,
    }),
  ];
}

const toRevision = (value: unknown): bigint => BigInt(value as string | number);

/** A query for the first `limit` entries of a range. */
export interface RangeQuery {
  readonly range: KeyRange;
  readonly limit: number;
}

/** Access to a store's tables over one connection. */
export class StoreTables extends SqlSession<'head' | 'sessions' | 'entries'> {
  /** Runs all queries on one snapshot. `isStale` means that an expired session's keys have not been deleted yet. */
  async list(queries: readonly RangeQuery[]): Promise<{ readonly listings: Listing[]; readonly isStale: boolean }> {
    const expired = sql`SELECT count(*) FROM ${this.table('sessions')} WHERE ends_at <= ${this.now}`;
    const selects = queries.map(
      ({ range: [from, to], limit }, index) => sql`SELECT * FROM (
        SELECT ${index} AS listing, path, base64, revision, 0 AS expired FROM ${this.table('entries')}
        WHERE path >= ${from} AND path < ${to} ORDER BY path LIMIT ${limit}) found`,
    );
    const rows = await this.run`${joinSql(selects, ' UNION ALL ')}
      UNION ALL SELECT NULL, NULL, NULL, coalesce(max(revision), 0), (${expired}) FROM ${this.table('head')}`;
    const head = rows.find((row) => row['path'] === null)!;
    const listings = queries.map(() => ({ entries: [] as StoredEntry[], revision: toRevision(head['revision']) }));
    for (const { listing, path, base64, revision } of rows.filter((row) => row !== head)) {
      const entry = new StoredEntry(textOf(path), Uint8Array.fromBase64(textOf(base64)), toRevision(revision));
      listings[Number(listing)]!.entries.push(entry);
    }
    for (const { entries } of listings) entries.sort((a, b) => compareKeys(a.key, b.key));
    return { listings, isStale: Number(head['expired']) > 0 };
  }

  /** The revision of the last change. */
  async revision(): Promise<bigint> {
    const [head] = await this.run`SELECT revision FROM ${this.table('head')}`;
    return toRevision(head?.['revision'] ?? 0);
  }

  /**
   * Takes the global write lock, ends expired sessions, and returns the first of `count` new revisions. A revision is
   * at least the current time in microseconds, so revisions keep growing across a restore.
   */
  async begin(count = 1): Promise<bigint> {
    const extra = count - 1;
    const [head, time] = [this.table('head'), raw(NOW_MICROS_SQL[this.dialect])];
    const onConflict = raw(this.dialect === 'mysql' ? 'ON DUPLICATE KEY UPDATE' : 'ON CONFLICT (id) DO UPDATE SET');
    const greatest = raw(this.dialect === 'sqlite' ? 'max' : 'greatest');
    await this.run`INSERT INTO ${head} (id, revision) VALUES (1, ${time} + ${extra})
      ${onConflict} revision = ${greatest}(${head}.revision + 1, ${time}) + ${extra}`;
    const rows =
      await this.run`SELECT revision, s.id FROM ${head} LEFT JOIN ${this.table('sessions')} s ON ends_at <= ${this.now}`;
    for (const { id } of rows) if (id !== null) await this.#expire(textOf(id));
    return toRevision(rows[0]!['revision']) - BigInt(extra);
  }

  /** Ends a session if it is still expired. Skips a locked row, since an in-flight renewal may have arrived in time. */
  async #expire(id: string): Promise<void> {
    const rows =
      await this.run`SELECT id FROM ${this.table('sessions')} WHERE id = ${id} AND ends_at <= ${this.now} ${this.lock('skip')}`;
    if (rows.length > 0) await this.end(id);
  }

  /** Deletes a session and its keys. Call `begin` first. */
  async end(id: string): Promise<void> {
    await this.run`DELETE FROM ${this.table('entries')} WHERE owner = ${id}`;
    await this.run`DELETE FROM ${this.table('sessions')} WHERE id = ${id}`;
  }

  /** Extends a session without taking the write lock, so that write load cannot starve renewals. */
  async renew(id: string, ttlMs: number): Promise<boolean> {
    const isAlive = sql`AND ends_at > ${this.now}`;
    const update = sql`UPDATE ${this.table('sessions')} SET ends_at = ${this.now} + ${ttlMs} WHERE id = ${id} ${isAlive}`;
    if (this.dialect === 'postgres') return (await this.run`${update} RETURNING id`).length > 0;
    await this.run`${update}`;
    return (await this.filterExistingSessions([id], isAlive)).has(id);
  }

  /** Returns the subset of `ids` whose sessions exist. */
  async filterExistingSessions(ids: readonly string[], condition = NOTHING): Promise<Set<string>> {
    const rows = await this.runBatched(
      ids,
      (batch) => sql`SELECT id FROM ${this.table('sessions')} WHERE id IN (${batch}) ${condition}`,
    );
    return new Set(rows.map((row) => textOf(row['id'])));
  }

  async sessionKeys(): Promise<string[]> {
    const rows = await this.run`SELECT path FROM ${this.table('entries')} WHERE owner IS NOT NULL`;
    return rows.map((row) => textOf(row['path']));
  }

  /** Returns the revision of each key that exists. */
  async revisionsOf(keys: readonly string[]): Promise<Map<string, bigint>> {
    const rows = await this.runBatched(
      keys,
      (batch) => sql`SELECT path, revision FROM ${this.table('entries')} WHERE path IN (${batch})`,
    );
    return new Map(rows.map((row) => [textOf(row['path']), toRevision(row['revision'])]));
  }
}
