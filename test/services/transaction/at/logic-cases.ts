import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import { AtBranches, mysqlDatabase, postgresDatabase, type Database } from '../../../../src/entries/transaction.ts';
import { isThorough, seedsFor } from '../../../support/budget.ts';
import type { DatabaseFixture } from '../databases.ts';
import { tableHelpers } from './tables.ts';

export function logicCases(fixture: DatabaseFixture): void {
  const { dialect } = fixture;
  let at: AtBranches;
  const { run, dump, open } = tableHelpers(fixture, () => at);

  const expectUndone = async (tables: string[], texts: string[], by = at): Promise<void> => {
    const before = await dump(...tables);
    const branch = await open(texts, by);
    expect(await dump(...tables)).not.toEqual(before);
    await branch.cancel();
    expect(await dump(...tables)).toEqual(before);
  };
  const trigger = async (name: string, when: string, body: string): Promise<void> => {
    if (dialect !== 'postgres')
      return void (await run(`CREATE TRIGGER ${name} ${when} FOR EACH ROW BEGIN ${body}; END`));
    await run(
      `CREATE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN NEW; END $$`,
      `CREATE TRIGGER ${name} ${when} FOR EACH ROW EXECUTE FUNCTION ${name}()`,
    );
  };
  /** A trigger that keeps writing during an undo. MariaDB and MySQL accept it only if it reads the undo's variable. */
  const writingTrigger = (name: string, when: string, body: string): Promise<void> =>
    trigger(name, when, dialect === 'mysql' ? `DO @quorate_undoing; ${body}` : body);
  const countVersions = (table: string): Promise<void> =>
    dialect === 'sqlite'
      ? trigger(
          `count_${table}`,
          `AFTER UPDATE ON ${table}`,
          `UPDATE ${table} SET version = version + 1 WHERE id = NEW.id`,
        )
      : trigger(
          `count_${table}`,
          `BEFORE UPDATE ON ${table}`,
          `${dialect === 'mysql' ? 'SET ' : ''}NEW.version = OLD.version + 1`,
        );
  const quote = (name: string): string => (dialect === 'mysql' ? `\`${name}\`` : `"${name}"`);
  /** Follows the error message's advice for leaving a row unchanged. */
  const followAdvice = async (error: unknown): Promise<void> => {
    const [, seqs, table] = /delete rows? ([\d, ]+) of (\S+)/.exec((error as Error).message)!;
    await run(`DELETE FROM ${table!} WHERE seq IN (${seqs!})`);
  };

  beforeAll(async () => {
    at = new AtBranches(fixture.database);
    if (dialect === 'sqlite') await run('PRAGMA foreign_keys = ON');
  });

  it('restores the original table contents after random statements', async () => {
    const cascade = dialect === 'mysql' ? '' : 'ON DELETE CASCADE ON UPDATE CASCADE';
    await run(
      'CREATE TABLE purses (id int PRIMARY KEY, money int CHECK (money >= 0), code int UNIQUE, version int DEFAULT 1)',
      `CREATE TABLE entries (id int PRIMARY KEY, purse int, amount int, FOREIGN KEY (purse) REFERENCES purses (id) ${cascade})`,
      'CREATE TABLE nodes (id int PRIMARY KEY, parent int, version int DEFAULT 1, FOREIGN KEY (parent) REFERENCES nodes (id))',
      'CREATE TABLE totals (id int PRIMARY KEY, changes int)',
      'INSERT INTO totals VALUES (1, 0)',
    );
    await countVersions('purses');
    await writingTrigger(
      'z_book',
      'AFTER INSERT ON entries',
      'UPDATE purses SET money = money + NEW.amount WHERE id = NEW.purse',
    );
    await writingTrigger(
      'a_unbook',
      'AFTER DELETE ON entries',
      'UPDATE purses SET money = money - OLD.amount WHERE id = OLD.purse',
    );
    const tables = ['totals', 'purses', 'entries', 'nodes'];
    for (const table of tables) await at.install(table);
    await countVersions('nodes');
    await writingTrigger('tally', 'AFTER UPDATE ON purses', 'UPDATE totals SET changes = changes + 1');
    let undone = 0;
    const seeds = seedsFor(9, 400);
    for (const seed of seeds) {
      const random = seededRandom(seed);
      const n = (below = 6): number => Math.floor(random() * below);
      const kinds = [
        () => `INSERT INTO purses (id, money, code) VALUES (${n()}, ${n(50)}, ${n(9)})`,
        () => `UPDATE purses SET code = ${n(9)} WHERE id = ${n()}`,
        () => `UPDATE purses SET id = ${n()} WHERE id = ${n()}`,
        () => `UPDATE purses SET money = money + 1 WHERE id > ${n()}`,
        () => `DELETE FROM purses WHERE id = ${n()}`,
        () => `INSERT INTO entries VALUES (${n(12)}, ${n()}, ${n(90) - 20})`,
        () => `DELETE FROM entries WHERE purse = ${n()}`,
        () => `INSERT INTO nodes (id, parent) SELECT ${n(9)}, max(id) FROM nodes WHERE id < ${n(9)}`,
        () => `UPDATE nodes SET parent = ${n(9)} WHERE id = ${n(9)}`,
        () => `DELETE FROM nodes WHERE id >= ${n(9)}`,
        () => (dialect === 'postgres' ? 'SELECT 1' : `REPLACE INTO purses VALUES (${n()}, 7, ${n(9)}, 1)`),
      ];
      const texts = Array.from({ length: 12 }, () => kinds[n(kinds.length)]!());
      const branch = at.branch(async (query) => {
        for (const text of texts) {
          await query('SAVEPOINT one');
          await query(text).catch(() => query('ROLLBACK TO SAVEPOINT one'));
        }
      });
      const context = { transaction: `seed ${seed}`, branch: 'b', signal: new AbortController().signal };
      const before = await dump(...tables);
      await branch.run(context);
      if (seed % 3 === 1) {
        await branch.confirm(context);
        continue;
      }
      if (JSON.stringify(await dump(...tables)) !== JSON.stringify(before)) undone++;
      await branch.cancel(context);
      expect(await dump(...tables), `seed ${seed}`).toEqual(before);
    }
    expect(undone).toBeGreaterThan(seeds.length / 3);
    expect((await dump('quorate_undo', ...tables.map((table) => `quorate_lock_${table}`))).flat()).toEqual([]);
  });

  const migrations: [string, string, object][] = [
    ['added', 'ADD COLUMN c int DEFAULT 9', { a: 1, b: 2, c: 9 }],
    ['renamed', 'RENAME COLUMN b TO c', { a: 1, c: 2 }],
    // SQLite refuses these two.
    ['dropped', 'DROP COLUMN b', { a: 1 }],
    ['retyped', 'b varchar(9)', { a: 1, b: '2' }],
  ];
  it.each(migrations.slice(0, dialect === 'sqlite' ? 2 : 4))(
    'restores rows after a column was %s while the branch was open',
    async (how, change, row) => {
      await run(
        `CREATE TABLE ${how} (id int PRIMARY KEY, a int, b int)`,
        `INSERT INTO ${how} VALUES (1, 1, 2), (2, 1, 2)`,
      );
      await at.install(how);
      const branch = await open([`UPDATE ${how} SET a = 5, b = 6`, `DELETE FROM ${how} WHERE id = 2`]);
      const retype = dialect === 'mysql' ? `MODIFY ${change}` : 'ALTER b TYPE varchar(9)';
      await run(`ALTER TABLE ${how} ${how === 'retyped' ? retype : change}`);
      // Other writers can continue.
      await run(`INSERT INTO ${how} (id) VALUES (3)`, `UPDATE ${how} SET a = 1 WHERE id = 3`);
      await expectUndone([how], [`UPDATE ${how} SET ${Object.keys(row).at(-1)!} = 7 WHERE id = 3`]);
      await branch.cancel();
      expect(await run(`SELECT * FROM ${how} WHERE id < 3 ORDER BY id`)).toEqual([1, 2].map((id) => ({ id, ...row })));
    },
  );

  it.each(['Account', 'order', "it's ? $1", 'long'.repeat(15)])('supports a table named %s', async (name) => {
    const [table, column] = [quote(name), quote('over_$100 ?')];
    await run(
      `CREATE TABLE ${table} (id int PRIMARY KEY, ${column} int)`,
      `INSERT INTO ${table} VALUES (1, 1), (2, 2)`,
    );
    await at.install(/^\w+$/.test(name) ? name : table);
    await expectUndone([table], [`UPDATE ${table} SET ${column} = 3`, `DELETE FROM ${table} WHERE id = 2`]);
  });

  // Takes several seconds on a database server.
  it.runIf(dialect === 'sqlite' || isThorough)('restores more rows than fit into one statement', async () => {
    const rows = Array.from({ length: 501 }, (_, id) => `(${id})`);
    await run('CREATE TABLE many (id int PRIMARY KEY)', `INSERT INTO many VALUES ${rows.join(', ')}`);
    await at.install('many');
    await expectUndone(['many', 'quorate_undo_many', 'quorate_lock_many'], ['DELETE FROM many']);
  });

  it('restores unusual column types and keys', async () => {
    const [texts, change] = {
      postgres: [
        [
          'CREATE DOMAIN amount AS int NOT NULL',
          'CREATE TABLE odd (id int, a int, b amount, c json, d point, PRIMARY KEY (id) INCLUDE (a) DEFERRABLE)',
          `INSERT INTO odd VALUES (1, NULL, 1, '{ "a": 1 }', '(1,2)'), (2, NULL, 2, NULL, NULL), (3, 3, 3, NULL, NULL)`,
        ],
        'UPDATE odd SET id = id + 1',
      ],
      mysql: [
        [
          "CREATE TABLE odd (id bit(9) PRIMARY KEY, a float, b json, c enum('2', '1'), d point, e bigint unsigned, f binary(3), g timestamp(3) NULL, h year, i set('a', 'b'))",
          `INSERT INTO odd VALUES (257, 1.2345678, '{"a": 1.0}', '1', POINT(1, 2), 18446744073709551615, x'ff', NOW(3), 2001, 'a,b')`,
        ],
        'UPDATE odd SET a = 1.2345679, id = 3',
      ],
      sqlite: [
        [
          'CREATE TABLE odd (id integer PRIMARY KEY, a ANY, b text) STRICT',
          'CREATE UNIQUE INDEX odd_b ON odd (lower(b))',
          "INSERT INTO odd VALUES (1, '007', 'Ann')",
        ],
        "REPLACE INTO odd VALUES (2, 7, 'ANN')",
      ],
    }[dialect] as [string[], string];
    await run(...texts);
    await at.install('odd');
    await expectUndone(['odd'], [change]);
    await expectUndone(['odd'], ['DELETE FROM odd']);
  });

  it('unlocks the rows once the advice in the `undo-refused` error is followed', async () => {
    await run('CREATE TABLE users (id int PRIMARY KEY, mail int UNIQUE)', 'INSERT INTO users VALUES (1, 1), (2, 2)');
    await at.install('users');
    const branch = await open(['UPDATE users SET mail = mail + 10', 'UPDATE users SET mail = mail + 10']);
    await run('INSERT INTO users VALUES (3, 1)');
    const error = await branch.cancel().catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'undo-refused' });
    await followAdvice(error);
    await branch.cancel();
    expect(await run('SELECT mail FROM users ORDER BY id')).toEqual([{ mail: 21 }, { mail: 2 }, { mail: 1 }]);
    await run('DELETE FROM users');
  });

  it('undoes an insert even if a trigger forbids deletes (MySQL refuses the table)', async () => {
    await run('CREATE TABLE ledger (id int PRIMARY KEY)');
    const refuse = {
      postgres: "RAISE 'only inserts'",
      mysql: "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'only inserts'",
      sqlite: "SELECT RAISE(ABORT, 'only inserts')",
    };
    await trigger('no_deletes', 'BEFORE DELETE ON ledger', refuse[dialect]);
    if (dialect === 'mysql') return expect(at.install('ledger')).rejects.toThrow(/no_deletes.*may refuse an undo/);
    await at.install('ledger');
    await expectUndone(['ledger'], ['INSERT INTO ledger VALUES (1)']);
    await expect(run('INSERT INTO ledger VALUES (1)', 'DELETE FROM ledger')).rejects.toThrow('only inserts');
  });

  it('undoes an insert even if a delete trigger would violate a constraint (MySQL refuses the table)', async () => {
    await run(
      'CREATE TABLE quotas (id int PRIMARY KEY, deletes int CHECK (deletes >= 0))',
      'INSERT INTO quotas VALUES (1, 0)',
      'CREATE TABLE drafts (id int PRIMARY KEY)',
    );
    await trigger('use_quota', 'AFTER DELETE ON drafts', 'UPDATE quotas SET deletes = deletes - 1');
    await at.install('quotas');
    if (dialect === 'mysql') return expect(at.install('drafts')).rejects.toThrow(/use_quota.*constraint of quotas/);
    await at.install('drafts');
    await expectUndone(['quotas', 'drafts'], ['INSERT INTO drafts VALUES (1)']);
  });

  it('restores a replaced parent row that is updated by triggers on its child table', async () => {
    await run(
      'CREATE TABLE cards (id int PRIMARY KEY, money int CHECK (money >= 0))',
      'CREATE TABLE loads (id int PRIMARY KEY, card int, amount int, FOREIGN KEY (card) REFERENCES cards (id))',
      'INSERT INTO cards VALUES (1, 7)',
    );
    await writingTrigger('add_load', 'AFTER INSERT ON loads', 'UPDATE cards SET money = money + NEW.amount');
    await writingTrigger('remove_load', 'AFTER DELETE ON loads', 'UPDATE cards SET money = money - OLD.amount');
    for (const table of ['cards', 'loads']) await at.install(table);
    // Some servers can replace a referenced row only with foreign key checks off.
    const replace = {
      postgres: ['WITH gone AS (DELETE FROM cards RETURNING id) INSERT INTO cards SELECT id, 7 FROM gone'],
      mysql: ['SET foreign_key_checks = 0', 'REPLACE INTO cards VALUES (1, 7)', 'SET foreign_key_checks = 1'],
      sqlite: ['REPLACE INTO cards VALUES (1, 7)'],
    };
    await expectUndone(['cards', 'loads'], ['INSERT INTO loads VALUES (1, 1, 65)', ...replace[dialect]]);
  });

  it('supports a table with 60 varchar columns', async () => {
    const columns = Array.from({ length: 60 }, (_, place) => `c${place} varchar(255)`);
    await run(
      `CREATE TABLE wide (id int PRIMARY KEY, ${columns.join(', ')})${dialect === 'mysql' ? ' CHARSET utf8mb4' : ''}`,
      "INSERT INTO wide (id, c7) VALUES (1, 'a ')",
    );
    await at.install('wide');
    await expectUndone(['wide'], ['DELETE FROM wide']);
  });

  if (dialect === 'sqlite') return;

  it('does not wait for an open transaction that has written to another row', async () => {
    await run('CREATE TABLE seats (id int PRIMARY KEY, price int)', 'INSERT INTO seats VALUES (1, 1), (2, 2), (3, 3)');
    await at.install('seats');
    const unfinished = await open(['UPDATE seats SET price = 0 WHERE id = 3']);
    await fixture.database.transaction(async (query) => {
      await query('UPDATE seats SET price = 0 WHERE id = 1');
      const [image] = await query('SELECT seq FROM quorate_undo_seats');
      await query(`SELECT seq FROM quorate_undo_seats WHERE seq = ${String(image!['seq'])} FOR UPDATE`);
      await at.install('seats');
      await expectUndone(['seats'], ['DELETE FROM seats WHERE id = 2']);
      await (await open(['UPDATE seats SET price = 0 WHERE id = 2'])).confirm();
    });
    await unfinished.cancel();
  });

  it('needs only the privileges that the guide lists', async () => {
    const place = { host: '127.0.0.1', port: fixture.server!.port };
    const as = (user: string): Database => {
      const pool =
        dialect === 'mysql'
          ? createPool({ ...place, user, database: 'test' })
          : new pg.Pool({ ...place, user, database: 'postgres' });
      onTestFinished(() => pool.end());
      return pool instanceof pg.Pool ? postgresDatabase(pool) : mysqlDatabase(pool);
    };
    await at.createTables();
    const rows = 'SELECT, INSERT, UPDATE, DELETE';
    await run('CREATE USER migrator', 'CREATE USER program', 'CREATE USER writer');
    if (dialect === 'mysql')
      await run(`GRANT ${rows}, CREATE, ALTER, DROP, TRIGGER, LOCK TABLES ON test.* TO migrator`);
    else await run('GRANT CREATE ON SCHEMA public TO migrator', `GRANT ${rows} ON quorate_undo TO migrator`);
    const migrator = as('migrator');
    await migrator.connection((query) => query('CREATE TABLE goods (id int PRIMARY KEY, price int)'));
    if (fixture.name === 'mysql') {
      await expect(new AtBranches(migrator).install('goods')).rejects.toThrow(/log_bin_trust_function_creators = 1/);
      await run('DROP TABLE quorate_undo_goods, quorate_lock_goods');
      await run('SET GLOBAL log_bin_trust_function_creators = 1, GLOBAL sql_require_primary_key = 1');
    }
    await new AtBranches(migrator).install('goods');
    for (const table of ['goods', 'quorate_fence', 'quorate_undo', 'quorate_undo_goods', 'quorate_lock_goods'])
      await run(`GRANT ${rows} ON ${table} TO program`);
    await run('GRANT INSERT ON goods TO writer');
    await as('writer').connection((query) => query('INSERT INTO goods VALUES (1, 1), (2, 2)'));
    const changes = ['UPDATE goods SET price = 5', 'DELETE FROM goods WHERE id = 1', 'INSERT INTO goods VALUES (3, 3)'];
    await expectUndone(['goods'], changes, new AtBranches(as('program')));
  });

  if (dialect === 'mysql') return;

  it('restores partitions, inherited tables, circular references and an identity-only table', async () => {
    await run(
      'CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id)',
      'CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10)',
      'CREATE TABLE high PARTITION OF parts FOR VALUES FROM (10) TO (20)',
      'CREATE TABLE cities (id int PRIMARY KEY)',
      'CREATE TABLE capitals (PRIMARY KEY (id)) INHERITS (cities)',
      'CREATE TABLE pairs (id int PRIMARY KEY, other int NOT NULL REFERENCES pairs)',
      'CREATE TABLE tickets (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY)',
      'INSERT INTO parts VALUES (1); INSERT INTO cities VALUES (1); INSERT INTO capitals VALUES (1)',
      'INSERT INTO pairs VALUES (1, 2), (2, 1); INSERT INTO tickets DEFAULT VALUES',
    );
    const tables = ['parts', 'cities', 'pairs', 'tickets'];
    for (const table of tables) await at.install(table);
    const changes = [
      'UPDATE parts SET id = 11',
      'DELETE FROM cities',
      'DELETE FROM pairs',
      'UPDATE tickets SET id = DEFAULT',
    ];
    await expectUndone([...tables, 'capitals'], changes);
  });

  it('does not mistake a row hidden by row security for a deleted row', async () => {
    await run(
      'CREATE TABLE secrets (id int PRIMARY KEY); ALTER TABLE secrets ENABLE ROW LEVEL SECURITY',
      "CREATE POLICY mine ON secrets USING (current_setting('shop.tenant', true) = 'ann')",
    );
    await expect(at.install('secrets')).rejects.toThrow(/row security/);
    const allowUndo = "CREATE POLICY undo ON secrets USING (current_setting('quorate.undoing', true) <> '')";
    await run(allowUndo);
    await at.install('secrets');
    await run('CREATE USER tenant; GRANT ALL ON ALL TABLES IN SCHEMA public TO tenant');
    const pool = new pg.Pool({ host: '127.0.0.1', port: fixture.server!.port, user: 'tenant', database: 'postgres' });
    onTestFinished(() => pool.end());
    const limited = new AtBranches(postgresDatabase(pool), { log() {} });
    const branch = await open(["SET LOCAL shop.tenant = 'ann'", 'INSERT INTO secrets VALUES (1)'], limited);
    await run('DROP POLICY undo ON secrets');
    await expect(branch.cancel()).rejects.toThrow(/row security hides it/);
    await run(allowUndo);
    await branch.cancel();
    expect(await dump('secrets')).toEqual([[]]);
  });
}
