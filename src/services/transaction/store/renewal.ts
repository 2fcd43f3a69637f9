/**
 * Renews the leases that a coordinator holds on rows of the SQL transaction table. A lease lasts until the row's `due`
 * time.
 */
import { withTimeout } from '../../../core/waiting/index.ts';
import { markAsMaintenance } from '../../../engines/client/engine-calls.ts';
import type { Database, SqlDialect } from '../../../engines/sql/database.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import { knownPoolOf } from '../../../engines/sql/pools.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { NOW } from './bulk-writes.ts';
import { SharedWrites } from './shared-writes.ts';

interface Renewal {
  readonly table: string;
  readonly owner: string;
  readonly ids: readonly string[];
  readonly leaseMs: number;
}

/**
 * The minimum timeout of a renewal. The timeout is otherwise a third of the lease, which leaves time for a second
 * attempt.
 */
const MIN_TIMEOUT_MS = 1000;

/** Extends leases on a separate connection, which is acquired with priority over other calls. */
export function renewLeases(database: Database, renewal: Renewal): Promise<void> {
  const { dialect, clock } = database;
  const write = (target: Database): Promise<void> =>
    new SharedWrites(target).add({ one: (query) => extend(dialect, query, renewal) }, null);
  if (knownPoolOf(database) === undefined) return write(database); // statements on an unknown pool cannot be cancelled
  const limit = {
    clock,
    timeoutMs: Math.max(Math.ceil(renewal.leaseMs / 3), MIN_TIMEOUT_MS),
    what: 'the renewal of leases',
  };
  return withTimeout(limit, (signal) => write(scopeToCall(database, markAsMaintenance(signal))));
}

async function extend(dialect: SqlDialect, query: Query, renewal: Renewal): Promise<void> {
  const { table, owner, ids, leaseMs } = renewal;
  if (ids.length === 0) return;
  const run = (text: string) => statement(dialect, text)(query, owner, Math.ceil(leaseMs), ...ids);
  // `due` is positive only while a transaction is unfinished.
  const owned = `owner = $1 AND due > 0 AND id IN (${ids.map((_, index) => `$${index + 3}`).join(', ')})`;
  const update = `UPDATE ${table} SET due = ${NOW[dialect]} + $2`;
  if (dialect !== 'postgres' || ids.length === 1) return void (await run(`${update} WHERE ${owned}`));
  // Renew the unlocked rows first, then wait for one locked row at a time. Waiting for a row while holding others could
  // deadlock with a batch of writes, which PostgreSQL takes a second to detect.
  const locked = await run(`WITH free AS (SELECT id FROM ${table} WHERE ${owned} FOR UPDATE SKIP LOCKED),
    renewed AS (${update} WHERE id IN (SELECT id FROM free))
    SELECT id FROM ${table} WHERE ${owned} AND id NOT IN (SELECT id FROM free)`);
  const remaining = locked.map((row) => row['id'] as string);
  await extend(dialect, query, { ...renewal, ids: remaining.slice(0, 1) });
  await extend(dialect, query, { ...renewal, ids: remaining.slice(1) });
}
