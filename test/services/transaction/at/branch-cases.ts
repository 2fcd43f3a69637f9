import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../../src/entries/core.ts';
import {
  AtBranches,
  MemoryTransactionStore,
  openCoordinator,
  saga,
  type Branch,
  type BranchWork,
  type Query,
  type Step,
} from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';
import { withClock } from '../intercept.ts';
import { Latch } from '../latch.ts';
import { TestCoordinator } from '../test-coordinator.ts';

export function branchCases(fixture: DatabaseFixture): void {
  const coordinator = new TestCoordinator();
  let at: AtBranches;
  let tables: string[] = [];

  const run = (text: string) => fixture.database.connection((query) => query(text));
  const rowsOf = async (table: string): Promise<unknown[][]> =>
    (await run(`SELECT * FROM ${table} ORDER BY 1`)).map((row) => Object.values(row));
  /** Creates branches that time out on a locked row twenty times sooner. */
  const withShortTimeout = () =>
    new AtBranches(
      withClock(fixture.database, { ...systemClock, after: (ms, call) => systemClock.after(ms / 20, call) }),
    );
  const start = async () => coordinator.context(await coordinator.begin(), 'branch');
  const create = async (name: string, columns: string): Promise<void> => {
    await run(`CREATE TABLE ${name} (${columns})`);
    tables.push(name);
    await at.install(name);
  };
  const statements =
    (...texts: string[]): BranchWork<void> =>
    async (query) => {
      for (const text of texts) await query(text);
    };
  /** Runs the statements in a branch, then cancels the branch. */
  const runAndCancel = async (...texts: string[]): Promise<void> => {
    const [branch, context] = [at.branch(statements(...texts)), await start()];
    await branch.run(context);
    await branch.cancel(context);
  };

  beforeAll(async () => {
    at = new AtBranches(fixture.database);
    await at.createTables();
  });
  afterEach(async () => {
    for (const table of tables.reverse()) {
      await run('DELETE FROM quorate_undo');
      await at.uninstall(table);
      await run(`DROP TABLE ${table}`);
    }
    tables = [];
  });

  describe('on an accounts table', () => {
    let credit: Required<Branch<unknown>>;
    const add = (query: Query) => query('UPDATE accounts SET balance = balance + 10 WHERE id = 1');

    beforeEach(async () => {
      await create('accounts', 'id int PRIMARY KEY, balance int, owner varchar(20)');
      await run("INSERT INTO accounts VALUES (1, 100, 'Ann'), (2, 100, 'Bob')");
      credit = at.branch(add);
    });

    it('applies changes immediately, and leaves no undo or lock rows after confirm', async () => {
      const context = await start();
      const branch = at.branch(async (query) => {
        await add(query);
        return 'receipt';
      });
      expect(await branch.run(context)).toBe('receipt');
      expect(await branch.run(context)).toBe('receipt');
      expect((await rowsOf('accounts'))[0]).toEqual([1, 110, 'Ann']);
      await branch.confirm(context);
      await branch.confirm(context);
      for (const table of ['quorate_undo', 'quorate_undo_accounts', 'quorate_lock_accounts']) {
        expect(await rowsOf(table)).toEqual([]);
      }
      await add((text) => run(text));
      expect((await rowsOf('accounts'))[0]).toEqual([1, 120, 'Ann']);
    });

    it('refuses a step whose id an earlier, deleted saga has used', async () => {
      const store = new MemoryTransactionStore();
      const bonus = saga('bonus', async (step: Step) => void (await step('credit', credit)));
      await using sagas = openCoordinator({ store, log() {} });
      sagas.work([bonus]);
      await sagas.run(bonus, 'bonus-of-ann');
      await store.clean(0);
      await expect(sagas.run(bonus, 'bonus-of-ann')).rejects.toThrow('of an earlier transaction bonus-of-ann');
      expect((await rowsOf('accounts'))[0]).toEqual([1, 110, 'Ann']);
    });

    it('undoes several changes of a row, new rows, deleted rows and changed keys, in reverse order', async () => {
      const before = await rowsOf('accounts');
      await runAndCancel(
        'UPDATE accounts SET balance = 1 WHERE id = 1',
        'UPDATE accounts SET balance = 2, owner = NULL WHERE id = 1',
        "INSERT INTO accounts VALUES (3, 7, 'Eve')",
        'UPDATE accounts SET balance = 8 WHERE id = 3',
        'DELETE FROM accounts WHERE id = 2',
        "INSERT INTO accounts VALUES (2, 0, 'Bob II')",
        'UPDATE accounts SET id = 4 WHERE id = 1',
        'UPDATE accounts SET id = 1 WHERE id = 2',
        'DELETE FROM accounts WHERE id = 3',
      );
      expect(await rowsOf('accounts')).toEqual(before);
      for (const table of ['quorate_undo', 'quorate_undo_accounts', 'quorate_lock_accounts']) {
        expect(await rowsOf(table)).toEqual([]);
      }
    });

    it('confirms or cancels each branch of a transaction independently, and undoes it only once', async () => {
      const transaction = await coordinator.begin();
      const of = (id: number) => coordinator.context(transaction, `${id}`);
      const insert = at.branch((query, { branch }) => query(`INSERT INTO accounts VALUES (${branch}, 0, '')`));
      for (const id of [3, 4, 5]) await insert.run(of(id));
      await insert.confirm(of(4));
      await insert.cancel(of(3));
      expect(await run('SELECT branch FROM quorate_lock_accounts')).toEqual([{ branch: '5' }]);
      await insert.cancel(of(5));
      await run("INSERT INTO accounts VALUES (5, 0, '')");
      await insert.cancel(of(5));
      expect((await rowsOf('accounts')).map(([id]) => id)).toEqual([1, 2, 4, 5]);
    });

    it('undoes upserts', async () => {
      const before = await rowsOf('accounts');
      const upsert = fixture.dialect === 'mysql' ? 'ON DUPLICATE KEY UPDATE' : 'ON CONFLICT (id) DO UPDATE SET';
      const replace = fixture.dialect === 'postgres' ? 'SELECT 1' : "REPLACE INTO accounts VALUES (2, 6, 'Eve')";
      await runAndCancel(`INSERT INTO accounts VALUES (1, 5, 'Eve') ${upsert} balance = 5`, replace);
      expect(await rowsOf('accounts')).toEqual(before);
    });

    it('rejects `run` after cancel, and ignores `confirm` after cancel', async () => {
      const [early, late] = [await start(), await start()];
      await credit.cancel(early);
      await expect(credit.run(early)).rejects.toMatchObject({ code: 'branch-ended' });
      await credit.run(late);
      await credit.cancel(late);
      await credit.cancel(late);
      await credit.confirm(late);
      expect((await rowsOf('accounts'))[0]).toEqual([1, 100, 'Ann']);
    });

    /** Changes rows as if there were no triggers. */
    const changeBypassingTriggers = (text: string): Promise<void> =>
      fixture.database.transaction(async (query) => {
        const undoing = "'quorate undoes '";
        if (fixture.dialect === 'postgres') await query(`SELECT set_config('quorate.transaction', ${undoing}, true)`);
        if (fixture.dialect === 'mysql') await query(`SET @quorate_transaction = ${undoing}`);
        if (fixture.dialect === 'sqlite') await query(`INSERT INTO quorate_branch VALUES (${undoing}, 'x')`);
        await query(text);
        if (fixture.dialect === 'mysql') await query('SET @quorate_transaction = NULL');
        if (fixture.dialect === 'sqlite') await query('DELETE FROM quorate_branch');
      });

    it.each([
      ['undoes', 110, 100],
      ['refuses to touch', 55, 55],
      ['leaves unchanged', 100, 100],
    ])(
      '%s a row that the branch changed from 100 to 110 and is now %i (Seata: dataValidationUpdate)',
      async (_, now, then) => {
        const context = await start();
        await credit.run(context);
        await changeBypassingTriggers(`UPDATE accounts SET balance = ${now} WHERE id = 1`);
        const cancelling = Promise.resolve(credit.cancel(context));
        if (now === 55) await expect(cancelling).rejects.toMatchObject({ code: 'row-changed' });
        else await cancelling;
        expect((await rowsOf('accounts'))[0]).toEqual([1, then, 'Ann']);
      },
    );

    it('cancel changes nothing and keeps its locks if another writer bypassed the triggers', async () => {
      const context = await start();
      await credit.run(context);
      await changeBypassingTriggers('UPDATE accounts SET balance = 55 WHERE id = 1');
      await expect(credit.cancel(context)).rejects.toMatchObject({
        code: 'row-changed',
        message: expect.stringMatching(/changed a row of accounts.*row \d+ of quorate_undo_accounts/) as string,
      });
      expect((await rowsOf('accounts'))[0]).toEqual([1, 55, 'Ann']);
      await expect(run('DELETE FROM accounts WHERE id = 1')).rejects.toThrow(/has not ended/);
      await run('DELETE FROM quorate_undo_accounts'); // as the error message advises
      await credit.cancel(context);
      expect((await rowsOf('accounts'))[0]).toEqual([1, 55, 'Ann']);
      await run('DELETE FROM accounts WHERE id = 1');
    });

    it('other writers and locking readers wait until the branch has ended', async () => {
      const context = await start();
      await credit.run(context);
      expect((await rowsOf('accounts'))[0]).toEqual([1, 110, 'Ann']); // plain readers do not wait
      const others = fixture.open();
      const writing = others.transaction(add);
      const reading = others.transaction(async (query) => {
        await query('UPDATE accounts SET id = id WHERE id = 1');
        return query('SELECT balance FROM accounts WHERE id = 1');
      });
      await credit.cancel(context);
      await writing;
      expect([[{ balance: 100 }], [{ balance: 110 }]]).toContainEqual(await reading);
      expect((await rowsOf('accounts'))[0]).toEqual([1, 110, 'Ann']);
    });

    it('two transactions that update the same rows in opposite order both finish', async () => {
      const change = (id: number) =>
        withShortTimeout().branch((query) => query(`UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`));
      const [one, two] = [change(1), change(2)];
      const decisions = await Promise.all([coordinator.run({ one, two }), coordinator.run({ two, one })]);
      const committed = decisions.filter((decision) => decision === 'commit').length;
      expect((await rowsOf('accounts')).map(([, balance]) => balance)).toEqual([100 + committed, 100 + committed]);
    });

    it("two transactions that wait for each other's rows both finish (Seata: deadlockTest)", async () => {
      const change = (id: number) =>
        withShortTimeout().branch((query) => query(`UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`));
      const both = new Latch();
      let begun = 0;
      const changeTwo = saga('change two', async (step: Step, [first, second]: [number, number]) => {
        await step('first', change(first));
        if (++begun === 2) both.come();
        await both.comes;
        await step('second', change(second));
      });
      await using running = openCoordinator({ store: coordinator.store });
      running.work([changeTwo]);
      const ends = await Promise.allSettled([
        running.run(changeTwo, 'deadlock 1', [1, 2]),
        running.run(changeTwo, 'deadlock 2', [2, 1]),
      ]);
      const errors = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason as unknown] : []));
      for (const error of errors)
        expect(error).toMatchObject({ code: 'transaction-aborted', cause: { code: 'lock-timeout' } });
      const committed = 2 - errors.length;
      expect((await rowsOf('accounts')).map(([, balance]) => balance)).toEqual([100 + committed, 100 + committed]);
    });

    // SQLite has no deadlocks.
    if (fixture.dialect !== 'sqlite') {
      it('does not record later writes on a connection whose branch lost a deadlock', async () => {
        const database = fixture.open();
        const taken = [new Latch(), new Latch()];
        const contexts = [await start(), await start()];
        const branches = [0, 1].map((own) =>
          new AtBranches(database).branch(async (query) => {
            const take = (at: number) => query(`SELECT id FROM accounts WHERE id = ${at + 1} FOR UPDATE`);
            await take(own);
            taken[own]!.come();
            await taken[1 - own]!.comes;
            await take(1 - own).catch(() => Promise.reject(new Error('given up')));
          }),
        );
        await Promise.allSettled(branches.map(async (branch, own) => branch.run(contexts[own]!)));
        const pay = (id: number) =>
          database.transaction((query) => query(`UPDATE accounts SET balance = 7 WHERE id = ${id}`));
        await Promise.all([pay(1), pay(2)]);
        expect(await rowsOf('quorate_undo')).toEqual([]);
      });
    }

    it('rolls back when the work throws, and stops recording on that connection', async () => {
      const context = await start();
      const failure = new Error('no such account');
      const failing = at.branch(async (query) => {
        await add(query);
        throw failure;
      });
      await expect(failing.run(context)).rejects.toBe(failure);
      await fixture.database.transaction(add);
      expect([await rowsOf('quorate_undo'), (await rowsOf('accounts'))[0]]).toEqual([[], [1, 110, 'Ann']]);
    });

    it('refuses to uninstall the triggers while a branch is open', async () => {
      const context = await start();
      await credit.run(context);
      await expect(at.uninstall('accounts')).rejects.toMatchObject({ code: 'table-in-use' });
      await at.install('accounts');
      await credit.cancel(context);
      expect((await rowsOf('accounts'))[0]).toEqual([1, 100, 'Ann']);
    });
  });

  it('undoes several updates of a row that has an auto-updated column', async () => {
    const onUpdate = fixture.dialect === 'mysql' ? ' DEFAULT 0 ON UPDATE CURRENT_TIMESTAMP(6)' : '';
    const type = fixture.dialect === 'mysql' ? 'timestamp(6) NULL' : 'varchar(40)';
    await run(
      `CREATE TABLE notes (id int PRIMARY KEY, note varchar(9), changed ${type}${onUpdate.replace(' DEFAULT 0', '')})`,
    );
    if (fixture.dialect === 'postgres') {
      await run(`CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS
        'BEGIN NEW.changed := clock_timestamp()::text; RETURN NEW; END'`);
      await run('CREATE TRIGGER stamp BEFORE UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION stamp()');
    }
    tables.push('notes');
    await at.install('notes');
    await run("INSERT INTO notes (id, note) VALUES (1, 'a')");
    await runAndCancel("UPDATE notes SET note = 'b'", "UPDATE notes SET note = 'c'");
    expect(await run('SELECT note FROM notes')).toEqual([{ note: 'a' }]);
  });

  it('restores big integers, microsecond times and strings exactly, using a binary key', async () => {
    const [binary, time, double] = {
      postgres: ['bytea', 'timestamptz', 'float8'],
      mysql: ['varbinary(4)', 'datetime(6)', 'double'],
      sqlite: ['blob', 'text', 'real'],
    }[fixture.dialect] as [string, string, string];
    await create('things', `id ${binary} PRIMARY KEY, big bigint, at ${time}, ratio ${double}, name varchar(9)`);
    const bytes = fixture.dialect === 'postgres' ? "'\\xff00'" : "x'ff00'";
    await run(`INSERT INTO things VALUES (${bytes}, 9007199254740993, '2026-03-29 02:30:00.123456', 0.1, 'Ab ')`);
    const exactly = () =>
      run("SELECT big - 9007199254740992 AS rest FROM things WHERE at = '2026-03-29 02:30:00.123456'");
    await runAndCancel("UPDATE things SET big = 1, at = '2001-01-01', ratio = 0.3, name = 'AB'", 'DELETE FROM things');
    expect((await exactly()).map(({ rest }) => Number(rest))).toEqual([1]);
    const context = await start();
    // MySQL compares this as equal to the old name.
    const rename = at.branch((query) => query("UPDATE things SET name = 'ab'"));
    await rename.run(context);
    await rename.cancel(context);
    expect(await run('SELECT name FROM things')).toEqual([{ name: 'Ab ' }]);
  });

  it('undoes a cascading delete, or on MySQL rejects the table at install', async () => {
    await create('parents', 'id int PRIMARY KEY');
    await run(
      'CREATE TABLE children (id int PRIMARY KEY, parent int, FOREIGN KEY (parent) REFERENCES parents (id) ON DELETE CASCADE)',
    );
    tables.push('children');
    if (fixture.dialect === 'mysql') {
      await expect(at.install('children')).rejects.toThrow(/ON DELETE RESTRICT/);
      await expect(at.install('parents')).rejects.toThrow(/ON DELETE RESTRICT/);
      return;
    }
    await at.install('parents'); // also installs on the child table
    await run('INSERT INTO parents VALUES (1)');
    await run('INSERT INTO children VALUES (7, 1), (8, 1)');
    if (fixture.dialect === 'sqlite') await run('PRAGMA foreign_keys = ON');
    await runAndCancel('DELETE FROM parents');
    expect([await rowsOf('parents'), await rowsOf('children')]).toEqual([
      [[1]],
      [
        [7, 1],
        [8, 1],
      ],
    ]);
  });

  it('restores rows that have generated columns and auto-generated keys', async () => {
    const counted = { postgres: 'int GENERATED ALWAYS AS IDENTITY', mysql: 'int AUTO_INCREMENT', sqlite: 'integer' };
    await create(
      'goods',
      `id ${counted[fixture.dialect]} PRIMARY KEY, price int, twice int GENERATED ALWAYS AS (price * 2) STORED`,
    );
    await run('INSERT INTO goods (price) VALUES (5), (6)');
    await runAndCancel(
      'UPDATE goods SET price = 7 WHERE id = 1',
      'DELETE FROM goods',
      'INSERT INTO goods (price) VALUES (1)',
    );
    expect(await rowsOf('goods')).toEqual([
      [1, 5, 10],
      [2, 6, 12],
    ]);
  });

  it('install rejects a table that has no primary key or does not exist', async () => {
    await run('CREATE TABLE heap (note varchar(9))');
    await expect(at.install('heap')).rejects.toThrow(/primary key.*ALTER TABLE/);
    await run('DROP TABLE heap');
    await expect(at.install('nowhere')).rejects.toThrow(/table is "nowhere"/);
    await expect(at.install('a; b')).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('does not touch rows that share part of a composite key with a restored row', async () => {
    await create('seats', 'line int, seat int, price int, PRIMARY KEY (line, seat)');
    await run('INSERT INTO seats VALUES (1, 1, 5)');
    await runAndCancel('INSERT INTO seats VALUES (1, 2, 6)');
    expect(await rowsOf('seats')).toEqual([[1, 1, 5]]);
  });

  it('keeps its rows locked when a branch of the same name ends in another transaction', async () => {
    await create('seats', 'id int PRIMARY KEY');
    await at.branch(statements('INSERT INTO seats VALUES (1)')).run(await start());
    await runAndCancel('INSERT INTO seats VALUES (2)');
    await expect(run('DELETE FROM seats WHERE id = 1')).rejects.toThrow(/has not ended/);
  });

  it('undoes a change of case in a column that ignores case', async () => {
    await create(
      'names',
      `id int PRIMARY KEY, name varchar(9) ${fixture.dialect === 'sqlite' ? 'COLLATE NOCASE' : ''}`,
    );
    await run("INSERT INTO names VALUES (1, 'Ann')");
    await runAndCancel("UPDATE names SET name = 'ANN'");
    expect(await rowsOf('names')).toEqual([[1, 'Ann']]);
  });
}
