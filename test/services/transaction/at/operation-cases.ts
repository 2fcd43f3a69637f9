import { createPool, type PoolOptions } from 'mysql2/promise';
import pg from 'pg';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../../src/core/system.ts';
import {
  AtBranches,
  mysqlDatabase,
  Outbox,
  postgresDatabase,
  type Database,
  type Query,
} from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';

export function operationCases(fixture: DatabaseFixture): void {
  const { dialect } = fixture;
  let count = 0;
  let skippedMs = 0;
  const clock = Object.create(systemClock, {
    now: { value: () => systemClock.now() + skippedMs },
  }) as typeof systemClock;
  /** The name of the current test's table. */
  let t: string;
  let at: AtBranches;
  let warnings: string[];

  const branchesOf = (database: Database, table = 'quorate_fence'): AtBranches =>
    new AtBranches(database, { table, log: (_: string, message: string) => void warnings.push(message) });
  const run = async (...texts: string[]): Promise<void> => {
    for (const text of texts) await fixture.database.connection((query) => query(text));
  };
  const rows = (table = t) => fixture.database.connection((query) => query(`SELECT * FROM ${table} ORDER BY 1`));
  const create = (table: string) =>
    run(`CREATE TABLE ${table} (id int PRIMARY KEY, v int)`, `INSERT INTO ${table} VALUES (1, 1), (2, 2)`);
  /**
   * Runs a branch and leaves it open.
   * @returns a function that cancels the branch
   */
  const open = async (by = at, table = t) => {
    const context = { transaction: `t${++count}`, branch: 'b', signal: new AbortController().signal };
    const branch = by.branch(async (query) => {
      await query(`UPDATE ${table} SET v = 5 WHERE id = 1`);
      await query(`DELETE FROM ${table} WHERE id = 2`);
      await query(`INSERT INTO ${table} (id, v) VALUES (3, 3)`);
    });
    await branch.run(context);
    return async () => branch.cancel(context);
  };
  const expectUndone = async (by = at, table = t, meanwhile = async (): Promise<void> => {}): Promise<void> => {
    const before = await rows(table);
    const cancel = await open(by, table);
    await meanwhile();
    await cancel();
    expect(await rows(table)).toEqual(before);
  };
  /** Creates a pool that runs `setting` on each new connection. */
  const connectWith = (setting: string, options: PoolOptions = {}): Database => {
    const pool =
      dialect === 'mysql'
        ? createPool({ uri: fixture.address, ...options })
        : new pg.Pool({ connectionString: fixture.address });
    onTestFinished(() => pool.end());
    if (pool instanceof pg.Pool) return postgresDatabase(pool.on('connect', (client) => void client.query(setting)));
    pool.pool.on('connection', (connection) => void connection.query(setting));
    return mysqlDatabase(pool, { clock });
  };
  /** Skips a minute, because on MariaDB and MySQL a running program does not detect every migration immediately. */
  const afterMigration = (): AtBranches => {
    skippedMs += 60_000;
    return at;
  };

  beforeEach(async () => {
    [t, warnings, at] = [
      `items${++count}`,
      [],
      branchesOf(dialect === 'mysql' ? connectWith('DO 0') : fixture.database),
    ];
    await create(t);
    await at.install(t);
  });

  it('reinstalls a table after a migration has dropped its triggers', async () => {
    const table = dialect === 'mysql' ? '`Order lines`' : '"Order lines"';
    await create(table);
    await at.install(table);
    await expectUndone(at, table);
    await run(`DROP TABLE ${table}`);
    await create(table);
    await expectUndone(afterMigration(), table);
  });

  it('removes the triggers from a table that was renamed and replaced', async () => {
    await run(`ALTER TABLE ${t} RENAME TO swapped`);
    await create(t);
    await at.install(t);
    await expectUndone(at, t, () => run('DELETE FROM swapped'));
  });

  it('refuses to write to a renamed table until it is installed', async () => {
    await run(`ALTER TABLE ${t} RENAME TO renamed`);
    await expect(open(at, 'renamed')).rejects.toThrow(/install.*new name/);
    await at.install('renamed');
    await expectUndone(at, 'renamed');
  });

  it('rejects a cascade added after install that it cannot record', async () => {
    await expectUndone();
    await run(`CREATE TABLE keyless (item int, FOREIGN KEY (item) REFERENCES ${t} (id) ON DELETE CASCADE)`);
    await expect(open(afterMigration())).rejects.toThrow(/keyless/);
  });

  it('undoes a branch after its table is installed under an alias, without recreating triggers', async () => {
    const spelling = { postgres: `public.${t}`, mysql: `test.${t}`, sqlite: t.toUpperCase() }[dialect];
    await expectUndone(at, t, () => at.install(spelling));
    if (dialect === 'sqlite') return; // on SQLite, the next branch reverts to the first spelling
    const cancel = await open();
    expect(await rows('quorate_undo')).toContainEqual(expect.objectContaining({ table_name: spelling }));
    await cancel();
  });

  it('refuses to install a table whose changes cascade to a table without a primary key', async () => {
    await run(`CREATE TABLE tags (item int, FOREIGN KEY (item) REFERENCES ${t} (id) ON DELETE CASCADE)`);
    await expect(at.install(t)).rejects.toMatchObject({
      code: 'invalid-option',
      message: expect.stringContaining('tags'),
    });
  });

  it('refuses a branch after its table has gained a trigger that writes to a table that is not installed', async () => {
    await expectUndone();
    await run('CREATE TABLE audit (id int PRIMARY KEY)');
    const [trigger, body] = [
      `CREATE TRIGGER audits AFTER DELETE ON ${t} FOR EACH ROW`,
      'INSERT INTO audit VALUES (1);',
    ];
    if (dialect !== 'postgres') await run(`${trigger} BEGIN ${body} END`);
    else {
      await run(`CREATE FUNCTION audits() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body} RETURN NULL; END $$`);
      await run(`${trigger} EXECUTE FUNCTION audits()`);
    }
    await expect(open(afterMigration())).rejects.toThrow(/audit.*install/);
    expect(await rows('audit')).toEqual([]);
  });

  if (dialect === 'sqlite') return;

  if (dialect === 'mysql') {
    it.each(['i', 'u', 'd'])(
      'warns, naming the branch, when an undone branch ran without the trigger quorate_%s',
      async (letter) => {
        await expectUndone();
        expect(warnings).toEqual([]);
        await run(`DROP TRIGGER quorate_${letter}_${t}`);
        const cancel = await open();
        await cancel();
        expect(warnings.join()).toMatch(new RegExp(`t${count}.* ${t} has lost triggers`));
        await at.install(t);
        expect(warnings.at(-1)).toContain(`${t} had lost triggers`);
      },
    );

    it('warns during undo that a recreated table in another database has lost its triggers', async () => {
      await run('CREATE SCHEMA far');
      await create('far.items');
      await at.install('far.items');
      await run('DROP TABLE far.items');
      await create('far.items');
      const cancel = await open(at, 'far.items');
      await cancel();
      expect(warnings.join()).toContain('far.items has lost triggers');
    });

    it("refuses an undo if a new cascade would delete other writers' rows", async () => {
      const cancel = await open();
      await run(`CREATE TABLE notes (item int, FOREIGN KEY (item) REFERENCES ${t} (id) ON DELETE CASCADE)`);
      await run('INSERT INTO notes VALUES (3)');
      await expect(cancel()).rejects.toThrow(/not undone.*notes/);
      expect(await rows('notes')).toHaveLength(1);
      await run('UPDATE notes SET item = 1');
      await cancel();
      expect(await rows('notes')).toHaveLength(1);
      await run('DROP TABLE notes');
    });
  }

  it('loses no changes when another program uses a different quorate_undo table', async () => {
    await expectUndone();
    await run('CREATE SCHEMA other');
    const other = branchesOf(
      connectWith(dialect === 'mysql' ? 'USE other' : 'SET search_path = other, public'),
      'other.quorate_fence',
    );
    const name = `${dialect === 'mysql' ? 'test' : 'public'}.${t}`;
    await expectUndone(at, t, async () => {
      await expect(other.install(name)).rejects.toMatchObject({ code: 'table-in-use' });
      await expect(other.uninstall(name)).rejects.toMatchObject({ code: 'table-in-use' });
    });
    await other.install(name);
    expect(warnings.join()).toMatch(/another quorate_undo/);
    await expectUndone(other, name);
    if (dialect === 'mysql') await expect(open()).rejects.toThrow(/another quorate_undo/);
    else await expectUndone();
  });

  if (dialect === 'postgres') {
    it('undoes a branch in a database that publishes all tables', async () => {
      await run('CREATE PUBLICATION everything FOR ALL TABLES');
      onTestFinished(() => run('DROP PUBLICATION everything'));
      await expectUndone();
    });

    it('detects disabled triggers', async () => {
      await expectUndone();
      await run(`ALTER TABLE ${t} DISABLE TRIGGER USER`);
      await expectUndone();
      const replica = branchesOf(connectWith('SET session_replication_role = replica'));
      await expect(open(replica)).rejects.toThrow(/session_replication_role/);
    });

    it('refuses a branch that truncates a partition', async () => {
      await run(
        'CREATE TABLE parted (id int PRIMARY KEY, v int) PARTITION BY RANGE (id)',
        'CREATE TABLE part PARTITION OF parted DEFAULT',
        'INSERT INTO parted VALUES (1, 1), (2, 2)',
      );
      await at.install('parted');
      await expectUndone(at, 'parted');
      const context = { transaction: 'truncate', branch: 'b', signal: new AbortController().signal };
      await expect(at.branch((query) => query('TRUNCATE part')).run(context)).rejects.toThrow(/use DELETE/);
      expect(await rows('parted')).toHaveLength(2);
    });

    const runBranch = (work: (query: Query) => Promise<unknown>, by = at) =>
      by.branch(work).run({ transaction: `t${++count}`, branch: 'b', signal: new AbortController().signal });

    it.each(['DELETE FROM', 'TRUNCATE'])(
      'refuses a branch that runs %s on a table that is not installed',
      async (verb) => {
        await create(`plain_${t}`);
        const refused = runBranch((query) => query(`${verb} plain_${t}`));
        await expect(refused).rejects.toMatchObject({ code: 'invalid-option', outcome: 'failed' });
        expect(await rows(`plain_${t}`)).toHaveLength(2);
      },
    );

    it('lets a branch read and lock tables that are not installed, and write to a temporary table', async () => {
      await create('looked_up');
      await runBranch(async (query) => {
        await query('SELECT * FROM looked_up FOR UPDATE');
        await query('LOCK TABLE looked_up');
        await query('CREATE TEMP TABLE scratch ON COMMIT DROP AS SELECT 1 AS v');
        await query('UPDATE scratch SET v = 2');
      });
    });

    it('lets a branch write to a fence and an outbox that have custom names', async () => {
      const branches = branchesOf(fixture.database, 'steps');
      const outbox = new Outbox(fixture.database, { table: 'events' });
      await run(...branches.schema);
      await outbox.createTable();
      await runBranch((query) => outbox.add(query, { key: 'k', body: 1 }), branches);
    });

    it('lets a trigger that checks for an undo write to a table that is not installed', async () => {
      await run(
        'CREATE TABLE history (id int)',
        'CREATE FUNCTION keeps() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO history VALUES (OLD.id); RETURN NULL; END $$',
        `CREATE TRIGGER keeps AFTER DELETE ON ${t} FOR EACH ROW
          WHEN (COALESCE(current_setting('quorate.undoing', true), '') = '') EXECUTE FUNCTION keeps()`,
      );
      await at.install(t);
      await expectUndone();
      expect(await rows('history')).toEqual([{ id: 2 }]);
    });

    it('undoes a branch on a partition that is installed without its parent', async () => {
      await run(
        'CREATE TABLE whole (id int PRIMARY KEY, v int) PARTITION BY RANGE (id)',
        'CREATE TABLE piece PARTITION OF whole DEFAULT',
        'INSERT INTO whole VALUES (1, 1), (2, 2)',
      );
      await at.install('piece');
      await expectUndone(at, 'whole');
    });

    it('accepts a write that changes no row of an installed table in a later schema of the path', async () => {
      await run('CREATE SCHEMA later');
      await create('later.goods');
      const branches = branchesOf(connectWith('SET search_path = public, later'), 'public.quorate_fence');
      await branches.install('goods');
      await runBranch((query) => query('DELETE FROM goods WHERE id = 9'), branches);
    });

    it('migrates row images when a column changes to a type that has no cast', async () => {
      await run("CREATE TYPE one AS ENUM ('a', 'b')", "CREATE TYPE two AS ENUM ('a')");
      await run(`ALTER TABLE ${t} ADD state one DEFAULT 'a'`, `ALTER TABLE ${t} ALTER state DROP DEFAULT`);
      await expectUndone(at, t, async () => {
        await run(`ALTER TABLE ${t} ALTER state TYPE two USING state::text::two`);
        await at.install(t);
      });
    });

    it('stops a writer with an older snapshot from reusing a deleted key', async () => {
      await fixture.database.connection(async (query, discard) => {
        discard();
        await query('BEGIN ISOLATION LEVEL REPEATABLE READ');
        await query('SELECT 1');
        await expectUndone(at, t, () =>
          expect(query(`INSERT INTO ${t} VALUES (2, 9)`)).rejects.toMatchObject({ code: '40001' }),
        );
      });
    });

    it('lets serializable transactions insert concurrently', async () => {
      await run(`VACUUM ANALYZE quorate_lock_${t}`);
      await fixture.database.connection((one) =>
        fixture.database.connection(async (two) => {
          for (const query of [one, two]) await query('BEGIN ISOLATION LEVEL SERIALIZABLE');
          for (const [id, query] of [one, two, one, two].entries()) await query(`INSERT INTO ${t} VALUES (${id + 5})`);
          for (const query of [one, two]) await query('COMMIT');
        }),
      );
      expect(await rows(`quorate_lock_${t}`)).toEqual([]);
    });
    return;
  }

  it('works with non-default sql_safe_updates, sql_select_limit, completion_type and sql_mode', async () => {
    const branches = branchesOf(
      connectWith(
        "SET sql_safe_updates = 1, sql_select_limit = 2, completion_type = 2, sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES'",
      ),
    );
    await branches.install(t);
    await expectUndone(branches);
  });

  it('creates only InnoDB tables, even if the default engine is MyISAM', async () => {
    const database = connectWith('SET default_storage_engine = MyISAM');
    await at.uninstall(t);
    await new AtBranches(database, { table: 'new_fence' }).install(t);
    expect(await rows("information_schema.tables WHERE table_schema = 'test' AND engine <> 'InnoDB'")).toEqual([]);
  });

  it('restores zero dates, and timestamps in the ambiguous hour when daylight saving ends', async () => {
    await run(
      "INSERT INTO mysql.time_zone VALUES (1, 'N')",
      "INSERT INTO mysql.time_zone_name VALUES ('Seasons', 1)",
      "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 3600, 0, 'W'), (1, 1, 7200, 1, 'S')",
      'INSERT INTO mysql.time_zone_transition VALUES (1, 1711846800, 1), (1, 1729990800, 0)',
      `ALTER TABLE ${t} ADD seen timestamp(3) NULL, ADD born date, ADD paid timestamp NULL`,
    );
    await connectWith("SET sql_mode = '', time_zone = '+00:00'").connection((query) =>
      query(`UPDATE ${t} SET seen = '2024-10-27 01:30:00.125', born = 0, paid = 0`),
    );
    const database = connectWith("SET time_zone = 'Seasons'", { connectionLimit: 1 });
    await expectUndone(branchesOf(database));
    expect(await database.connection((query) => query('SELECT @@time_zone AS zone'))).toEqual([{ zone: 'Seasons' }]);
  });

  if (fixture.name === 'mariadb') {
    it('refuses a pool with `typeCast: false`', async () => {
      const connecting = connectWith('DO 0', { typeCast: false }).connection((query) => query('DO 0'));
      await expect(connecting).rejects.toThrow('typeCast');
    });
  }
}
