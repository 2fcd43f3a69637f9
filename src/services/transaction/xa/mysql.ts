/**
 * Prepared transaction branches on MariaDB and MySQL, using their `XA` statements. Each branch also inserts a row into
 * the fence table, which reveals its age and whether it has committed.
 */
import { crc32 } from '../../../core/crc32.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import { decoder, encoder } from '../../../core/utf8.ts';
import { withAutocommit } from '../../../engines/sql/autocommit.ts';
import { fullReasonOf, preparedFaultOf } from '../../../engines/sql/errors.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { lockTimeoutSql } from '../finish.ts';
import {
  alreadyPreparedError,
  decode,
  encode,
  splitCounter,
  type BranchId,
  type PreparedBranch,
  type XaEngine,
} from './engine.ts';
import type { BranchBounds } from './pinned-connections.ts';

/** The `formatID` of new branches. The crash recovery of MySQL may roll back prepared branches of any other format. */
const FORMAT = 1;

/** Stored format: the `formatID` of branches that releases before 2.0 prepared by default. */
const OLD_FORMAT = 7_697_013;

/** The maximum size of each of the two parts of an XA id. */
const MAX_BYTES = 64;

function xaIdOf({ coordinator, transaction, branch }: BranchId, format: number): string {
  const global = encode('the id of the transaction', transaction);
  const local = encode('the name of the branch', branch);
  const maxBranchBytes = MAX_BYTES - coordinator.length - 1;
  const atMost = (bytes: number): string =>
    `at most ${bytes} bytes in MariaDB and MySQL, where characters beyond ASCII take 6 or more`;
  if (global.length > MAX_BYTES)
    throw new InvalidOptionError('the id of the transaction', transaction, atMost(MAX_BYTES));
  if (splitCounter(local)[0].length > maxBranchBytes)
    throw new InvalidOptionError('the name of the branch', branch, atMost(maxBranchBytes));
  return `'${global}','${coordinator}:${local.length > maxBranchBytes ? abbreviate(branch) : local}',${format}`;
}

/** Starts an abbreviated branch name. `encode` never produces it. */
const ABBREVIATED = '%#';

/** Replaces the step's name with its checksum, which gives at most 27 bytes. The fence row has the full name. */
function abbreviate(branch: string): string {
  const [step, counter] = splitCounter(branch);
  return `${ABBREVIATED}${crc32(encoder.encode(step)).toString(16)}${counter}`;
}

/** Restores an abbreviated name from the branch's uncommitted fence row. */
async function expand(query: Query, table: string, id: BranchId): Promise<BranchId> {
  if (!id.branch.startsWith(ABBREVIATED)) return id;
  await query('SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED'); // for the next statement
  const select = `SELECT branch FROM ${table} WHERE transaction_id = ? AND branch LIKE ?`;
  const rows = await query(select, [id.transaction, `%${splitCounter(id.branch)[1]}`]);
  const names = rows.map(({ branch }) => textOf(branch));
  return { ...id, branch: names.find((name) => abbreviate(name) === id.branch) ?? id.branch };
}

const textOf = (value: unknown): string => (value instanceof Uint8Array ? decoder.decode(value) : String(value));

/**
 * The XA engine for MariaDB and MySQL.
 *
 * @param fenceTableOf - returns the name of the table whose rows give the age of each branch
 */
export function mysqlXa(fenceTableOf: (query: Query) => Promise<string>): XaEngine {
  return {
    bounds(id, lockTimeoutMs): BranchBounds {
      const name = xaIdOf(id, FORMAT);
      return {
        async begin(query) {
          await lockTimeoutSql.mysql.begin(query, lockTimeoutMs);
          await query(`XA START ${name}`).catch((error: unknown) => {
            throw preparedFaultOf(error) === 'exists' ? alreadyPreparedError(id) : error;
          });
        },
        async end(query) {
          await query(`XA END ${name}`);
          await query(`XA PREPARE ${name}`);
        },
        async undo(query) {
          await query(`XA END ${name}`).catch(() => {}); // already ended after a deadlock
          await query(`XA ROLLBACK ${name}`);
        },
        restore: lockTimeoutSql.mysql.end,
      };
    },
    // Commits or rolls back a prepared branch. Ending another connection's branch requires autocommit to be on.
    end(query, id, decision, isOwn) {
      const endAs = async (name: string): Promise<boolean> => {
        try {
          await query(`XA ${decision === 'commit' ? 'COMMIT' : 'ROLLBACK'} ${name}`);
          // MariaDB reports success but commits nothing while it is cleaning up the branch's connection.
          return isOwn || decision === 'abort' || (await isCommitted(query, await fenceTableOf(query), id));
        } catch (error) {
          const fault = preparedFaultOf(error);
          if (fault === 'rolled-back') return decision === 'abort';
          if (fault === 'absent') return false;
          throw error;
        }
      };
      const end = async (): Promise<boolean> => (await endAs(xaIdOf(id, FORMAT))) || endAs(xaIdOf(id, OLD_FORMAT));
      return isOwn ? end() : withAutocommit(query, end);
    },
    list: (query) => withAutocommit(query, async () => list(query, await fenceTableOf(query))),
  };
}

async function list(query: Query, fenceTable: string): Promise<PreparedBranch[]> {
  const found: PreparedBranch[] = [];
  for (const row of await query('XA RECOVER').catch(rethrowRecoverError)) {
    const parsed = parseRecoverRow(row);
    if (parsed === null) continue;
    const id = await expand(query, fenceTable, parsed);
    const ageMs = await ageOf(query, fenceTable, id);
    if (ageMs !== null) found.push({ ...id, name: xaIdOf(id, Number(row['formatID'])), ageMs, tables: null });
  }
  return found;
}

/** MySQL's error for XA RECOVER without the privilege. Its message misleadingly suggests data corruption. */
const XAER_RMERR = 1401;

function rethrowRecoverError(cause: unknown): never {
  if (!causesOf(cause).some((error) => (error as { readonly errno?: unknown }).errno === XAER_RMERR)) throw cause;
  const remedy = 'run GRANT XA_RECOVER_ADMIN ON *.* for the user of this database';
  throw new QuorateError(
    'no-permission',
    `MySQL refuses to list prepared branches (${fullReasonOf(cause)}); ${remedy}`,
    { cause },
  );
}

const FENCE_ROW_CONDITION = "transaction_id = ? AND branch = ? AND operation = 'run'";

/** Whether the branch's fence row is committed, even if the pool defaults to READ UNCOMMITTED. */
async function isCommitted(query: Query, table: string, { transaction, branch }: BranchId): Promise<boolean> {
  await query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED'); // for the next statement
  return (await query(`SELECT 1 FROM ${table} WHERE ${FENCE_ROW_CONDITION}`, [transaction, branch])).length > 0;
}

/** MySQL does not report a branch's age, so read it from the branch's uncommitted fence row. */
async function ageOf(query: Query, table: string, { transaction, branch }: BranchId): Promise<number | null> {
  await query('SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED'); // for the next statement
  const age = '(UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(created)) * 1000';
  const [row] = await query(`SELECT ${age} AS age FROM ${table} WHERE ${FENCE_ROW_CONDITION}`, [transaction, branch]);
  return row === undefined ? null : Math.max(Number(row['age']), 0);
}

function parseRecoverRow({ formatID, gtrid_length, data }: Row): BranchId | null {
  if (![FORMAT, OLD_FORMAT].includes(Number(formatID))) return null;
  const text = textOf(data);
  const [, coordinator, branch] = /^([\w-]{16,36}):([^:]+)$/.exec(text.slice(Number(gtrid_length))) ?? [];
  if (coordinator === undefined) return null; // other programs use the default format too
  return { coordinator, transaction: decode(text.slice(0, Number(gtrid_length))), branch: decode(branch!) };
}
