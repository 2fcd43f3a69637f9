/** Keeps one PostgreSQL database from getting stores of both `connectPostgres` and `sqlStore` by mistake. */
import { QuorateError } from '../../core/errors.ts';
import type { Warner } from '../../core/report.ts';
import { isForbidden } from '../../engines/sql/errors.ts';
import type { Row } from '../../engines/sql/query.ts';

/** Describes the PostgreSQL store that is being opened. */
export interface StoreTarget {
  readonly warner: Warner;
  readonly opener: 'connectPostgres' | 'sqlStore';
  /** The SQL name of a table that exists once the store has been created. */
  readonly table: string;
  /** Whether the user set `schema` or `prefix`, and so asked for a separate store. */
  readonly isNamed: boolean;
  readonly query: (text: string) => Promise<readonly Row[]>;
}

/**
 * Returns an SQL condition that tests whether a table with this name exists in the same schema as the catalog row `c`.
 */
const hasSibling = (name: string): string =>
  `EXISTS (SELECT FROM pg_class s WHERE s.relnamespace = c.relnamespace AND s.relname = (${name})::name)`;

/** An SQL expression for the table prefix of an `sqlStore`, derived from the name of its `_head` table. */
const TABLE_PREFIX_SQL = "left(c.relname, -length('_head'))";

/**
 * The SQL fragments that find each kind of store in the catalog. `where` matches the store's main table, `location`
 * describes it for messages, and `hasDefaultName` tests whether it has the default name.
 */
const STORE_KINDS = {
  connectPostgres: {
    other: 'sqlStore',
    option: 'schema',
    location: "'the schema ' || nspname",
    hasDefaultName: "nspname = 'quorate'",
    where: `c.relname = 'store' AND ${hasSibling("'entries'")} AND ${hasSibling("'sessions'")}`,
  },
  sqlStore: {
    other: 'connectPostgres',
    option: 'prefix',
    location: `'the tables ' || nspname || '.' || ${TABLE_PREFIX_SQL} || '_*'`,
    hasDefaultName: "c.relname = 'quorate_store_head' AND pg_table_is_visible(c.oid)",
    // Exclude the private store that a stream keeps next to its records.
    where: `c.relname ~ '_head$' AND ${hasSibling(`${TABLE_PREFIX_SQL} || '_entries'`)} AND NOT ${hasSibling(`${TABLE_PREFIX_SQL} || '_records'`)}`,
  },
} as const;

/**
 * Creates a store's tables, unless the database has a store of the other kind and the user has not asked for a second
 * one. The two keep separate tables, so their locks do not exclude each other. An existing pair opens with a warning.
 *
 * @param create - creates the tables that are missing
 * @throws QuorateError with code `invalid-option`
 */
export async function createUnlessOtherStore(target: StoreTarget, create: () => Promise<void>): Promise<void> {
  const { opener, isNamed } = target;
  if (isNamed) return create();
  const { other, option } = STORE_KINDS[opener];
  const describe = (location: string): string =>
    `the database has a store of ${other} in ${location}, and ${opener} shares no data with it, so a lock can have two owners and ids can repeat; ` +
    `use ${other} in all processes, or drop its tables once none uses it, or pass the option ${option} if you want two stores`;
  const before = await findOtherStore(target);
  if (before?.isOwnMissing === true) throw new QuorateError('invalid-option', describe(before.location));
  await create();
  // Another process may have created the other store meanwhile.
  const found = before ?? (await findOtherStore(target));
  if (found !== undefined) target.warner.warn('unsafe-setting', describe(found.location));
}

interface OtherStore {
  readonly location: string;
  /** Whether the store that is being opened does not exist yet. */
  readonly isOwnMissing: boolean;
}

/** Looks for a store of the other kind. Finds nothing if the role may not read the catalog. */
async function findOtherStore({ opener, table, query }: StoreTarget): Promise<OtherStore | undefined> {
  const { location, hasDefaultName, where } = STORE_KINDS[STORE_KINDS[opener].other];
  const [row] =
    await query(`SELECT ${location} AS place, ${hasDefaultName} AS usual, to_regclass('${table}') IS NULL AS missing
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute ON attrelid = c.oid
    WHERE attname = 'revision' AND ${where} ORDER BY usual DESC, place LIMIT 1`).catch((error: unknown) => {
      if (isForbidden(error)) return [];
      throw error;
    });
  if (typeof row?.['place'] !== 'string') return undefined;
  return { location: row['place'], isOwnMissing: row['missing'] === true };
}
