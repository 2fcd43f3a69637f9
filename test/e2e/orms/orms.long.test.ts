import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { openApp } from 'quorate/app';
import { sqlJobs } from 'quorate/jobs/sql';
import { affectedRows, connectionOf, mysqlDatabase, postgresDatabase, type DriverQuery, type Query } from 'quorate/sql';
import { Aggregate } from 'quorate/stream';
import { sqlStreams } from 'quorate/stream/sql';
import {
  BranchFence,
  inDatabase,
  Inbox,
  MemoryTransactionStore,
  Notifications,
  openCoordinator,
  Outbox,
  saga,
} from 'quorate/transaction';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { onEachDatabase, availableServers } from '../../services/transaction/databases.ts';
import { Latch } from '../../services/transaction/latch.ts';
import { installOrms } from './install.ts';
import type { Orm } from './orms.ts';

installOrms();
const { orms } = await import('./orms.ts');

const ignore = (): void => {};
const refuse = () => Promise.reject(new Error('refused'));
const SPECIAL_CHARS = `it's "odd" \\ $1 ?`;

function catchWarnings() {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(ignore);
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

it.each(readdirSync('test/e2e/orms/recipes'))('the guide shows the recipe %s', (file) => {
  const recipe = readFileSync(`test/e2e/orms/recipes/${file}`, 'utf8');
  expect(readFileSync('docs/guide/orms.md', 'utf8')).toContain(`\`\`\`ts\n${recipe}\`\`\``);
});

it('the recipes type-check', { timeout: 300_000 }, () => {
  const command = ['node_modules/typescript/bin/tsc', '-p', 'test/e2e/orms'];
  expect(execFileSync(process.execPath, command, { encoding: 'utf8' })).toBe('');
});

onEachDatabase(
  'ORMs and drivers',
  (fixture) => {
    const run = (text: string) => fixture.database.connection((query) => query(text));
    const money = async () => (await run('SELECT money FROM accounts ORDER BY id')).map((row) => row['money']);
    const keys = async () => (await run('SELECT message_key FROM quorate_outbox')).map((row) => row['message_key']);
    let outbox: Outbox, inbox: Inbox, fence: BranchFence;
    beforeAll(async () => {
      outbox = new Outbox(fixture.database, { notify: fixture.dialect === 'postgres' });
      [inbox, fence] = [new Inbox(fixture.database), new BranchFence(fixture.database)];
      for (const table of [outbox, inbox, fence]) await table.createTable();
      await run('CREATE TABLE accounts (id integer PRIMARY KEY, money integer NOT NULL CHECK (money >= 0))');
    });
    beforeEach(async () => {
      for (const table of ['accounts', 'quorate_outbox', 'quorate_inbox', 'quorate_fence'])
        await run(`DELETE FROM ${table}`);
      await run('INSERT INTO accounts VALUES (1, 100), (2, 100)');
    });

    describe.each(Object.entries(orms[fixture.dialect]!))('%s', (name, open) => {
      let orm: Orm;
      beforeAll(() => void (orm = open(fixture.address)));
      afterAll(() => orm.close());

      it('commits or rolls back ORM writes together with the inbox transaction', async () => {
        const message = { consumer: 'bank', id: 'm1' };
        await expect(inbox.run(message, (query) => orm.payIn(query)(1, 7).then(refuse))).rejects.toThrow('refused');
        const work = async (query: Query) => [await orm.payIn(query)(1, 5), await orm.payIn(query)(3, 5)];
        expect([(await inbox.run(message, work)).result, await money()]).toEqual([
          [1, 0],
          [105, 100],
        ]);
      });

      it('uses savepoints for nested ORM transactions', async () => {
        await fixture.database.transaction(async (query) => {
          await orm.nested(query, (pay) => pay(1, 5));
          await orm.nested(query, (pay) => pay(2, 5).then(() => pay(2, -500))).catch(ignore);
        });
        await fixture.database.transaction((query) => orm.nested(query, (pay) => pay(2, 5)).then(refuse)).catch(ignore);
        expect(await money()).toEqual([105, 100]);
      });

      it('aborts a saga when a step violates a database constraint', async () => {
        const debit = inDatabase(fence, { run: (query) => orm.payIn(query)(1, -500) });
        const kind = saga('debit', (step) => step('debit', debit));
        await using coordinator = openCoordinator({ store: new MemoryTransactionStore() });
        coordinator.work([kind]);
        await expect(coordinator.run(kind, 't1')).rejects.toMatchObject({ code: 'transaction-aborted' });
      });

      it('applies each update exactly once despite a deadlock', async () => {
        const paid = [new Latch(), new Latch()];
        const cross = (id: number) =>
          fixture.database.transaction((query) =>
            orm.nested(query, async (pay) => {
              await pay(id, 1);
              paid[id - 1]!.come();
              await paid[2 - id]!.comes;
              await Promise.all([pay(3 - id, 1), pay(id, 10)]);
            }),
          );
        await Promise.all([cross(1), cross(2)]);
        expect(await money()).toEqual([112, 112]);
      });

      it('rejects queries after the transaction has ended', async () => {
        const pay = await fixture.database.transaction((query) => orm.payIn(query));
        await expect(pay(1, 5)).rejects.toThrow();
        expect(await money()).toEqual([100, 100]);
      });

      it("finds the outbox's table inside the ORM's transaction, without `createTable`", async () => {
        await orm.transaction(
          async (query) => void (await new Outbox(fixture.database).add(query, { key: 'k', body: 1 })),
        );
        expect(await keys()).toEqual(['k']);
      });

      it("runs outbox, inbox and fence calls inside the ORM's transaction", async () => {
        const verdicts: unknown[] = [];
        const handle = (end: () => unknown) =>
          orm.transaction(async (query, pay) => {
            verdicts.push(await fence.enter(query, { transaction: SPECIAL_CHARS, branch: 'a', operation: 'run' }));
            if (!(await inbox.enter(query, { consumer: 'bank', id: SPECIAL_CHARS }))) return;
            await pay(1, 5);
            await outbox.add(query, { key: SPECIAL_CHARS, body: SPECIAL_CHARS });
            await end();
          });
        await expect(handle(refuse)).rejects.toThrow('refused');
        for (let i = 0; i < 2; i++) await handle(ignore);
        expect([verdicts, await money(), await keys()]).toEqual([
          ['first', 'first', 'repeated'],
          [105, 100],
          [SPECIAL_CHARS],
        ]);
      });

      it("enqueues a job inside the ORM's transaction, and a rollback discards both job and update", async () => {
        await using app = await openApp(fixture.database);
        const mails = app.jobs.queue(name);
        const order = (end: () => unknown) =>
          orm.transaction((query, pay) =>
            pay(1, 5)
              .then(() => mails.add(SPECIAL_CHARS, { query }))
              .then(end),
          );
        await expect(order(refuse)).rejects.toThrow('refused');
        await order(ignore);
        expect([await money(), (await mails.counts()).waiting]).toEqual([[105, 100], 1]);
      });

      /** Runs `work` in three transactions of the ORM, and rolls the second one back. */
      async function inThreeRounds(work: (query: DriverQuery, round: number) => Promise<unknown>): Promise<void> {
        await orm.transaction((query) => work(query, 1));
        await expect(orm.transaction((query) => work(query, 2).then(refuse))).rejects.toThrow(/^refused$/);
        await orm.transaction((query) => work(query, 3));
      }
      const dataOf = (round: number) => ({ round, snake_case: `${SPECIAL_CHARS} é😀` });
      const KEY = `${SPECIAL_CHARS} é`;
      // These engines are first used inside the transaction, so they also look for their tables through the ORM.
      const openJobs = () => sqlJobs({ database: fixture.database, prefix: `jobs_${name.toLowerCase()}` });
      const openStreams = () => sqlStreams({ database: fixture.database, prefix: `streams_${name.toLowerCase()}` });

      it('commits and rolls back `addMany` with ids, keys and children', async () => {
        await using jobs = openJobs();
        const queue = jobs.queue('many');
        const areNew: boolean[] = [];
        await inThreeRounds(async (query, round) => {
          const parent = { input: 0, id: KEY, children: [queue.child(0)] };
          const added = await queue.addMany([parent, { input: dataOf(round), key: KEY, delayMs: 9 }], { query });
          areNew.push(added[0]!.isNew);
        });
        expect(areNew).toEqual([true, false, false]);
        expect((await queue.list('waiting')).jobs.map(({ input }) => input)).toEqual([0, 0, dataOf(1), dataOf(3)]);
      });

      it('treats a job as a duplicate if its id was added after the transaction began', async () => {
        await using jobs = openJobs();
        const queue = jobs.queue('raced');
        await orm.transaction(async (query) => {
          await queue.add(1, { query });
          await queue.add(2, { id: 'a' });
          expect(await queue.add(3, { id: 'a', query })).toEqual({ id: 'a', isNew: false });
        });
        expect((await queue.counts()).waiting).toBe(2);
      });

      it.each([
        ['replace', 3],
        ['keep', 1],
      ] as const)('commits and rolls back `add` with `ifWaiting: %s`', async (ifWaiting, survivor) => {
        await using jobs = openJobs();
        const queue = jobs.queue(ifWaiting);
        const add = (query: DriverQuery, round: number) => queue.add(dataOf(round), { key: KEY, ifWaiting, query });
        await inThreeRounds(add);
        await expect(orm.transaction((query) => add(query, 4).then(refuse))).rejects.toThrow('refused');
        expect((await queue.counts()).waiting).toBe(1);
        expect((await queue.list('waiting')).jobs).toMatchObject([{ input: dataOf(survivor) }]);
      });

      it.each([false, true])('commits and rolls back `append` (versioned: %s)', async (versioned) => {
        await using streams = openStreams();
        const stream = streams.stream(`appended-${versioned}`, { versioned });
        await inThreeRounds((query, round) =>
          stream.append(
            [
              { key: KEY, id: KEY, data: 0 },
              { key: KEY, data: dataOf(round), headers: { a: KEY } },
            ],
            { query },
          ),
        );
        const found: unknown[] = [];
        for await (const { data } of stream.read()) if (found.push(data) === 3) break;
        expect(found).toEqual([0, dataOf(1), dataOf(3)]);
      });

      it('commits and rolls back `execute`, whose events `load` and `readKey` see in the transaction', async () => {
        await using streams = openStreams();
        const stream = streams.stream<{ round: number }>('events', { versioned: true, maxBytes: 2 ** 30 });
        const open = () =>
          new Aggregate(stream, {
            initial: () => '',
            decide: (round: number) => dataOf(round),
            evolve: (state, { round }) => `${state}${round}`,
          });
        const seen: unknown[] = [];
        await inThreeRounds(async (query, round) => {
          await open().execute(KEY, round, { id: `c${round}`, query });
          expect((await open().execute(KEY, round, { id: `c${round}`, query })).isRepeat).toBe(true);
          const stale = stream.append({ key: KEY, data: { round } }, { expected: 0, query });
          await expect(stale).rejects.toMatchObject({ code: 'conflict' });
          seen.push((await open().load(KEY, { query })).state);
          for await (const { data } of stream.readKey(KEY, { afterVersion: 1, query })) seen.push(data);
        });
        expect([seen, (await open().load(KEY)).state]).toEqual([['1', '12', dataOf(2), '13', dataOf(3)], '13']);
        await orm.transaction(async (query) => expect((await open().load(KEY, { query })).state).toBe('13'));
      });

      it('blocks an operation whose compensation has entered the fence', async () => {
        const branch = { transaction: KEY, branch: 'a' };
        await orm.transaction(async (query) => {
          expect(await fence.enter(query, { ...branch, operation: 'undo', undoes: 'run' })).toBe('empty');
          expect(await fence.enter(query, { ...branch, operation: 'run' })).toBe('late');
        });
      });

      it('commits and rolls back `Notifications.add`', async () => {
        const table = `notices_${name.toLowerCase()}`;
        const notifications = new Notifications(fixture.database, { table });
        await notifications.createTable();
        await inThreeRounds(async (query, round) => {
          for (const id of ['repeated', `n${round}`])
            await notifications.add(query, { id, to: 'shop', about: KEY, body: dataOf(round) });
        });
        expect(await run(`SELECT message_key FROM ${table}`)).toHaveLength(3);
      });
    });

    if (fixture.dialect === 'postgres') {
      it("`connectionOf` exposes the transaction's postgres connection", async () => {
        const sql = (await import('postgres')).default(fixture.address);
        onTestFinished(() => sql.end());
        const database = postgresDatabase(sql);
        const { late } = await database.transaction(async (query) => {
          const own = connectionOf<typeof sql>(query);
          expect((await own`UPDATE ${own('accounts')} SET money = ${5} ${own`WHERE id = ${1}`}`).count).toBe(1);
          expect(affectedRows(await query('UPDATE accounts SET money = money + 1'))).toBe(2);
          return { late: own`DELETE FROM accounts` };
        });
        await expect(async () => await late).rejects.toMatchObject({ code: 'transaction-over' });
        expect(await money()).toEqual([6, 101]);
      });
      return;
    }

    it('`connectionOf` exposes a mariadb connection that cannot commit the outer transaction', async () => {
      const { createPool } = await import('mariadb');
      const pool = createPool({ host: '127.0.0.1', port: fixture.server!.port, user: 'root', database: 'test' });
      onTestFinished(() => pool.end());
      const ended = mysqlDatabase(pool).transaction(async (query) => {
        const own = connectionOf<import('mariadb').PoolConnection>(query);
        await own.beginTransaction();
        expect(await own.execute('DELETE FROM accounts WHERE id = ?', [1])).toMatchObject({ affectedRows: 1 });
        await own.commit();
        expect(affectedRows(await query('DELETE FROM accounts'))).toBe(1);
        await query('SELECT nonsense').catch(refuse);
      });
      await expect(ended).rejects.toThrow('refused');
      expect(await money()).toEqual([100, 100]);
    });

    async function addWithoutBackslashEscapes(driver: string): Promise<void> {
      const { createPool } = (await import(`${driver}/promise`)) as typeof import('mysql2/promise');
      const pool = createPool(fixture.address);
      onTestFinished(() => pool.end());
      pool.pool.on('connection', (connection) => connection.query("SET sql_mode = 'NO_BACKSLASH_ESCAPES'"));
      await mysqlDatabase(pool).transaction((query) => outbox.add(query, { key: SPECIAL_CHARS, body: 1 }));
    }

    it('mysql2 stores strings unchanged under NO_BACKSLASH_ESCAPES', async () => {
      await addWithoutBackslashEscapes('mysql2');
      expect(await keys()).toEqual([SPECIAL_CHARS]);
    });

    it('mysql2 3.14 is refused under NO_BACKSLASH_ESCAPES', async () => {
      await expect(addWithoutBackslashEscapes('mysql2-3.14')).rejects.toMatchObject({ code: 'missing-package' });
    });
  },
  availableServers,
);
