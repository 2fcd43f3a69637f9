import { describe, expect, it } from 'vitest';
import type { Column, Dialect, TrackedTable } from '../../../../src/services/transaction/at/dialect.ts';
import { mysql } from '../../../../src/services/transaction/at/dialects/mysql.ts';
import { postgres } from '../../../../src/services/transaction/at/dialects/postgres.ts';
import { parseName } from '../../../../src/services/transaction/at/names.ts';
import { driverError, scriptedDatabase, type SqlResponses } from '../scripted-database.ts';

const column = (name: string, more: Partial<Column> = {}): Column => ({
  name,
  label: name,
  old: `old_${name}`,
  new: `new_${name}`,
  had: null,
  type: 'int',
  imageType: 'int',
  isKey: false,
  isGenerated: false,
  isIdentity: false,
  followsDrop: false,
  ...more,
});
const key = [column('a', { isKey: true, isIdentity: true }), column('b', { isKey: true })];
const columns = [...key, column('c', { type: 'timestamp(6)', had: 'had_c' })];
const tableIn = ({ name }: Dialect): TrackedTable => ({ ...parseName(name, 'x'), targetName: 'ONLY x', key, columns });
const names = { transaction: 't', branch: 'b' };
const recordingTo = (log: string) => [{ name: 'quorate_x', body: `INTO ${log} (seq) quorate_undo_x` }];

async function triggersOf(dialect: Dialect): Promise<string[]> {
  const { query } = scriptedDatabase(dialect.name, {
    SELECT: [{ name: 'shop', undo: 'images', lock: 'locks', log: 'log', owner: 'ann', operators: 'public' }],
  });
  return (await dialect.createTriggers(query, tableIn(dialect), 'stamp')).map((text) => text.replace(/\s+/g, ' '));
}

describe('AT in PostgreSQL', () => {
  const table = tableIn(postgres);
  const on = (answers: SqlResponses) => scriptedDatabase('postgres', answers).query;

  it.each([
    [
      'insert',
      '7,5',
      'INSERT INTO "x" (a, b, c) OVERRIDING SYSTEM VALUE SELECT u.old_a, u.old_b, u.old_c FROM quorate_undo_x u WHERE u.seq IN (7, 5)',
    ],
    [
      'update',
      '7,5',
      'UPDATE ONLY x AS t SET b = u.old_b, c = u.old_c FROM quorate_undo_x u WHERE u.seq IN (7, 5) AND t.a = u.new_a AND t.b = u.new_b',
    ],
    [
      'delete',
      '0',
      'DELETE FROM ONLY x AS t WHERE EXISTS (SELECT 1 FROM quorate_undo_x u WHERE u.seq IN (7, 5) AND t.a = u.new_a AND t.b = u.new_b)',
    ],
  ] as const)('restores several rows with a single %s', (kind, undoing, text) => {
    expect(postgres.restore({ table, kind, at: 'new', seqs: ['7', '5'] })).toEqual([
      `SET LOCAL quorate.undoing = '${undoing}'`,
      text,
    ]);
  });

  it.each([
    ['run after each kind of write', /AFTER INSERT OR UPDATE OR DELETE ON "x" FOR EACH ROW/],
    ['lock the old key', /<> ''INSERT'' THEN IF is_recorded THEN INSERT INTO locks [^;]*\(OLD.a, OLD.b, tx/],
    ['lock the new key', /<> ''DELETE'' THEN .*\(NEW.a, NEW.b, tx/],
    [
      'reject a write to a row locked by another transaction',
      /NEW.a = new_a AND NEW.b = new_b; IF holder <> tx THEN RAISE/,
    ],
    [
      'reject TRUNCATE inside a branch or while a branch holds locks',
      /is_recorded OR EXISTS \(SELECT FROM locks\) THEN RAISE/,
    ],
    [
      'record both images of a changed row',
      /:= NOT record_image_eq.*\(number, old.a, old.b, old.c, new.a, new.b, new.c, 1\)/,
    ],
    ['restore an added column only if the image has it', /had_c IS NOT NULL THEN NEW.c := image.old_c/],
    ['can be executed only by their owner', /search_path = pg_catalog, public, pg_temp.*FROM PUBLIC,GRANT .* TO ann/],
  ])('has triggers that %s', async (_, pattern) => {
    expect((await triggersOf(postgres)).join()).toMatch(pattern);
  });

  it('sets the branch and undo markers for the current transaction only', () => {
    expect([...postgres.branch.begin, ...postgres.undo.begin].join().match(/\w+(?=\))/g)).toEqual([
      'true',
      'true',
      'true',
      'true',
    ]);
  });

  it('includes partitions and excludes tables that inherit', async () => {
    expect([await postgres.targetName(on({ relkind: [{}] }), table), await postgres.targetName(on({}), table)]).toEqual(
      ['"x"', 'ONLY "x"'],
    );
  });

  it.each([
    ['a.log', 'own'],
    ['b.log', 'other'],
    ['c.log', 'unknown'],
  ])('classifies a trigger that writes to the log %s as %s', async (log, whose) => {
    const query = on({
      is_own: [
        { name: 'a.log', is_own: true },
        { name: 'b.log', is_own: false },
      ],
      prosrc: recordingTo(log),
      'tgenabled IN': [{}],
    });
    expect([await postgres.logOf(query, table), await postgres.isUnrecorded!(query, table)]).toEqual([
      whose,
      whose === 'other',
    ]);
  });

  it('notices a missing trigger', async () => {
    expect(await postgres.isUnrecorded!(on({}), table)).toBe(true);
  });

  it('flags writes that bypassed the triggers', async () => {
    const { query, values } = scriptedDatabase('postgres', {
      SELECT: [{ table_name: 'x', version: '7' }, { is_off: true }, { is_truncated: true }],
    });
    const found = await postgres.touchedTables(query, names);
    expect([found[0], values]).toEqual([{ table: 'x', version: '7', isWritten: true }, [['t', 'b']]]);
    expect(found.map(({ hazard: doubt }) => doubt)).toEqual([
      undefined,
      expect.stringContaining('replica'),
      expect.stringContaining('truncated'),
    ]);
  });

  it('serializes migrations, and locks out writers', async () => {
    const { database, sent } = scriptedDatabase('postgres', { is_there: [{ is_there: true }] });
    await postgres.migrate(database, table, (_, lock) => lock());
    expect(sent.join()).toMatch(
      /READ COMMITTED.*advisory_xact_lock.*LOCAL lock_timeout.*"x" IN SHARE ROW EXCLUSIVE MODE,COMMIT/,
    );
  });

  it.each([
    ['character(3)', 'text'],
    ['bit(3)[]', 'varbit[]'],
    ['bigint', 'bigint'],
  ])('converts row images to %s without truncating them', (type, cast) => {
    expect(postgres.retype('x', 'c', type, false)[0]).toContain(`TYPE ${type} USING c::${cast};`);
  });

  it('keeps locks unique when the key changes', () => {
    expect(postgres.rekeyLock(table, [column('z')]).join()).toMatch(
      /DROP "z".*ADD new_a.*ADD new_b.*UNIQUE INDEX.*IDENTITY FULL/,
    );
  });

  it('re-enables a trigger after suspending it', () => {
    const { begin, end } = postgres.suspend(table, { name: 'g', text: '', isBefore: true, isEnabled: true })!;
    expect([begin.at(-1), ...end]).toEqual(['DISABLE', 'ENABLE'].map((how) => `ALTER TABLE "x" ${how} TRIGGER "g"`));
  });

  it('reads the columns of the table, its images and its locks', async () => {
    const { query, values } = scriptedDatabase('postgres');
    for (const kind of ['table', 'undo', 'lock'] as const) await postgres.columns(query, table, kind);
    expect(values).toEqual([table.sql, table.undo, table.lock].map((name) => [name, table.undo]));
  });

  it('finds the tables that a delete or an update cascades to', async () => {
    const query = on({
      "confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd')": [{ name: 'y' }, { name: 'far."Z"' }],
    });
    expect((await postgres.dependents(query, table)).map(({ sql }) => sql)).toEqual(['"y"', '"far"."Z"']);
  });

  it.each([true, false])('detects whether row security is active: %s', async (hides) => {
    expect(await postgres.hidesRows(on({ row_security_active: [{ hides }] }), table)).toBe(hides);
  });

  it('sets REPLICA IDENTITY FULL on lock tables, so deletes work under logical replication', () => {
    for (const texts of [postgres.createLock(table), postgres.upgradeLock(table, [])])
      expect(texts).toContain('ALTER TABLE quorate_lock_x REPLICA IDENTITY FULL');
  });

  it('sends no UPDATE for a table whose only column is an identity column', () => {
    const bare = { ...table, columns: key.slice(0, 1) };
    expect(postgres.restore({ table: bare, kind: 'update', at: 'new', seqs: ['7'] }).join()).not.toContain('UPDATE');
  });
});

describe('AT in MySQL', () => {
  const table = tableIn(mysql);
  const on = (answers: SqlResponses) => scriptedDatabase('mysql', answers).query;

  it.each([
    ['insert', 'old', 'old_a, old_b, old_c, old_a, old_b', 'INSERT INTO `x` SET a = @0, b = @1, c = @2'],
    [
      'update',
      'new',
      'old_a, old_b, old_c, new_a, new_b',
      'UPDATE `x` SET a = @0, b = @1, c = @2 WHERE a = @3 AND b = @4',
    ],
    ['delete', 'new', 'new_a, new_b', 'DELETE FROM `x` WHERE a = @0 AND b = @1'],
  ] as const)('restores a row with %s, using its %s key', (kind, at, images, text) => {
    const [read, write] = mysql.restore({ table, kind, at, seqs: ['7'] });
    expect(read).toMatch(new RegExp(`\\d, ${images}\\s+INTO .*seq = 7$`, 's'));
    expect(write).toBe(text.replaceAll('@', '@quorate_'));
  });

  it.each([
    ['lock both keys of an update', 1, /\(old.a, old.b, IF.*IF NOT \(.*\(new.a, new.b, IF/],
    ['record an update of any column', 1, /is_recorded = NOT \([^;]*OLD.a[^;]*<=>[^;]*NEW.c/],
    [
      'reject a write to a row locked by another transaction',
      2,
      /LOCK IN SHARE MODE\); IF holder = '' THEN DELETE [^;]*; ELSEIF holder <> tx THEN SIGNAL/,
    ],
    ['copy timestamps in UTC', 0, /'\+00:00'; INSERT INTO quorate_undo_x [^;]*; SET time_zone = own_zone/],
    [
      'restore an added column only if the image has it',
      4,
      /BEFORE UPDATE.*IF \(SELECT had_c [^;]* SET NEW.c = \(SELECT old_c/,
    ],
  ])('has triggers that %s', async (_, at, pattern) => {
    expect((await triggersOf(mysql))[at]).toMatch(pattern);
  });

  it("resets the connection's session variables after a branch or an undo", () => {
    expect(mysql.branch.end.join()).toContain('@quorate_transaction = NULL');
    expect(mysql.undo.end.join()).toMatch(
      /undoing = NULL.*restoring = NULL.*sql_mode = @quorate_mode.*time_zone = @quorate_zone/,
    );
  });

  it('fingerprints include all digits of a float, and a placeholder for NULL', () => {
    expect(mysql.fingerprint([column('f', { type: 'float' })], ({ name }) => name)).toContain(
      "COALESCE(SHA2(CAST(f + 0 AS BINARY), 256), '-')",
    );
  });

  it.each([
    ['old_c', 1],
    ['new_c', 1],
    ['old_a', 0],
  ])('undoes in UTC only for an ambiguous timestamp: %s', async (image, count) => {
    expect((await mysql.guard(on({ [image]: [{}] }), table, ['7'])).begin).toHaveLength(count);
  });

  it('releases its locks and discards its connection after a failed migration', async () => {
    const { database, sent, discarded } = scriptedDatabase('mysql', {
      GET_LOCK: [{ is_taken: 1 }],
      column_name: [{}],
      'LOCK TABLES `': driverError(1064),
    });
    await expect(mysql.migrate(database, table, (_, lock) => lock())).rejects.toThrow('1064');
    expect(sent.join()).toContain(
      '`x` WRITE, quorate_undo_x WRITE, quorate_lock_x WRITE,UNLOCK TABLES,DO RELEASE_LOCK',
    );
    expect(discarded).toEqual([true]);
  });

  it.each<[string, SqlResponses]>([
    ['another process', { GET_LOCK: [{ is_taken: 0 }] }],
    ['denied', { GET_LOCK: [{ is_taken: 1 }], ' WRITE': new Error('denied'), 'FROM quorate_lock_x': [{}] }],
  ])('does not migrate a table in use without its lock: %s', async (reason, answers) => {
    await expect(
      mysql.migrate(scriptedDatabase('mysql', answers).database, table, (_, lock) => lock()),
    ).rejects.toThrow(reason);
  });

  it('finds each written table, with a schema version that ignores AUTO_INCREMENT', async () => {
    const found = await mysql.touchedTables(
      on({
        'AS names': [{ names: ' x %60y%20z%60 ', elsewhere: ' x ' }],
        '`x`': [{ text: 'T AUTO_INCREMENT=17' }],
        SHOW: [{ text: 'T' }],
      }),
      names,
    );
    expect(found.map((one) => [one.table, one.version, one.hazard !== undefined])).toEqual([
      ['x', '[{"text":"T"}]', true],
      ['`y z`', '[{"text":"T"}]', false],
    ]);
  });

  it('propagates a deadlock while reading a table that appears only in the undo log', async () => {
    await expect(
      mysql.touchedTables(
        on({ 'AS names': [{ names: ' ' }], DISTINCT: [{ name: 'x' }], SHOW: driverError(1213) }),
        names,
      ),
    ).rejects.toThrow('1213');
  });

  it.each([
    ['ann@%', ['y']],
    ['bob@%', undefined],
  ])('detects missing triggers only if the user has permission to see triggers: %s', async (me, lost) => {
    const query = on({
      grantee: [{ grantee: "'ann'@'%'", me }],
      '.tables': ['x', 'y', 'z', 'quorate_lock_x', 'quorate_lock_y'].map((name) => ({ name })),
      '.triggers': [{ name: 'x' }],
    });
    expect((await mysql.withoutTriggers!(query, null))?.map(({ text }) => text)).toEqual(lost);
  });

  it.each([
    ['x', '', 'own'],
    ['far.x', '', 'other'],
    ['far.x', '`shop`.', 'own'],
    ['x', '`far`.', 'other'],
  ])('classifies the undo log of table %s with prefix "%s" as %s', async (name, prefix, whose) => {
    const query = on({ 'SELECT DATABASE()': [{ name: 'shop' }], '.triggers': recordingTo(`${prefix}quorate_undo`) });
    expect(await mysql.logOf(query, parseName('mysql', name))).toBe(whose);
  });

  it('relies only on the last BEFORE trigger of each event', async () => {
    const rows = [
      [1, 'INSERT'],
      [1, 'INSERT'],
      [1, 'UPDATE'],
      [0, 'UPDATE'],
    ].map(([before, event]) => ({ is_before: before, event }));
    expect((await mysql.triggers(on({ SELECT: rows }), table)).map(({ isEnabled }) => isEnabled)).toEqual([
      false,
      true,
      true,
      true,
    ]);
  });

  it('refuses a cascade from or to the table', async () => {
    expect(
      await mysql.unmetRequirement(
        on({ 'table_name = ? OR referenced_table_name = ?': [{ name: 'k', child: 'y' }] }),
        table,
      ),
    ).toContain('make k of y');
  });

  it('widens the types of image columns, except for key columns', () => {
    expect([true, false].map((isKey) => mysql.imageType(column('v', { type: 'varchar(9) COLLATE c', isKey })))).toEqual(
      ['varchar(9) COLLATE c', 'text COLLATE c'],
    );
  });

  it('tries ten times to lock a busy table', async () => {
    const { database, clock, discarded } = scriptedDatabase('mysql', {
      GET_LOCK: [{ is_taken: 1 }],
      ' WRITE': driverError(1205),
    });
    const ended = Promise.allSettled([mysql.migrate(database, table, (_, lock) => lock())]);
    for (let turn = 0; turn < 100; turn++) await clock.run(750);
    expect([await ended, discarded.length]).toMatchObject([[{ status: 'rejected' }], 10]);
  });

  it('looks for ambiguous timestamps in all changes of a large branch', async () => {
    const seqs = Array.from({ length: 1001 }, (_, seq) => `${seq}`);
    expect((await mysql.guard(on({ '(1000)': [{}] }), table, seqs)).begin).toHaveLength(1);
  });

  it('`predecessors` does not return the table itself', async () => {
    expect(
      await mysql.predecessors(on({ SELECT: [{ name: 'X' }, { name: 'old' }] }), parseName('mysql', 'far.x')),
    ).toMatchObject([{ text: 'far.old' }]);
  });

  it('keeps locks unique by the whole key', () => {
    const before = [column('z')];
    for (const texts of [mysql.createLock(table), mysql.rekeyLock(table, before), mysql.upgradeLock(table, before)])
      expect(texts.join()).toContain('PRIMARY KEY (new_a, new_b)');
  });

  it("records changes to another database's table in this database's undo log", async () => {
    const [insert] = await mysql.createTriggers(
      on({ SELECT: [{ name: 'shop' }] }),
      { ...table, ...parseName('mysql', 'far.x') },
      '',
    );
    expect(insert).toContain('INTO `shop`.quorate_undo (');
  });

  it('warns of a cascade to another database, and of a non-transactional storage engine', async () => {
    const query = on({
      'constraint_schema <>': [{ name: 'k', child: 'y' }],
      "transactions <> 'YES'": [{ name: 'MyISAM' }],
    });
    expect((await mysql.hazards(query, table)).join()).toMatch(/k of y.*MyISAM/);
  });

  it('deletes exactly the given changes', () => {
    expect(mysql.deleteChanges('log', ['7', '5'])).toMatch(
      /SELECT 7 AS seq UNION ALL SELECT 5 AS seq.*log d .*ON d.seq = s.seq$/s,
    );
  });
});
