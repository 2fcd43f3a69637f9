// The digests of record ids that the user gave: of trimmed and untrimmed records, and in a versioned stream.
import { DAY_MS, holds, same } from '../tools.js';

const DEFINITION = { partitions: 1, maxBytes: 1e9 };
const salesOf = ({ streams }) => streams.stream('sales', DEFINITION);
const accountsOf = ({ streams }) => streams.stream('accounts', { ...DEFINITION, versioned: true });

const TRIMMED = [
  { id: 'sale-1', key: 'ann', data: 10 },
  { id: 'sale-2', data: { text: 'größer' } },
];
const KEPT = { id: 'sale-3', key: 'bob', data: 30 };
const LAST = { id: 'sale-4', key: 'ann', data: 40 };
const deposit = (number) => ({ id: `deposit-${number}`, key: 'ann', data: number });

export const stored = [];

/** The patterns of the digests in an SQL database, whose layout differs from that of the other engines. */
export const STORED_IN_SQL = [/\/0\/g\w+\.\w+/, /\/0\/q0{15}1\/g/, /\/tcount/, /\/tevicted/, /\/tremembered/];

/** Adds to the times of the given ids in an SQL database. `run` executes a statement. */
export async function shiftSqlIds(run, ms) {
  await run(`UPDATE quorate_stream_versions SET version = version + (${ms}) WHERE path LIKE '%/g%'`);
  await run(`UPDATE quorate_stream_records SET appended_at = appended_at + (${ms}) WHERE id LIKE 'sale-%'`);
}

export async function make(app) {
  const sales = salesOf(app);
  await sales.append(TRIMMED);
  await sales.trim('end');
  await sales.append(KEPT);
  for (const number of [1, 2, 3]) await accountsOf(app).append(deposit(number));
}

/** The embedded engine holds this id only in its log, and the others in its snapshot. */
export const appendLast = (app) => salesOf(app).append(LAST);

export async function check(app) {
  const [sales, accounts] = [salesOf(app), accountsOf(app)];
  same((await sales.status()).deduplicationWindowMs, 7 * DAY_MS, 'the deduplication window');
  await sales.trim('end'); // on SQL, this moves the digests of the other records
  for (const record of [...TRIMMED, KEPT, LAST])
    same((await sales.append(record)).added, 0, `the records added by a late repeat of ${record.id}`);
  same((await sales.append({ ...TRIMMED[0], data: 11 })).added, 1, 'the records added by a known id with other data');
  holds(await accounts.append(deposit(2)), { added: 0, version: 2 }, 'a late repeat in a versioned stream');
  holds(await accounts.append(deposit(4)), { added: 1, version: 4 }, 'the next record of a versioned stream');
}
