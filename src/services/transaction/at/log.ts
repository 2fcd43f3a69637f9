/**
 * Reads and cleans up the log of automatic undo. The log has one row, with a sequence number (`seq`), for each row
 * change of a transaction branch. The row's old and new values (images) are in its table's undo table, under the same
 * number.
 */
import type { Query } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import type { BranchNames } from '../finish.ts';
import { ALL_ROWS, read, type Dialect } from './dialect.ts';
import { LOG, parseName, type TableName } from './names.ts';

/** The sequence numbers of a branch's changes to one table. */
export interface TableLog {
  readonly name: TableName;
  readonly seqs: string[];
}

/** The maximum length of an IN list. MariaDB turns a list of 1,000 values into a subquery. */
const CHUNK_SIZE = 500;

function chunksOf(seqs: readonly string[]): string[][] {
  const length = Math.ceil(seqs.length / CHUNK_SIZE);
  return Array.from({ length }, (_, index) => seqs.slice(index * CHUNK_SIZE, (index + 1) * CHUNK_SIZE));
}

/** Splits sequence numbers into `seq IN (...)` conditions. */
export const inChunks = (seqs: readonly string[]): string[] =>
  chunksOf(seqs).map((chunk) => `seq IN (${chunk.join(', ')})`);

/** The changes of a branch, by table. */
export async function readLog(dialect: Dialect, query: Query, names: BranchNames): Promise<TableLog[]> {
  const select = `SELECT seq, table_name FROM ${LOG} WHERE transaction_id = $1 AND branch = $2 ORDER BY seq ${ALL_ROWS}`;
  const tables = new Map<string, TableLog>();
  for (const row of await statement(dialect.name, select)(query, names.transaction, names.branch)) {
    const text = String(row['table_name']);
    const table = tables.getOrInsertComputed(text, () => ({ name: parseName(dialect.name, text), seqs: [] }));
    table.seqs.push(String(row['seq']));
  }
  return [...tables.values()];
}

/** Joins the changes of a table that was installed under several spellings, such as with and without its schema. */
export async function mergeTableAliases(query: Query, log: readonly TableLog[]): Promise<TableLog[]> {
  const isSame = async (left: TableLog, right: TableLog): Promise<boolean> =>
    left.name.suffix.toLowerCase() === right.name.suffix.toLowerCase() &&
    (await read(query, `SELECT 1 FROM ${left.name.undo} WHERE seq = ${right.seqs.at(-1)!}`)).length > 0;
  const joined: TableLog[] = [];
  for (const tableLog of log) {
    let index = 0;
    while (index < joined.length && !(await isSame(joined[index]!, tableLog))) index++;
    const first = joined[index];
    joined[index] = first === undefined ? tableLog : { name: first.name, seqs: [...first.seqs, ...tableLog.seqs] };
  }
  return joined;
}

async function deleteChanges(dialect: Dialect, query: Query, table: string, seqs: readonly string[]): Promise<void> {
  for (const chunk of chunksOf(seqs)) await statement(dialect.name, dialect.deleteChanges(table, chunk))(query);
}

async function unlock(dialect: Dialect, query: Query, name: TableName, names: BranchNames): Promise<void> {
  const text = `${dialect.deleteLocks(name)} WHERE transaction_id = $1 AND branch = $2`;
  await statement(dialect.name, text)(query, names.transaction, names.branch);
}

/** Deletes a branch's log rows and images, and releases its row locks. Never waits for a row of another branch. */
export async function releaseChanges(dialect: Dialect, query: Query, names: BranchNames): Promise<void> {
  for (const { name, seqs } of await readLog(dialect, query, names)) {
    await deleteChanges(dialect, query, name.undo, seqs);
    await deleteChanges(dialect, query, LOG, seqs);
    await unlock(dialect, query, name, names);
  }
}

/** The branches that hold locks on a table but have no rows in this connection's log. */
export function orphanedLocks(query: Query, { lock }: TableName): ReturnType<Query> {
  const text = `SELECT DISTINCT transaction_id, branch FROM ${lock} k
    WHERE NOT EXISTS (SELECT 1 FROM ${LOG} l WHERE l.transaction_id = k.transaction_id AND l.branch = k.branch)`;
  return read(query, `${text} ${ALL_ROWS}`);
}

/** Deletes the images and locks whose log rows were deleted by hand, because no branch would clean them up. */
export async function deleteOrphans(dialect: Dialect, query: Query, name: TableName): Promise<void> {
  const images = await read(
    query,
    `SELECT seq FROM ${name.undo} u WHERE NOT EXISTS (SELECT 1 FROM ${LOG} l WHERE l.seq = u.seq) ${ALL_ROWS}`,
  );
  await deleteChanges(
    dialect,
    query,
    name.undo,
    images.map((row) => String(row['seq'])),
  );
  for (const row of await orphanedLocks(query, name))
    await unlock(dialect, query, name, { transaction: String(row['transaction_id']), branch: String(row['branch']) });
}
