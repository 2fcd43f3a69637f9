/**
 * Keeps half messages in the order in which their local transactions committed. A half message is stored first, and
 * sent only if its local transaction commits. The order comes from timestamps (stamps) in the fence table, which
 * records each committed transaction for deduplication.
 */
import type { SqlDialect } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { Statement } from '../../../engines/sql/statement.ts';
import { OWN_SCHEMA } from '../../../engines/sql/table.ts';
import type { BranchFence, FencedOperation } from '../fence.ts';

/** The branch name under which the fence records all half messages. */
const BRANCH = 'half message';

/** The fence operation that identifies a half message's local transaction. */
export function operationOf(id: string): FencedOperation {
  return { transaction: id, branch: BRANCH, operation: 'commit' };
}

/** An SQL expression that increases with each transaction: the server's clock or, in SQLite, the highest rowid. */
function stampSql(dialect: SqlDialect, table: string): string {
  if (dialect === 'sqlite') return `(SELECT MAX(rowid) FROM ${table})`;
  return dialect === 'mysql' ? 'UNIX_TIMESTAMP(NOW(6))' : 'EXTRACT(EPOCH FROM clock_timestamp())::text';
}

/** A half message whose transaction has committed. */
export interface CommittedHalfMessage {
  readonly id: string;
  /** The commit stamp, or `null` if the sender wrote none. */
  readonly stamp: number | null;
}

/**
 * Tracks the commit order of the local transactions of half messages. Each transaction ends by writing a stamp to the
 * fence table while it still holds its locks. So if two change the same row, the second has the higher stamp, and its
 * sender sees the first as committed.
 */
export class CommitOrder {
  readonly #fence: BranchFence;
  readonly #insert: Statement;
  readonly #update: Statement;

  constructor(fence: BranchFence) {
    const { dialect } = fence.database;
    const table = OWN_SCHEMA + fence.table;
    const stamp = stampSql(dialect, table);
    const columns = 'transaction_id, branch, operation, inserted_by, result';
    const onConflict = dialect === 'mysql' ? '' : ' ON CONFLICT DO NOTHING RETURNING 1 AS inserted';
    const isStamp = `transaction_id = $1 AND branch = '${BRANCH}' AND operation = 'stamp'`;
    const values = `$1, '${BRANCH}', 'stamp', 'stamp', ${stamp}`;
    this.#fence = fence;
    this.#insert = fence.sqlTable.statement(`INSERT INTO ${table} (${columns}) VALUES (${values})${onConflict}`);
    this.#update = fence.sqlTable.statement(`UPDATE ${table} SET result = ${stamp} WHERE ${isStamp}`);
  }

  /** Writes the commit stamp. Must be the last statement of the local transaction. */
  async stamp(query: Query, id: string): Promise<void> {
    const isNew = await this.#insert(query, id).then(
      (rows) => this.#fence.database.dialect === 'mysql' || rows.length > 0,
      (error: unknown) => (classifySqlError(error) === 'duplicate' ? false : Promise.reject(error)),
    );
    // If the id is reused, a stamp row from its earlier use may remain, so overwrite it. An upsert is avoided because
    // it would require the UPDATE privilege for every call.
    if (!isNew) await this.#update(query, id);
  }

  /**
   * Returns the messages in `ids` whose transactions have committed, in the same order. Does not wait for open
   * transactions.
   */
  async committed(ids: readonly string[]): Promise<CommittedHalfMessage[]> {
    if (ids.length === 0) return [];
    const { database, sqlTable } = this.#fence;
    const condition = `branch = '${BRANCH}' AND transaction_id IN (${ids.map((_, i) => `$${i + 1}`).join(', ')})`;
    const select = sqlTable.statement(
      `SELECT transaction_id, inserted_by, result FROM ${OWN_SCHEMA}${sqlTable.name} WHERE ${condition}`,
    );
    const rows = await database.connection((query) => select(query, ...ids));
    const resultsOf = (operation: string): Map<unknown, unknown> =>
      new Map(
        rows.filter((row) => row['inserted_by'] === operation).map((row) => [row['transaction_id'], row['result']]),
      );
    const [commits, stamps] = [resultsOf('commit'), resultsOf('stamp')];
    return ids
      .filter((id) => commits.has(id))
      .map((id) => ({ id, stamp: stamps.has(id) ? Number(stamps.get(id)) : null }));
  }
}

/**
 * The ids of the messages that committed before `id`, oldest first. If any stamp is missing, uses the order of `all`.
 */
export function earlierThan(id: string, all: readonly CommittedHalfMessage[]): string[] {
  const inOrder = all.every(({ stamp }) => stamp !== null) ? [...all].sort((a, b) => a.stamp! - b.stamp!) : all;
  const ids = inOrder.map((message) => message.id);
  return ids.slice(0, Math.max(ids.indexOf(id), 0));
}
