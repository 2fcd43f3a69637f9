import { beforeAll, expect, it } from 'vitest';
import { Database, TransactionTable, type TransactionHistory } from '../../../../src/entries/transaction.ts';
import { onDatabases, onEachServer } from '../databases.ts';
import { intercept } from '../intercept.ts';
import { create, HOUR_MS, newIds } from './shared-write-cases.ts';

onEachServer('TransactionTable writes on a database server', (here) => {
  beforeAll(() => new TransactionTable(here.database).createTables());

  it("no claim can slip in between a batch's token check and its commit", async () => {
    const other = new TransactionTable(here.database);
    const ids = newIds(4);
    for (const id of ids) await other.create({ id, name: 'due', input: '', dueInMs: 0 });
    let claimed: readonly TransactionHistory[] = [];
    const store = new TransactionTable(
      intercept(here.database, async (text, run) => {
        const rows = await run();
        if (text.startsWith('SELECT id, token'))
          claimed = await other.claim({ owner: 'b', names: ['due'], leaseMs: HOUR_MS, limit: 9 });
        return rows;
      }),
    );
    const allowed = await Promise.all(ids.map((id) => store.update(id, 1, { state: 'committing' })));
    expect([allowed, claimed.filter(({ state }) => state === 'open')]).toEqual([[true, true, true, true], []]);
  });

  it('`suspend` sees an event that commits after it began, even at REPEATABLE READ', async () => {
    const [id] = newIds(1) as [string];
    const sender = new TransactionTable(here.database);
    await create(sender, id);
    await here.database.connection(async (query, discard) => {
      discard();
      if (here.dialect === 'postgres') await query("SET default_transaction_isolation = 'repeatable read'");
      const run = async (text: string, values: unknown[]) => {
        if (text.includes('owner = NULL')) {
          await query('SELECT COUNT(*) FROM quorate_transactions_steps'); // takes the snapshot
          await sender.update(id, 1, { state: 'open', steps: [{ name: 'paid', value: '1' }] });
        }
        return query(text, values);
      };
      const database = new Database({ dialect: here.dialect, connect: () => ({ query: run, release() {} }) });
      await new TransactionTable(database).suspend(id, 1, { dueInMs: HOUR_MS }, ['paid']);
    });
    expect((await sender.get(id))!.dueInMs).toBeLessThanOrEqual(0);
  });

  it('a write is retried after a deadlock', async () => {
    let attempts = 0;
    const deadlock = Object.assign(new Error('deadlock'), { code: '40P01', errno: 1213 });
    const database = intercept(here.database, (text, run) =>
      text.startsWith('INSERT') && attempts++ === 0 ? Promise.reject(deadlock) : run(),
    );
    expect([await create(new TransactionTable(database), newIds(1)[0]!), attempts]).toEqual([null, 2]);
  });
});

onDatabases(['mariadb', 'mysql'], 'a single write to a table of transactions', (here) => {
  beforeAll(() => new TransactionTable(here.database).createTables());

  it.each([
    ['reports open transactions', (rows: readonly unknown[]) => rows],
    ['does not report open transactions', (rows: readonly unknown[]) => [...rows]],
  ])('commits even if autocommit is off, with a driver that %s', async (_, passOn) => {
    const [id] = newIds(1) as [string];
    await here.database.connection(async (query, discard) => {
      discard();
      await query('SET autocommit = 0');
      const connection = {
        query: (text: string, values: unknown[]) => query(text, values).then(passOn),
        release() {},
      };
      await create(new TransactionTable(new Database({ dialect: 'mysql', connect: () => connection })), id);
      expect(await new TransactionTable(here.database).get(id)).toMatchObject({ id });
    });
  });
});

onDatabases(['postgres'], 'a renewal of several leases', (here) => {
  it('renews the lease of a locked row that the first renewal statement skipped', async () => {
    const [store, ids] = [new TransactionTable(here.database), newIds(3)];
    await store.createTables();
    for (const id of ids) await store.create({ id, name: 'locked', input: '', owner: 'a', dueInMs: 0 });
    const contended = intercept(here.database, (text, run) => {
      if (!text.includes('SKIP LOCKED')) return run();
      return here.database.transaction(async (query) => {
        await query('SELECT 1 FROM quorate_transactions WHERE id = $1 FOR UPDATE', [ids[1]]);
        return run();
      });
    });
    await new TransactionTable(contended).renew('a', ids, HOUR_MS);
    expect(await store.claim({ owner: 'b', names: ['locked'], leaseMs: HOUR_MS, limit: 9 })).toEqual([]);
  });
});
