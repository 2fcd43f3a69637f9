/**
 * Prepared transaction branches on PostgreSQL, using `PREPARE TRANSACTION`. Each is named
 * `quorate:COORDINATOR:TRANSACTION:BRANCH`, so that recovery can find it.
 */
import { InvalidOptionError, OverloadedError, QuorateError } from '../../../core/errors.ts';
import type { TransactionBounds } from '../../../engines/sql/database.ts';
import { preparedFaultOf } from '../../../engines/sql/errors.ts';
import { commandOf, type Row } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import {
  alreadyPreparedError,
  decode,
  encode,
  IN_XA,
  splitCounter,
  type BranchId,
  type PreparedBranch,
  type XaEngine,
} from './engine.ts';

/** The longest name that PostgreSQL allows for a prepared transaction. */
const MAX_NAME_BYTES = 199;

const NAME_PATTERN = /^quorate:([\w-]+|~[A-Za-z\d+/]{22}):([^:]+):([^:]+)$/;

/** Shortens a UUID by 13 bytes, as `~` and base64. Returns any other name unchanged. */
function packUuid(name: string): string {
  if (!/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(name)) return name;
  return `~${Uint8Array.fromHex(name.replaceAll('-', '')).toBase64({ omitPadding: true })}`;
}

function unpackUuid(name: string): string {
  if (!name.startsWith('~')) return name;
  const hex = Uint8Array.fromBase64(name.slice(1)).toHex();
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function nameOf({ coordinator, transaction, branch }: BranchId): string {
  const name = `quorate:${coordinator}:${encode('the id of the transaction', transaction)}:${encode('the name of the branch', branch)}`;
  if (name.length <= MAX_NAME_BYTES) return name;
  // Shorten the name by packing the coordinator's UUID. A hash would not do: recovery cannot read the rows of a
  // prepared transaction, so it must get all ids back from the name.
  const packed = name.replace(coordinator, packUuid);
  if (Math.max(splitCounter(name)[0].length, packed.length) <= MAX_NAME_BYTES) return packed;
  const maxBytes = MAX_NAME_BYTES - `quorate:${coordinator}::`.length;
  throw new InvalidOptionError(
    'the transaction id plus the branch name',
    `${transaction} ${branch}`,
    `at most ${maxBytes} bytes in PostgreSQL, where characters beyond ASCII take 6 or more`,
  );
}

/** `PREPARE TRANSACTION` of PostgreSQL. */
export const postgresXa: XaEngine = {
  bounds(id, lockTimeoutMs): TransactionBounds {
    const name = nameOf(id);
    return {
      indivisible: true,
      async begin(query) {
        await query('BEGIN');
        // An advisory lock on the branch's name detects a duplicate run. It stays held while the transaction is
        // prepared.
        const isFree = `pg_try_advisory_xact_lock(hashtextextended('${name}', 0))`;
        const lock = `SELECT ${isFree} AS is_free, set_config('lock_timeout', '${lockTimeoutMs}', true), set_config('${IN_XA}', 'on', true)`;
        const [row] = await statement('postgres', lock)(query);
        if (row!['is_free'] === true) return;
        await query('ROLLBACK');
        throw alreadyPreparedError(id);
      },
      async end(query) {
        const answer = await query(`PREPARE TRANSACTION '${name}'`).catch((error: unknown) => {
          throw toPrepareError(error);
        });
        if (commandOf(answer).startsWith('PREPARE')) return;
        // Verify that the branch is prepared: for a failed or ended transaction, PREPARE silently answers ROLLBACK.
        const found = await query(`SELECT 1 FROM pg_prepared_xacts WHERE gid = '${name}'`);
        if (found.length > 0) return;
        throw new QuorateError(
          'transaction-over',
          'the function of the branch ended its transaction; leave out COMMIT and ROLLBACK',
        );
      },
      undo: (query) => query('ROLLBACK'),
    };
  },
  async end(query, id, decision) {
    try {
      await query(`${decision === 'commit' ? 'COMMIT' : 'ROLLBACK'} PREPARED '${nameOf(id)}'`);
      return true;
    } catch (error) {
      const fault = preparedFaultOf(error);
      if (fault === 'absent' || fault === 'not-now') return false;
      throw error;
    }
  },
  async list(query) {
    const list = `
      SELECT gid, (EXTRACT(EPOCH FROM clock_timestamp() - prepared) * 1000)::float8 AS age, ARRAY(
        SELECT DISTINCT held.relation::regclass::text FROM pg_locks own
        JOIN pg_locks held ON held.virtualtransaction = own.virtualtransaction AND held.pid IS NULL
        JOIN pg_class ON pg_class.oid = held.relation AND relkind IN ('r', 'p')
          AND relnamespace <> 'pg_catalog'::regnamespace
        WHERE own.transactionid = transaction AND own.pid IS NULL ORDER BY 1
      ) AS tables
      FROM pg_prepared_xacts WHERE database = current_database() AND gid LIKE 'quorate:%' ORDER BY prepared`;
    return (await statement('postgres', list)(query)).flatMap(parsePreparedRow);
  },
};

function toPrepareError(error: unknown): unknown {
  const remedy = 'set max_prepared_transactions in postgresql.conf to at least max_connections, and restart PostgreSQL';
  const options = { cause: error };
  switch (preparedFaultOf(error)) {
    case 'not-now':
      return new QuorateError('prepare-disabled', `PostgreSQL refuses prepared transactions; ${remedy}`, options);
    case 'full':
      return new OverloadedError('PostgreSQL', 'max_prepared_transactions', options);
    default:
      return error;
  }
}

function parsePreparedRow({ gid, age, tables }: Row): PreparedBranch[] {
  const [name, coordinator, transaction, branch] = NAME_PATTERN.exec(String(gid)) ?? [];
  if (name === undefined) return [];
  const names = { transaction: decode(transaction!), branch: decode(branch!) };
  return [
    { coordinator: unpackUuid(coordinator!), ...names, name, ageMs: Number(age), tables: tables as readonly string[] },
  ];
}
