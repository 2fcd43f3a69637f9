import type { Query } from '../../../io/sql/query.js';
import { statement } from '../../../io/sql/statement.js';
import type { BranchNames } from '../finish.js';
import { ALL_ROWS, read, type Dialect } from './dialect.js';
import { LOG, parseName, type TableName } from './names.js';

/** The numbers of the changes that a branch has made to one table. */
export interface Logged {
  readonly name: TableName;
  readonly seqs: string[];
}

/** How many numbers one statement names. MariaDB makes a subquery of a thousand. */
const MAX_NUMBERS = 500;

function chunksOf(seqs: readonly string[]): string[][] {
  const length = Math.ceil(seqs.length / MAX_NUMBERS);
  return Array.from({ length }, (_, at) => seqs.slice(at * MAX_NUMBERS, (at + 1) * MAX_NUMBERS));
}

/** Conditions on `seq` that together find these changes. */
export const inChunks = (seqs: readonly string[]): string[] =>
  chunksOf(seqs).map((chunk) => `seq IN (${chunk.join(', ')})`);

/** The changes of a branch, by table. */
export async function readLog(dialect: Dialect, query: Query, names: BranchNames): Promise<Logged[]> {
  const select = `SELECT seq, table_name FROM ${LOG} WHERE transaction_id = $1 AND branch = $2 ORDER BY seq ${ALL_ROWS}`;
  const tables = new Map<string, Logged>();
  for (const row of await statement(dialect.name, select)(query, names.transaction, names.branch)) {
    const text = String(row['table_name']);
    if (!tables.has(text)) tables.set(text, { name: parseName(dialect.name, text), seqs: [] });
    tables.get(text)!.seqs.push(String(row['seq']));
  }
  return [...tables.values()];
}

/** Joins the changes of a table that was installed under several spellings, such as with and without its schema. */
export async function joinSpellings(query: Query, log: readonly Logged[]): Promise<Logged[]> {
  const isSame = async (one: Logged, other: Logged): Promise<boolean> =>
    one.name.suffix.toLowerCase() === other.name.suffix.toLowerCase() &&
    (await read(query, `SELECT 1 FROM ${one.name.undo} WHERE seq = ${other.seqs.at(-1)!}`)).length > 0;
  const joined: Logged[] = [];
  for (const logged of log) {
    let at = 0;
    while (at < joined.length && !(await isSame(joined[at]!, logged))) at++;
    const first = joined[at];
    joined[at] = first === undefined ? logged : { name: first.name, seqs: [...first.seqs, ...logged.seqs] };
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

/** Frees the rows that a branch has changed, and forgets what they were. It waits for no row of another branch. */
export async function forgetChanges(dialect: Dialect, query: Query, names: BranchNames): Promise<void> {
  for (const { name, seqs } of await readLog(dialect, query, names)) {
    await deleteChanges(dialect, query, name.undo, seqs);
    await deleteChanges(dialect, query, LOG, seqs);
    await unlock(dialect, query, name, names);
  }
}

/** The branches that have locks of a table, and no rows in the log of this connection. */
export function orphanedLocks(query: Query, { lock }: TableName): ReturnType<Query> {
  const text = `SELECT DISTINCT transaction_id, branch FROM ${lock} k
    WHERE NOT EXISTS (SELECT 1 FROM ${LOG} l WHERE l.transaction_id = k.transaction_id AND l.branch = k.branch)`;
  return read(query, `${text} ${ALL_ROWS}`);
}

/** Deletes the images and locks of a table whose rows in the log were deleted by hand: no branch would find them. */
export async function forgetOrphans(dialect: Dialect, query: Query, name: TableName): Promise<void> {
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
