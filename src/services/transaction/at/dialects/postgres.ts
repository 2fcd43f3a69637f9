/**
 * Automatic undo (AT) on PostgreSQL: the catalog queries, the triggers that lock rows and record their old and new
 * values (images), and the statements that restore rows. Triggers read the running transaction branch from the settings
 * `quorate.transaction` and `quorate.branch`.
 */
import { LOCKED_BY_BRANCH } from '../../../../engines/sql/errors.ts';
import type { Query } from '../../../../engines/sql/query.ts';
import { statement } from '../../../../engines/sql/statement.ts';
import { columnOf, isOurs, isTrue, triggerOf, type Dialect, type TrackedTable } from '../dialect.ts';
import {
  joinConditions,
  createLock,
  imagesOf,
  insertable,
  isLockOf,
  joinColumns,
  lockColumns,
  restoreFromImages,
} from '../fragments.ts';
import { LOG, MAX_TEXT_LENGTH, parseName, quoted, UNRECORDED, type TableName } from '../names.ts';

const select = (query: Query, text: string, ...values: unknown[]) => statement('postgres', text)(query, ...values);

const literal = (text: string): string => `E'${text.replace(/['\\]/g, '$&$&')}'`;

/**
 * Lists the columns of table `$1`, whose undo table is `$2`. A domain type is reported as its base type, because image
 * columns must be nullable and a domain may forbid null.
 */
const COLUMNS = `
  SELECT attname AS label, attgenerated <> '' AS is_generated, attidentity = 'a' AS is_identity,
    COALESCE(attnum = ANY((indkey::int2[])[0:indnkeyatts - 1]), false) AS is_key,
    (WITH RECURSIVE base (id, modifier, depth) AS (
      SELECT a.atttypid, a.atttypmod, 0 UNION ALL
      SELECT typbasetype, typtypmod, depth + 1 FROM base JOIN pg_type ON oid = id AND typtype = 'd'
    ) SELECT format_type(id, modifier) FROM base ORDER BY depth DESC LIMIT 1) ||
      COALESCE((SELECT ' COLLATE ' || oid::regcollation FROM pg_collation WHERE oid = attcollation), '') AS type,
    EXISTS (SELECT FROM pg_attribute d WHERE d.attrelid = a.attrelid AND d.attnum = a.attnum - 1 AND d.attisdropped
      AND age(d.xmin) < (SELECT min(age(xmin)) FROM pg_attribute WHERE attrelid = to_regclass($2))) AS follows_drop
  FROM pg_attribute a LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
  WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

/** Lists the triggers of table `$1`. The body includes a check for an undo in the trigger's WHEN condition. */
const TRIGGERS = `
  SELECT tgname AS name, concat(prosrc, ' ', substring(pg_get_triggerdef(t.oid) FROM 'quorate.undoing')) AS body,
    tgtype & 2 <> 0 AS is_before, tgenabled = 'O' AS is_enabled
  FROM pg_trigger t JOIN pg_proc p ON p.oid = tgfoid
  WHERE tgrelid = to_regclass($1) AND NOT tgisinternal AND tgparentid = 0 ORDER BY tgname`;

/**
 * Lists the tables that a write to table `$1` can change through cascading foreign keys or inheritance. Partitions are
 * excluded because they inherit their parent's triggers.
 */
const DEPENDENTS = `
  SELECT oid::regclass::text AS name FROM pg_class WHERE oid IN (
    SELECT conrelid FROM pg_constraint WHERE contype = 'f' AND confrelid = to_regclass($1) AND conparentid = 0
      AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd'))
    UNION SELECT inhrelid FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid
      WHERE inhparent = to_regclass($1) AND NOT c.relispartition)`;

/** Finds table settings that could make an undo inexact. The `doubt` column holds the reason and its fix. */
const HAZARDS = `
  SELECT 'its rule ' || rulename || ' replaces statements, also those of an undo; use a trigger instead' AS doubt
    FROM pg_rewrite WHERE ev_class = to_regclass($1) AND is_instead AND ev_type <> '1' AND ev_enabled <> 'D'
  UNION ALL SELECT 'row security may hide rows from an undo, which has none of the settings of the work; ' ||
    'add a policy that allows all rows when current_setting(''quorate.undoing'', true) <> '''''
    FROM pg_class c WHERE oid = to_regclass($1) AND relrowsecurity AND NOT EXISTS (
      SELECT FROM pg_policy WHERE polrelid = c.oid AND pg_get_expr(polqual, polrelid) LIKE '%quorate.undoing%')
  UNION ALL SELECT 'it is unlogged, so a crash empties it; run ALTER TABLE ... SET LOGGED'
    FROM pg_class WHERE oid = to_regclass($1) AND relpersistence = 'u'`;

/**
 * Lists the tables that a branch wrote to, using both the log and the transaction's locks. The locks also reveal tables
 * that are not installed, tables whose triggers are dropped or disabled, and partitions, which do not inherit the
 * TRUNCATE trigger. A partition counts as its installed ancestor, or else as its root. TRUNCATE and DDL differ from
 * LOCK TABLE in that they rewrite the table's row in `pg_class`.
 */
const TOUCHED_TABLES = `
  SELECT table_name, is_truncated, current_setting('session_replication_role') = 'replica' AND NOT is_logged AS is_off, concat(
    (SELECT string_agg(xmin::text, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = id AND attnum > 0), '/',
    (SELECT string_agg(xmin::text, ' ' ORDER BY tgname) FROM pg_trigger WHERE tgrelid = id), '/',
    (SELECT count(*) FROM pg_inherits WHERE inhparent = id)) AS version
  FROM (
    SELECT id, COALESCE(min(name), (pg_identify_object('pg_class'::regclass, id, 0)).identity) AS table_name, count(name) > 0 AS is_logged,
      bool_or(is_exclusive) AS is_truncated
    FROM (SELECT table_name::text AS name, to_regclass(table_name)::oid AS id, false AS is_exclusive
      FROM ${LOG} WHERE transaction_id = $1 AND branch = $2
      UNION ALL SELECT NULL, COALESCE(
        (SELECT min(tgrelid) FROM pg_partition_ancestors(relation) JOIN pg_trigger ON tgrelid = relid
          WHERE starts_with(tgname, 'quorate_t_')),
        pg_partition_root(relation)::oid, relation), mode = 'AccessExclusiveLock'
      FROM pg_lock_status(), pg_identify_object('pg_class'::regclass, relation, 0) o
      WHERE pid = pg_backend_pid() AND locktype = 'relation' AND o.type IN ('table', 'foreign table')
        AND (SELECT relkind <> 'p' AND (mode = 'RowExclusiveLock' OR mode = 'AccessExclusiveLock' AND age(xmin) <= 0)
          FROM pg_class WHERE oid = relation)
        AND pg_table_is_visible(relation) IS NOT NULL /* not dropped since */
        AND NOT starts_with(o.name, 'quorate_') AND NOT starts_with(o.schema, 'pg_')
        AND has_schema_privilege(to_regnamespace(o.schema), 'USAGE')) written
    GROUP BY id) l
  WHERE length(table_name) <= ${MAX_TEXT_LENGTH}`;

/** Reasons for an inexact undo, keyed by the column of {@link TOUCHED_TABLES} that signals them. */
const TOUCHED_HAZARDS = {
  is_off: 'session_replication_role is replica, so its triggers do not run; set it to origin',
  is_truncated: 'a branch has truncated or altered it or one of its partitions, which is not undone; use DELETE',
};

/** Lists the log tables of all schemas. `is_own` marks the table that this connection uses. */
const LOGS = `
  SELECT (pg_identify_object('pg_class'::regclass, oid, 0)).identity AS name, oid = to_regclass('${LOG}') AS is_own
  FROM pg_class WHERE relname = '${LOG}'`;

const INSTALLED_TABLES = `
  SELECT tgrelid::regclass::text AS name FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
  WHERE starts_with(tgname, 'quorate_t_') AND has_schema_privilege(relnamespace, 'USAGE')`;

const ENABLED_TRIGGER =
  "SELECT 1 FROM pg_trigger WHERE tgrelid = to_regclass($1) AND tgname = $2 AND tgenabled IN ('O', 'A')";

/** Finds tables that were renamed from `$2`: they have another name, but still use its trigger function `$1`. */
const RENAMED_TABLES = `
  SELECT DISTINCT tgrelid::regclass::text AS name FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
  WHERE tgfoid = to_regprocedure($1) AND tgparentid = 0 AND relname <> $2`;

/**
 * Sets the lock table's replica identity. Under logical replication, PostgreSQL otherwise rejects deletes from a table
 * without a primary key.
 */
const setReplicaIdentity = ({ lock }: TableName): string => `ALTER TABLE ${lock} REPLICA IDENTITY FULL`;

/**
 * Fully qualified names, which make the triggers independent of the writer's `search_path`. `$1` is the table, `$2` its
 * undo table and `$3` its lock table.
 */
const QUALIFIED_NAMES = `
  SELECT (pg_identify_object('pg_class'::regclass, to_regclass($2), 0)).identity AS undo,
    (pg_identify_object('pg_class'::regclass, to_regclass($3), 0)).identity AS lock,
    (pg_identify_object('pg_class'::regclass, to_regclass('${LOG}'), 0)).identity AS log,
    (SELECT relowner::regrole::text FROM pg_class WHERE oid = to_regclass($1)) AS owner,
    (SELECT string_agg(DISTINCT typnamespace::regnamespace::text, ', ') FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
      WHERE attrelid = to_regclass($3) AND attnum > 0) AS operators`;

/** A setting that is non-empty only during an undo. It holds the sequence numbers of the changes being restored. */
const UNDOING = "current_setting('quorate.undoing', true)";

/** The body of the trigger that locks a row and records its change. */
function recordTriggerBody(table: TrackedTable, log: string): string {
  const { undo, lock, key } = table;
  const takeLock = (row: 'OLD' | 'NEW'): string => `
    IF is_recorded THEN
      INSERT INTO ${lock} (${lockColumns(table)})
        VALUES (${joinColumns(key, ({ name }) => `${row}.${name}`)}, tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
    END IF;
    SELECT transaction_id INTO holder FROM ${lock} WHERE ${isLockOf(table, row)};
    IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = '${LOCKED_BY_BRANCH}', TABLE = TG_TABLE_NAME; END IF;`;
  // Above READ COMMITTED, the writer's snapshot may be too old to see the lock that a branch holds on a deleted row. So
  // probe with an insert into the lock table, which conflicts even with an invisible lock.
  const probe = `
    IF NOT is_recorded AND current_setting('transaction_isolation') <> 'read committed'
      AND (${joinConditions(key, ({ name }) => `OLD.${name} = NEW.${name}`)}) IS NOT TRUE THEN
      INSERT INTO ${lock} (${lockColumns(table)}) VALUES (${joinColumns(key, ({ name }) => `NEW.${name}`)}, '', '')
        ON CONFLICT DO NOTHING RETURNING ctid INTO place;
      IF FOUND THEN DELETE FROM ${lock} WHERE ctid = place; RETURN NULL; END IF;
    END IF;`;
  const [images, values] = imagesOf(table, ['old', 'new']);
  return `
    DECLARE
      tx text := COALESCE(current_setting('quorate.transaction', true), '');
      is_recorded boolean := tx <> '';
      holder text;
      number bigint;
      place tid;
    BEGIN
      IF tx = '${UNRECORDED}' THEN RETURN NULL; END IF;
      IF TG_OP = 'TRUNCATE' THEN
        IF is_recorded OR EXISTS (SELECT FROM ${lock}) THEN
          RAISE EXCEPTION 'TRUNCATE cannot be undone, and distributed transactions work at %; use DELETE', TG_TABLE_NAME;
        END IF;
        RETURN NULL;
      END IF;
      IF TG_OP = 'UPDATE' AND is_recorded THEN is_recorded := NOT record_image_eq(OLD, NEW); END IF;
      IF TG_OP <> 'INSERT' THEN ${takeLock('OLD')} END IF;
      IF TG_OP <> 'DELETE' THEN ${probe} ${takeLock('NEW')} END IF;
      IF is_recorded THEN
        INSERT INTO ${log} (transaction_id, branch, table_name)
          VALUES (tx, current_setting('quorate.branch'), ${literal(table.text)}) RETURNING seq INTO number;
        INSERT INTO ${undo} (seq, ${images}) VALUES (number, ${values});
      END IF;
      RETURN NULL;
    END`;
}

/** The body of the trigger that resets the restored row to its old image, overriding the user's triggers. */
function restoreTriggerBody(table: TrackedTable): string {
  const set = insertable(table).map(({ name, old, had: markerColumn }) => {
    const assignment = `NEW.${name} := image.${old};`;
    return markerColumn === null ? assignment : `IF image.${markerColumn} IS NOT NULL THEN ${assignment} END IF;`;
  });
  return `
    DECLARE
      seqs bigint[] := string_to_array(${UNDOING}, ',');
      image record;
    BEGIN
      SELECT * INTO image FROM ${table.undo} u WHERE u.seq = ANY(seqs)
        AND (pg_trigger_depth() = 1 AND cardinality(seqs) = 1 OR ${joinConditions(table.key, ({ name, old }) => `u.${old} = NEW.${name}`)});
      IF FOUND THEN ${set.join(' ')} END IF;
      RETURN NEW;
    END`;
}

async function createTriggers(query: Query, table: TrackedTable, stamp: string): Promise<readonly string[]> {
  const { sql, prefix, suffix } = table;
  const [row] = await select(query, QUALIFIED_NAMES, sql, table.undo, table.lock);
  const qualifiedName = (name: string): string => String(row![name]);
  const qualifiedTable = { ...table, undo: qualifiedName('undo'), lock: qualifiedName('lock') };
  const [recordFunction, restoreFunction] = [`${table.undo}()`, `${prefix}quorate_keep_${suffix}()`];
  const create = (name: string, attributes: string, body: string): string =>
    `CREATE OR REPLACE FUNCTION ${name} RETURNS trigger LANGUAGE plpgsql ${attributes} AS ${literal(`/* ${stamp} */${body}`)}`;
  // With SECURITY DEFINER, other writers need no permissions on the helper tables. A sequential scan of the lock table
  // would make serializable writers conflict.
  const functionAttributes = `SECURITY DEFINER SET enable_seqscan = off SET jit = off SET search_path = pg_catalog, ${qualifiedName('operators')}, pg_temp`;
  return [
    create(recordFunction, functionAttributes, recordTriggerBody(qualifiedTable, qualifiedName('log'))),
    `REVOKE ALL ON FUNCTION ${recordFunction} FROM PUBLIC`,
    `GRANT EXECUTE ON FUNCTION ${recordFunction} TO ${qualifiedName('owner')}`, // needed to add partitions
    create(restoreFunction, '', restoreTriggerBody(qualifiedTable)),
    `CREATE TRIGGER quorate_${suffix} AFTER INSERT OR UPDATE OR DELETE ON ${sql} FOR EACH ROW EXECUTE FUNCTION ${recordFunction}`,
    `CREATE TRIGGER quorate_t_${suffix} BEFORE TRUNCATE ON ${sql} FOR EACH STATEMENT EXECUTE FUNCTION ${recordFunction}`,
    // Triggers run in the order of their names, so this one comes last.
    `CREATE TRIGGER "~quorate_${suffix}" BEFORE INSERT OR UPDATE ON ${sql} FOR EACH ROW WHEN (${UNDOING} <> '') EXECUTE FUNCTION ${restoreFunction}`,
  ];
}

async function namesOf(query: Query, text: string, ...values: unknown[]): Promise<TableName[]> {
  return (await select(query, text, ...values)).map((row) => parseName('postgres', String(row['name'])));
}

/** PostgreSQL 13 and later. */
export const postgres: Dialect = {
  name: 'postgres',
  checksStatements: true,
  equals: '=',
  isUndoing: `${UNDOING} <> ''`,
  // No teardown is needed: the settings are local to the transaction.
  branch: {
    begin: ["SELECT set_config('quorate.transaction', $1, true), set_config('quorate.branch', $2, true)"],
    end: [],
  },
  undo: {
    begin: [
      'SET CONSTRAINTS ALL DEFERRED',
      "SELECT set_config('quorate.undoing', '0', true), set_config('extra_float_digits', '3', true)",
    ],
    end: [],
  },
  checkDeferred: ['SET CONSTRAINTS ALL IMMEDIATE'],

  columns: async (query, name, of) =>
    (await select(query, COLUMNS, name[of === 'table' ? 'sql' : of], name.undo)).map(columnOf),
  imageType: ({ type }) => type,
  async targetName(query, { sql }) {
    const partitioned = await select(
      query,
      "SELECT 1 FROM pg_class WHERE oid = to_regclass($1) AND relkind = 'p'",
      sql,
    );
    return partitioned.length > 0 ? sql : `ONLY ${sql}`;
  },
  triggers: async (query, { sql }) => (await select(query, TRIGGERS, sql)).map(triggerOf),
  dependents: (query, { sql }) => namesOf(query, DEPENDENTS, sql),
  unmetRequirement: () => Promise.resolve(undefined),
  hazards: async (query, { sql }) => (await select(query, HAZARDS, sql)).map((row) => String(row['doubt'])),
  async hidesRows(query, { sql }) {
    const [row] = await select(query, 'SELECT row_security_active(to_regclass($1)) AS hides', sql);
    return isTrue(row!['hides']);
  },
  installedTables: (query) => namesOf(query, INSTALLED_TABLES),
  touchedTables: async (query, { transaction, branch }) =>
    (await select(query, TOUCHED_TABLES, transaction, branch)).map((row) => ({
      table: String(row['table_name']),
      version: String(row['version']),
      isWritten: true,
      hazard: Object.entries(TOUCHED_HAZARDS).find(([column]) => isTrue(row[column]))?.[1],
    })),
  isUnrecorded: async (query, name) =>
    (await select(query, ENABLED_TRIGGER, name.sql, `quorate_${name.suffix}`)).length === 0 ||
    (await postgres.logOf(query, name)) === 'other',
  async logOf(query, name) {
    const logs = await select(query, LOGS);
    if (logs.every((row) => isTrue(row['is_own']))) return 'own';
    const triggers = (await postgres.triggers(query, name)).filter(isOurs);
    const log = logs.find((row) => triggers.some(({ text }) => text.includes(`INTO ${String(row['name'])} (`)));
    if (log === undefined) return 'unknown';
    return isTrue(log['is_own']) ? 'own' : 'other';
  },
  predecessors: (query, { undo, table }) => namesOf(query, RENAMED_TABLES, `${undo}()`, table),

  migrate: (database, { sql, suffix }, work) =>
    database.transaction(async (query) => {
      await query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED'); // to see the previous installation's changes
      await select(query, 'SELECT 1 FROM pg_advisory_xact_lock(hashtext($1))', `quorate_undo_${suffix}`);
      await query("SET LOCAL lock_timeout = '1s'");
      return work(query, async () => {
        const [row] = await select(query, 'SELECT to_regclass($1) IS NOT NULL AS is_there', sql);
        if (isTrue(row!['is_there'])) await query(`LOCK TABLE ${sql} IN SHARE ROW EXCLUSIVE MODE`);
      });
    }),
  createLock: (table) => [...createLock('postgres', table), setReplicaIdentity(table)],
  rekeyLock: (table, before) => [
    // Alter the table, because recreating it would lose its grants.
    ...before.map(({ label }) => `ALTER TABLE ${table.lock} DROP ${quoted('postgres', label)}`),
    ...table.key.map((column) => `ALTER TABLE ${table.lock} ADD ${column.new} ${column.type}`),
    // Recreate the unique index on the key columns.
    createLock('postgres', table)[1]!,
    setReplicaIdentity(table),
  ],
  upgradeLock: (table) => [setReplicaIdentity(table)],
  retype(table, column, type) {
    // Casting to a type with a length would truncate values.
    const target = /^(character|bit)/.test(type) ? unboundedType(type) : type;
    const alter = `ALTER TABLE ${table} ALTER ${column} TYPE ${type} USING ${column}`;
    const block = `BEGIN ${alter}::${target}; EXCEPTION WHEN cannot_coerce THEN ${alter}::text::${target}; END`;
    return [`DO ${literal(block)}`];
  },
  createTriggers,
  triggerCount: 3,
  dropTrigger: ({ sql }, trigger) => `DROP TRIGGER ${quoted('postgres', trigger)} ON ${sql}`,
  dropHelpers: ({ undo, prefix, suffix }) => [
    `DROP FUNCTION IF EXISTS ${undo}(), ${prefix}quorate_keep_${suffix}() CASCADE`,
  ],

  fingerprint: (columns, valueOf) => `encode(sha256(textsend(ROW(${joinColumns(columns, valueOf)})::text)), 'base64')`,
  guard: () => Promise.resolve({ begin: [], end: [] }),
  suspend({ sql }, { name }) {
    const toggle = (action: string): string[] => [`ALTER TABLE ${sql} ${action} TRIGGER ${quoted('postgres', name)}`];
    return { begin: ["SET LOCAL lock_timeout = '1s'", ...toggle('DISABLE')], end: toggle('ENABLE') };
  },
  restore: (restore) => [
    `SET LOCAL quorate.undoing = '${restore.kind === 'delete' ? 0 : restore.seqs.join(',')}'`,
    ...restoreFromImages(postgres, restore),
  ],
  deleteChanges: (table, seqs) => `DELETE FROM ${table} WHERE seq IN (${seqs.join(', ')})`,
  deleteLocks: ({ lock }) => `DELETE FROM ${lock}`,
};

function unboundedType(type: string): string {
  return `${type.startsWith('bit') ? 'varbit' : 'text'}${type.includes('[]') ? '[]' : ''}`;
}
