/**
 * Automatic undo (AT) on MariaDB and MySQL: the catalog queries, the triggers that lock rows and record their old and
 * new images, and the statements that restore rows.
 *
 * Triggers communicate through session variables. `@quorate_transaction` and `@quorate_branch` name the running branch,
 * and `@quorate_home` is its default database. Triggers add their table to `@quorate_tables`, and set
 * `@quorate_elsewhere` if they log to another database.
 */
import { QuorateError } from '../../../../core/errors.ts';
import { systemRandom } from '../../../../core/system.ts';
import { encoder } from '../../../../core/utf8.ts';
import { retryTemporary } from '../../../../core/waiting/index.ts';
import { TRANSACTIONAL_ENGINE } from '../../../../engines/sql/create.ts';
import { classifySqlError, hasCode, LOCKED_BY_BRANCH } from '../../../../engines/sql/errors.ts';
import type { Query, Row } from '../../../../engines/sql/query.ts';
import { statement } from '../../../../engines/sql/statement.ts';
import { columnTypes } from '../../../../engines/sql/table.ts';
import type { BranchNames } from '../../finish.ts';
import {
  ALL_ROWS,
  columnOf,
  isOurs,
  isTrue,
  read,
  triggerOf,
  type Column,
  type Dialect,
  type RestoreStep,
  type Side,
  type TouchedTable,
  type TrackedTable,
} from '../dialect.ts';
import {
  joinConditions,
  EVENTS,
  hasKey,
  imagesOf,
  insertable,
  isLockOf,
  joinColumns,
  lockColumns,
} from '../fragments.ts';
import { inChunks } from '../log.ts';
import { digestOf, LOG, parseName, quoted, SHARE_LOG_ADVICE, tableName, UNRECORDED, type TableName } from '../names.ts';

const select = (query: Query, text: string, ...values: unknown[]) =>
  statement('mysql', `${text} ${ALL_ROWS}`)(query, ...values);

/** A string literal that has the same value in every `sql_mode` and character set. */
function literal(text: string): string {
  return `_utf8mb4 x'${encoder.encode(text).toHex()}'`;
}

/** In the catalog queries below, `$1` is the schema or null, and `$2` is the table. */
const SCHEMA = 'COALESCE($1, DATABASE())';

const COLUMNS = `
  SELECT column_name AS label, COALESCE(generation_expression, '') <> '' AS is_generated, column_key = 'PRI' AS is_key,
    CONCAT(column_type, COALESCE(CONCAT(' CHARACTER SET ', character_set_name, ' COLLATE ', collation_name), '')) AS type
  FROM information_schema.columns WHERE table_schema = ${SCHEMA} AND table_name = $2 ORDER BY ordinal_position`;

const TRIGGERS = `
  SELECT trigger_name AS name, action_statement AS body, action_timing = 'BEFORE' AS is_before, 1 AS is_enabled,
    event_manipulation AS event
  FROM information_schema.triggers WHERE event_object_schema = ${SCHEMA} AND event_object_table = $2 ORDER BY action_order`;

const CASCADES = `
  SELECT constraint_name AS name, constraint_schema AS child_schema, table_name AS child
  FROM information_schema.referential_constraints
  WHERE (delete_rule IN ('CASCADE', 'SET NULL') OR update_rule IN ('CASCADE', 'SET NULL'))`;

const FOREIGN_KEY = `
  SELECT column_name AS own, referenced_column_name AS referenced FROM information_schema.key_column_usage
  WHERE table_schema = $1 AND table_name = $2 AND constraint_name = $3 AND referenced_column_name IS NOT NULL`;

const NON_TRANSACTIONAL_ENGINE = `
  SELECT t.engine AS name FROM information_schema.tables t JOIN information_schema.engines e ON e.engine = t.engine
  WHERE table_schema = ${SCHEMA} AND table_name = $2 AND e.transactions <> 'YES'`;

const TABLES = `SELECT table_name AS name FROM information_schema.tables WHERE table_schema = ${SCHEMA}`;

/** The tables whose inserts, updates and deletes are all recorded. */
const RECORDED_TABLES = `
  SELECT event_object_table AS name FROM information_schema.triggers
  WHERE event_object_schema = ${SCHEMA} AND LEFT(trigger_name, 10) IN ('quorate_i_', 'quorate_u_', 'quorate_d_')
  GROUP BY event_object_table, CAST(event_object_table AS BINARY) HAVING COUNT(*) >= ${EVENTS.length}`;

const TABLES_WITH_TRIGGER = `
  SELECT event_object_table AS name FROM information_schema.triggers WHERE event_object_schema = ${SCHEMA} AND trigger_name = $2`;

/** Lists the users with the TRIGGER privilege. Triggers are invisible to all other users. */
const TRIGGER_GRANTEES = `
  SELECT grantee, CURRENT_USER() AS me FROM (SELECT grantee, privilege_type FROM information_schema.user_privileges UNION ALL
    SELECT grantee, privilege_type FROM information_schema.schema_privileges WHERE ${SCHEMA} LIKE table_schema) p
  WHERE privilege_type = 'TRIGGER'`;

/**
 * An `sql_mode` that lets an undo write back invalid dates and an auto-increment key of 0 unchanged. It preserves the
 * escaping mode that the driver relies on.
 */
const LOSSLESS_SQL_MODE = `sql_mode = CONCAT_WS(',', 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES',
  IF(@@sql_mode LIKE '%NO_BACKSLASH_ESCAPES%', 'NO_BACKSLASH_ESCAPES', NULL))`;

/**
 * A DELETE keyword that disables `sql_safe_updates`, under which MariaDB rejects a DELETE with a join as having no key.
 * MySQL ignores the `M!` comment.
 */
const DELETE = '/*M! SET STATEMENT sql_safe_updates = 0 FOR */ DELETE';

/**
 * The maximum attempts of an installation to acquire its locks, and the backoff between attempts, which lets other
 * writers proceed.
 */
const [MAX_ATTEMPTS, BACK_OFF] = [10, { backoffMs: 50, maxBackoffMs: 750 }];

const isTimestamp = ({ type }: Column): boolean => type.startsWith('timestamp');

/**
 * Casts a value to bytes for exact comparison. Different strings may compare equal, a `float` loses digits as a string,
 * and a local time may occur twice.
 */
function castToBytes(column: Column, value: string): string {
  if (isTimestamp(column)) return `CAST(IF(${value} + 0 = 0, 0, UNIX_TIMESTAMP(${value})) AS BINARY)`;
  return `CAST(${/^(float|double|bit)/.test(column.type) ? `${value} + 0` : value} AS BINARY)`;
}

/**
 * Switches to UTC only if a timestamp in the images is ambiguous in local time, because the switch also affects the
 * user's triggers.
 */
const guard: Dialect['guard'] = async (query, { undo, columns }, seqs) => {
  const isAmbiguous = columns
    .filter(isTimestamp)
    .flatMap((column) => [column.old, column.new])
    .map((image) => `UNIX_TIMESTAMP(${image}) <> UNIX_TIMESTAMP(CONCAT(${image}))`)
    .join(' OR ');
  for (const chunk of isAmbiguous === '' ? [] : inChunks(seqs)) {
    const found = await read(query, `SELECT 1 FROM ${undo} WHERE ${chunk} AND (${isAmbiguous}) LIMIT 1`);
    if (found.length > 0) return { begin: ["SET time_zone = '+00:00'"], end: [] };
  }
  return { begin: [], end: [] };
};

const isUnchangedSql = (columns: readonly Column[]): string =>
  joinConditions(
    columns,
    (column) => `${castToBytes(column, `OLD.${column.name}`)} <=> ${castToBytes(column, `NEW.${column.name}`)}`,
  );

/** Runs a statement in UTC, because MySQL converts a timestamp to local time and back when copying it. */
const wrapInUtc = (text: string): string => `
  BEGIN
    DECLARE own_zone varchar(64) DEFAULT @@time_zone;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET time_zone = own_zone; RESIGNAL; END;
    SET time_zone = '+00:00'; ${text} SET time_zone = own_zone;
  END;`;

/**
 * The body of the trigger that locks a row and records its change. Non-key columns are read only within a branch, so
 * dropping such a column does not break other writers.
 */
function recordTriggerBody(table: TrackedTable, database: string, sides: readonly Side[]): string {
  // In a trigger, the default database is that of its table.
  const [log, logDatabase] =
    table.schema === null ? [LOG, 'DATABASE()'] : [`${quoted('mysql', database)}.${LOG}`, literal(database)];
  const { undo, lock, columns, key } = table;
  // Builds the SQL that acquires or checks a row's lock. Even a mere check inserts a temporary lock row, because
  // searching for a missing row would take an InnoDB gap lock and block writers of other rows.
  const takeLock = (row: Side): string => `
    INSERT INTO ${lock} (${lockColumns(table)})
      VALUES (${joinColumns(key, ({ name }) => `${row}.${name}`)}, IF(is_recorded, tx, ''), IF(is_recorded, @quorate_branch, ''))
      ON DUPLICATE KEY UPDATE branch = branch;
    SET holder = (SELECT transaction_id FROM ${lock} WHERE ${isLockOf(table, row)} LOCK IN SHARE MODE);
    IF holder = '' THEN DELETE FROM ${lock} WHERE ${isLockOf(table, row)};
    ELSEIF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = '${LOCKED_BY_BRANCH}'; END IF;`;
  const isUpdate = sides.length === 2;
  const [images, values] = imagesOf(table, sides);
  const insertImages = `INSERT INTO ${undo} (seq, ${images}) VALUES (LAST_INSERT_ID(), ${values});`;
  const entry = `${encodeURIComponent(table.text).replaceAll("'", '%27')} `;
  return `
    DECLARE tx, holder ${columnTypes.mysql.name};
    DECLARE is_recorded boolean DEFAULT FALSE;
    SET tx = COALESCE(@quorate_transaction, '');
    IF tx <> '${UNRECORDED}' THEN
      IF tx <> '' THEN
        SET is_recorded = ${isUpdate ? `NOT (${isUnchangedSql(columns)})` : 'TRUE'};
        IF @quorate_home <> CAST(${logDatabase} AS BINARY) THEN SET @quorate_elsewhere = '${entry}'; END IF;
        IF LOCATE(' ${entry}', CAST(@quorate_tables AS BINARY)) = 0 THEN SET @quorate_tables = CONCAT(@quorate_tables, '${entry}'); END IF;
      END IF;
      ${takeLock(sides[0]!)}
      ${isUpdate ? `IF NOT (${isUnchangedSql(key)}) THEN ${takeLock('new')} END IF;` : ''}
      IF is_recorded THEN
        INSERT INTO ${log} (transaction_id, branch, table_name) VALUES (tx, @quorate_branch, ${literal(table.text)});
        ${columns.some(isTimestamp) ? wrapInUtc(insertImages) : insertImages}
      END IF;
    END IF;`;
}

/** A numeric table ID that distinguishes the table being restored from tables that its triggers write to. */
const tableIdOf = ({ table }: TableName): number => parseInt(digestOf(table), 16);

/** The body of the trigger that resets the restored row to its old image, overriding the user's triggers. */
function restoreTriggerBody(table: TrackedTable): string {
  const set = insertable(table).map(({ name, old, had: markerColumn }) => {
    const image = (column: string): string => `(SELECT ${column} FROM ${table.undo} WHERE seq = @quorate_undoing)`;
    const assignment = `SET NEW.${name} = ${image(old)};`;
    return markerColumn === null ? assignment : `IF ${image(markerColumn)} THEN ${assignment} END IF;`;
  });
  return `IF @quorate_restoring = ${tableIdOf(table)} THEN ${set.join(' ')} END IF;`;
}

async function defaultDatabase(query: Query): Promise<string> {
  const [row] = await read(query, 'SELECT DATABASE() AS name');
  return String(row!['name']);
}

async function createTriggers(query: Query, table: TrackedTable, stamp: string): Promise<readonly string[]> {
  const { sql, prefix, suffix } = table;
  const database = await defaultDatabase(query);
  const create = (letters: string, when: string, body: string): string =>
    `CREATE TRIGGER ${prefix}quorate_${letters}_${suffix} ${when} ON ${sql} FOR EACH ROW BEGIN /* ${stamp} */ ${body} END`;
  return [
    ...EVENTS.map(({ event, letter, sides }) =>
      create(letter, `AFTER ${event}`, recordTriggerBody(table, database, sides)),
    ),
    // Triggers run in the order of their creation, so these come last.
    create('bi', 'BEFORE INSERT', restoreTriggerBody(table)),
    create('bu', 'BEFORE UPDATE', restoreTriggerBody(table)),
  ];
}

/**
 * Builds the statements that restore one row. They copy its image from the undo table into variables first, because our
 * trigger writes to that table, which MySQL forbids if the triggering statement reads it.
 */
function restore({ table, kind, at: keySide, seqs: [seq] }: RestoreStep): readonly string[] {
  const { sql, undo, key } = table;
  const columns = kind === 'delete' ? [] : insertable(table);
  const images = [...columns.map((column) => column.old), ...key.map((column) => column[keySide])];
  const variables = images.map((_, index) => `@quorate_${index}`);
  const isRow = joinConditions(key, ({ name }, index) => `${name} = ${variables[columns.length + index]!}`);
  const set = joinColumns(columns, ({ name }, index) => `${name} = ${variables[index]!}`);
  const write = {
    insert: `INSERT INTO ${sql} SET ${set}`,
    update: `UPDATE ${sql} SET ${set} WHERE ${isRow}`,
    delete: `DELETE FROM ${sql} WHERE ${isRow}`,
  };
  return [
    `SELECT seq, ${tableIdOf(table)}, ${images.join(', ')} INTO @quorate_undoing, @quorate_restoring, ${variables.join(', ')}
     FROM ${undo} WHERE seq = ${seq!}`,
    write[kind],
    `SET ${variables.map((variable) => `${variable} = NULL`).join(', ')}`,
  ];
}

const migrate: Dialect['migrate'] = (database, name, work) => {
  const attempt = () =>
    database.connection(async (query, discard) => {
      discard(); // closing the connection drops its settings and locks
      // Set `sql_mode` now, because a trigger always runs in the mode in which it was created.
      await query(`SET SESSION lock_wait_timeout = 1, autocommit = 1, ${LOSSLESS_SQL_MODE}, ${TRANSACTIONAL_ENGINE}`);
      const lockName = `quorate_${digestOf(name.table)}`;
      const [row] = await read(query, `SELECT GET_LOCK('${lockName}', 60) AS is_taken`);
      if (!isTrue(row!['is_taken'])) {
        throw new QuorateError('table-in-use', `another process is installing ${name.text}; try again`);
      }
      try {
        return await work(query, () => lockTables(query, name));
      } finally {
        for (const text of ['UNLOCK TABLES', `DO RELEASE_LOCK('${lockName}')`]) await query(text).catch(() => {});
      }
    });
  const mayRetry = (error: unknown, failures: number): boolean =>
    failures < MAX_ATTEMPTS && classifySqlError(error) === 'conflict';
  return retryTemporary({ ...BACK_OFF, clock: database.clock, random: systemRandom }, attempt, mayRetry);
};

/** Blocks writers, which could otherwise change the table after a trigger is dropped and before it is recreated. */
async function lockTables(query: Query, name: TableName): Promise<void> {
  const exists = (await mysql.columns(query, name, 'table')).length > 0;
  const tables = [...(exists ? [name.sql] : []), name.undo, name.lock];
  await query(`LOCK TABLES ${tables.map((table) => `${table} WRITE`).join(', ')}`).catch(async (error: unknown) => {
    // A user without this privilege can still install a table that no branch is using.
    const isDenied = hasCode(error, 1044, 1142);
    if (!isDenied || (await read(query, `SELECT 1 FROM ${name.lock} LIMIT 1`)).length > 0) throw error;
  });
}

/**
 * Returns the tables that the branch wrote to. Prefers the `names` that the triggers reported, because the log misses a
 * table whose rows changed only in a new column. Stored format: falls back to the log, because triggers of an earlier
 * release write only there.
 */
async function writtenTables(query: Query, { transaction, branch }: BranchNames, names: string[]): Promise<string[]> {
  if (names.length > 0) return names;
  const logged = `SELECT DISTINCT table_name AS name FROM ${LOG} WHERE transaction_id = $1 AND branch = $2`;
  return (await select(query, logged, transaction, branch)).map(({ name }) => String(name));
}

async function touchedTables(query: Query, names: BranchNames): Promise<TouchedTable[]> {
  const [row] = await read(query, 'SELECT @quorate_tables AS names, @quorate_elsewhere AS elsewhere');
  const entries = (of: string): string[] => String(row![of]).split(' ').filter(Boolean).map(decodeURIComponent);
  const elsewhere = `its changes are recorded in another ${LOG}; ${SHARE_LOG_ADVICE}, and call install`;
  const found: TouchedTable[] = [];
  for (const name of await writtenTables(query, names, entries('names'))) {
    const definition = await query(`SHOW CREATE TABLE ${parseName('mysql', name).sql}`).catch((error: unknown) => {
      if (classifySqlError(error) === 'conflict' || classifySqlError(error) === 'lost') throw error;
      return []; // only a trigger wrote to the table, and this user may not inspect it
    });
    const version = JSON.stringify(definition).replace(/ AUTO_INCREMENT=\d+/, '');
    const hazard = entries('elsewhere').includes(name) ? elsewhere : undefined;
    found.push({ table: name, version, isWritten: true, hazard });
  }
  return found;
}

const namesOf = (rows: readonly Row[], schema: string | null = null): TableName[] =>
  rows.map((row) => tableName('mysql', schema, String(row['name'])));

async function withoutTriggers(query: Query, schema: string | null): Promise<TableName[] | null> {
  const grants = await select(query, TRIGGER_GRANTEES, schema);
  if (!grants.some(({ grantee, me }) => String(grantee).replaceAll("'", '') === String(me))) return null;
  const tables = namesOf(await select(query, TABLES, schema), schema);
  const existingTables = new Set(tables.map(({ table }) => table));
  const recorded = new Set(namesOf(await select(query, RECORDED_TABLES, schema)).map(({ table }) => table));
  return tables.filter(({ table, suffix }) => existingTables.has(`quorate_lock_${suffix}`) && !recorded.has(table));
}

/** Finds out from the bodies of a table's triggers whether they write to this connection's log table. */
const logOf: Dialect['logOf'] = async (query, name) => {
  const database = await defaultDatabase(query);
  const bodies = (await mysql.triggers(query, name))
    .filter(isOurs)
    .map(({ text }) => text)
    .join();
  const isSameDatabase = (name.schema ?? database) === database;
  if (bodies.includes(`.${LOG} (`)) return bodies.includes(`${quoted('mysql', database)}.${LOG} (`) ? 'own' : 'other';
  if (isSameDatabase) return 'own';
  return bodies === '' ? 'unknown' : 'other';
};

const restrictAdvice = (row: Readonly<Record<string, unknown>>): string =>
  `make ${String(row['name'])} of ${String(row['child'])} ON DELETE RESTRICT ON UPDATE RESTRICT`;

const primaryKeySql = ({ key }: TrackedTable): string => `PRIMARY KEY (${joinColumns(key, (column) => column.new)})`;

/** MariaDB and MySQL. */
export const mysql: Dialect = {
  name: 'mysql',
  checksStatements: false,
  equals: '=',
  isUndoing: '@quorate_undoing IS NOT NULL',
  branch: {
    begin: [
      "SET @quorate_transaction = $1, @quorate_branch = $2, @quorate_tables = ' ', @quorate_elsewhere = ' ', @quorate_home = CAST(DATABASE() AS BINARY)",
    ],
    end: ['SET @quorate_transaction = NULL, @quorate_branch = NULL, @quorate_tables = NULL'],
  },
  undo: {
    begin: [`SET @quorate_undoing = 0, @quorate_mode = @@sql_mode, @quorate_zone = @@time_zone, ${LOSSLESS_SQL_MODE}`],
    end: [
      'SET @quorate_undoing = NULL, @quorate_restoring = NULL, sql_mode = @quorate_mode, time_zone = @quorate_zone',
    ],
  },
  checkDeferred: [],

  columns: async (query, { schema, table, suffix }, of) =>
    (await select(query, COLUMNS, schema, of === 'table' ? table : `quorate_${of}_${suffix}`)).map(columnOf),
  // The undo table stores each column twice, which could exceed the row limit of 65,535 bytes. TEXT and BLOB columns do
  // not count toward that limit.
  imageType: ({ type, isKey }) =>
    isKey ? type : type.replace(/^(var)?char\(\d+\)/, 'text').replace(/^varbinary\(\d+\)/, 'blob'),
  targetName: (_, { sql }) => Promise.resolve(sql),
  async triggers(query, { schema, table }) {
    const rows = await select(query, TRIGGERS, schema, table);
    // Our BEFORE trigger is ineffective if a user's trigger fires after it.
    const isFollowed = (index: number): boolean =>
      rows.slice(index + 1).some((row) => isTrue(row['is_before']) && row['event'] === rows[index]!['event']);
    return rows
      .map(triggerOf)
      .map((trigger, index) => ({ ...trigger, isEnabled: !(trigger.isBefore && isFollowed(index)) }));
  },
  dependents: () => Promise.resolve([]),
  async unmetRequirement(query, { schema, table }) {
    const sameSchemaSql = `${CASCADES} AND constraint_schema = ${SCHEMA} AND (table_name = $2 OR referenced_table_name = $2)`;
    const [row] = await select(query, sameSchemaSql, schema, table);
    if (row === undefined) return undefined;
    return `a table without foreign keys that cascade, since MariaDB and MySQL run no triggers for a cascade; ${restrictAdvice(row)}`;
  },
  async hazards(query, { schema, table }) {
    const elsewhere = `${CASCADES} AND constraint_schema <> ${SCHEMA} AND unique_constraint_schema = ${SCHEMA} AND referenced_table_name = $2`;
    return [
      ...(await select(query, elsewhere, schema, table)).map(
        (row) => `a foreign key in another database cascades, which runs no triggers; ${restrictAdvice(row)}`,
      ),
      ...(await select(query, NON_TRANSACTIONAL_ENGINE, schema, table)).map(
        (row) => `its engine ${String(row['name'])} has no transactions; run ALTER TABLE ... ENGINE = InnoDB`,
      ),
    ];
  },
  async dependentTable(query, table, seqs) {
    const name = (text: unknown): string => quoted('mysql', String(text));
    const toTable = `${CASCADES} AND unique_constraint_schema = ${SCHEMA} AND referenced_table_name = $2`;
    for (const key of await select(query, toTable, table.schema, table.table)) {
      const child = `${name(key['child_schema'])}.${name(key['child'])}`;
      const columns = await select(query, FOREIGN_KEY, key['child_schema'], key['child'], key['name']);
      const refers = columns.map((row) => `c.${name(row['own'])} = t.${name(row['referenced'])}`).join(' AND ');
      const joined = `${table.undo} u JOIN ${table.targetName} t ON ${hasKey(mysql, table, 'new')} JOIN ${child} c ON ${refers}`;
      for (const chunk of inChunks(seqs)) {
        const rows = await read(query, `SELECT 1 FROM ${joined} WHERE u.${chunk} LIMIT 1 LOCK IN SHARE MODE`);
        if (rows.length > 0) return child;
      }
    }
    return undefined;
  },
  hidesRows: () => Promise.resolve(false),
  installedTables: async (query) => namesOf(await select(query, RECORDED_TABLES, null)),
  touchedTables,
  withoutTriggers,
  logOf,
  predecessors: async (query, { schema, table, suffix }) =>
    namesOf(await select(query, TABLES_WITH_TRIGGER, schema, `quorate_i_${suffix}`), schema).filter(
      (other) => other.table.toLowerCase() !== table.toLowerCase(),
    ),

  migrate,
  createLock: (table) => [
    `CREATE TABLE ${table.lock} (${joinColumns(table.key, (column) => `${column.new} ${column.type} NOT NULL`)},
       transaction_id ${columnTypes.mysql.name} NOT NULL, branch ${columnTypes.mysql.name} NOT NULL,
       ${primaryKeySql(table)}, INDEX quorate_t_${table.suffix} (transaction_id, branch))`,
  ],
  rekeyLock(table, before) {
    const index = before.some(({ isKey }) => isKey) ? 'PRIMARY KEY' : `INDEX quorate_k_${table.suffix}`;
    const dropped = before.map(({ label }) => `DROP ${quoted('mysql', label)}`).join(', ');
    const added = joinColumns(table.key, (column) => `ADD ${column.new} ${column.type} NOT NULL`);
    return [`ALTER TABLE ${table.lock} DROP ${index}, ${dropped}, ${added}, ADD ${primaryKeySql(table)}`];
  },
  // Replaces the old unique index with a primary key, because an insert into a unique index also locks adjacent rows.
  upgradeLock: (table, before) =>
    before.some(({ isKey }) => isKey)
      ? []
      : [`ALTER TABLE ${table.lock} DROP INDEX quorate_k_${table.suffix}, ADD ${primaryKeySql(table)}`],
  retype: (table, column, type, isLock) => [
    `ALTER TABLE ${table} MODIFY ${column} ${type} ${isLock ? 'NOT ' : ''}NULL`,
  ],
  createTriggers,
  triggerCount: 5,
  dropTrigger: ({ prefix }, trigger) => `DROP TRIGGER ${prefix}${quoted('mysql', trigger)}`,
  dropHelpers: () => [],

  fingerprint: (columns, valueOf) =>
    `SHA2(CONCAT(${joinColumns(columns, (column) => `COALESCE(SHA2(${castToBytes(column, valueOf(column))}, 256), '-')`)}), 256)`,
  guard,
  suspend: () => null,
  restore,
  // Uses a join, because with `seq IN (...)` the optimizer would scan, and so lock, all rows of a small table, even
  // with FORCE INDEX.
  deleteChanges: (table, seqs) =>
    `${DELETE} d FROM (${seqs.map((seq) => `SELECT ${seq} AS seq`).join(' UNION ALL ')}) s
     STRAIGHT_JOIN ${table} d FORCE INDEX (PRIMARY) ON d.seq = s.seq`,
  deleteLocks: ({ lock, suffix }) => `${DELETE} d FROM ${lock} d FORCE INDEX (quorate_t_${suffix})`,
};
