import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import { withAutocommit } from '../../../io/sql/autocommit.js';
import { fullReasonOf, preparedFaultOf } from '../../../io/sql/errors.js';
import type { Query, Row } from '../../../io/sql/query.js';
import { limitWaits } from '../finish.js';
import { alreadyPrepared, decode, encode, type BranchId, type PreparedBranch, type XaEngine } from './engine.js';
import type { BranchBounds } from './kept-connections.js';

/** Says that an id is of this package. */
const FORMAT = 7_697_013;

/** Each of both parts of an id has so many bytes. */
const MAX_BYTES = 64;

function nameOf({ coordinator, transaction, branch }: BranchId): string {
  const global = encode('the id of the transaction', transaction);
  const local = encode('the name of the branch', branch);
  const room = MAX_BYTES - coordinator.length - 1;
  const atMost = (bytes: number): string =>
    `at most ${bytes} bytes in MariaDB and MySQL, where characters beyond ASCII take 6 or more`;
  if (global.length > MAX_BYTES)
    throw new InvalidOptionError('the id of the transaction', transaction, atMost(MAX_BYTES));
  if (local.length > room) throw new InvalidOptionError('the name of the branch', branch, atMost(room));
  return `'${global}','${coordinator}:${local}',${FORMAT}`;
}

/**
 * `XA` of MariaDB and MySQL.
 *
 * @param fenceTable - tells by a row of each branch how old it is
 */
export function mysqlXa(fenceTable: string): XaEngine {
  return {
    bounds(id, lockTimeoutMs): BranchBounds {
      const name = nameOf(id);
      return {
        async begin(query) {
          await limitWaits.mysql.begin(query, lockTimeoutMs);
          await query(`XA START ${name}`).catch((error: unknown) => {
            throw preparedFaultOf(error) === 'exists' ? alreadyPrepared(id) : error;
          });
        },
        async end(query) {
          await query(`XA END ${name}`);
          await query(`XA PREPARE ${name}`);
        },
        async undo(query) {
          await query(`XA END ${name}`).catch(() => {}); // after a deadlock it has ended
          await query(`XA ROLLBACK ${name}`);
        },
        restore: limitWaits.mysql.end,
      };
    },
    // Where autocommit is off, a connection can end only its own branch.
    end(query, id, decision, isOwn) {
      const end = async (): Promise<boolean> => {
        try {
          await query(`XA ${decision === 'commit' ? 'COMMIT' : 'ROLLBACK'} ${nameOf(id)}`);
          // MariaDB says yes and commits nothing if it is just clearing away the connection of the branch.
          return isOwn || decision === 'abort' || (await isCommitted(query, fenceTable, id));
        } catch (error) {
          const fault = preparedFaultOf(error);
          if (fault === 'rolled-back') return decision === 'abort';
          if (fault === 'absent') return false;
          throw error;
        }
      };
      return isOwn ? end() : withAutocommit(query, end);
    },
    list: (query) => withAutocommit(query, () => list(query, fenceTable)),
  };
}

async function list(query: Query, fenceTable: string): Promise<PreparedBranch[]> {
  const found: PreparedBranch[] = [];
  for (const row of await query('XA RECOVER').catch(explainRecover)) {
    const id = parse(row);
    if (id === null) continue;
    const ageMs = await ageOf(query, fenceTable, id);
    if (ageMs !== null) found.push({ ...id, name: nameOf(id), ageMs, tables: null });
  }
  return found;
}

/** What MySQL answers to XA RECOVER without the privilege. Its words speak of damaged data. */
const XAER_RMERR = 1401;

function explainRecover(cause: unknown): never {
  if (!causesOf(cause).some((error) => (error as { readonly errno?: unknown }).errno === XAER_RMERR)) throw cause;
  const remedy = 'run GRANT XA_RECOVER_ADMIN ON *.* for the user of this database';
  throw new QuorateError(
    'no-permission',
    `MySQL refuses to list prepared branches (${fullReasonOf(cause)}); ${remedy}`,
    { cause },
  );
}

const OF_BRANCH = "transaction_id = ? AND branch = ? AND operation = 'run'";

/** Whether others see the row of a branch in the fence, also where the pool has them read what is not committed. */
async function isCommitted(query: Query, table: string, { transaction, branch }: BranchId): Promise<boolean> {
  await query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED'); // for the next statement
  return (await query(`SELECT 1 FROM ${table} WHERE ${OF_BRANCH}`, [transaction, branch])).length > 0;
}

/** MySQL does not say when a branch was prepared, but its row in the fence does, for those who read what is not committed. */
async function ageOf(query: Query, table: string, { transaction, branch }: BranchId): Promise<number | null> {
  await query('SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED'); // for the next statement
  const age = '(UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(created)) * 1000';
  const [row] = await query(`SELECT ${age} AS age FROM ${table} WHERE ${OF_BRANCH}`, [transaction, branch]);
  return row === undefined ? null : Math.max(Number(row['age']), 0);
}

function parse({ formatID, gtrid_length, data }: Row): BranchId | null {
  if (Number(formatID) !== FORMAT) return null;
  const text = data instanceof Uint8Array ? new TextDecoder().decode(data) : String(data);
  const [coordinator, branch] = text.slice(Number(gtrid_length)).split(':') as [string, string];
  const transaction = decode(text.slice(0, Number(gtrid_length)));
  return { coordinator, transaction, branch: decode(branch) };
}
