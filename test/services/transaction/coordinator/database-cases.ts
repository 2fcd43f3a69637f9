import { wrapStore } from './scene.ts';
import { beforeAll, expect, it } from 'vitest';
import { TimeoutError } from '../../../../src/entries/core.ts';
import {
  BranchFence,
  FinalError,
  inDatabase,
  openCoordinator,
  saga,
  TransactionTable,
  type Coordinator,
  type Query,
  type Step,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';

export function sagaCases(fixture: DatabaseFixture): void {
  let fence: BranchFence;
  let store: TransactionTable;
  let count = 0;
  beforeAll(async () => {
    fence = new BranchFence(fixture.database);
    store = new TransactionTable(fixture.database);
    await fence.createTable();
    await store.createTables();
    await fixture.database.connection((query) =>
      query('CREATE TABLE accounts (owner varchar(40) PRIMARY KEY, money integer)'),
    );
  });
  const open = async (): Promise<string> => {
    const owner = `owner ${++count}`;
    await fixture.database.transaction((query) => query(`INSERT INTO accounts VALUES ('${owner}', 10)`));
    return owner;
  };
  const moneyOf = async (owner: string) => {
    const rows = await fixture.database.connection((query) =>
      query(`SELECT money FROM accounts WHERE owner = '${owner}'`),
    );
    return Number(rows[0]!['money']);
  };
  const add = (owner: string, amount: number) => (query: Query) =>
    query(`UPDATE accounts SET money = money + ${amount} WHERE owner = '${owner}'`);

  it('calls cancel after a FinalError of a branch with alwaysCancel', async () => {
    let cancels = 0;
    const run = () => Promise.reject(new FinalError('no'));
    const book = saga('book', (step) =>
      step('seat', inDatabase(fence, { run, cancel: () => cancels++, alwaysCancel: true })),
    );
    await using coordinator = openCoordinator({ store });
    coordinator.work([book]);
    await expect(coordinator.run(book, 'always cancelled')).rejects.toMatchObject({ code: 'transaction-aborted' });
    expect(cancels).toBe(1);
  });

  it('rolls back a branch without cancel that timed out before its commit', async () => {
    const [owner, timeout] = [await open(), new AbortController()];
    const run = (query: Query) => add(owner, 5)(query).then(() => timeout.abort(new TimeoutError('the step', 1)));
    const context = { transaction: owner, branch: 'pay', signal: timeout.signal };
    await expect(inDatabase(fence, { run }).run(context)).rejects.toMatchObject({ code: 'timeout' });
    expect(await moneyOf(owner)).toBe(10);
  });

  const transfer = saga('transfer', async (step: Step, [from, to, isRefused]: [string, string, boolean]) => {
    await step('debit', inDatabase(fence, { run: add(from, -3), cancel: add(from, 3) }));
    await step('credit', inDatabase(fence, { run: add(to, 3), cancel: add(to, -3) }));
    if (isRefused) throw new FinalError('no');
    return 'done';
  });
  const change = saga('change', (step: Step, statement: string) =>
    step('change', inDatabase(fence, { run: (query) => query(statement) })),
  );
  const withCoordinator = async <Result>(
    work: (coordinator: Coordinator) => Promise<Result>,
    over: TransactionStore = store,
  ) => {
    const coordinator = openCoordinator({ store: over, pollMs: 20 });
    coordinator.work([transfer, change]);
    try {
      return await work(coordinator);
    } finally {
      await coordinator.close();
    }
  };

  it('transfers money once, however often the saga is run with the same id', async () => {
    const [from, to] = [await open(), await open()];
    const call = () => withCoordinator((coordinator) => coordinator.run(transfer, `pay ${from}`, [from, to, false]));
    expect(await Promise.all([call(), call()])).toEqual(['done', 'done']);
    expect(await call()).toBe('done');
    expect([await moneyOf(from), await moneyOf(to)]).toEqual([7, 13]);
  });

  it("rejects a deleted transaction's id while its fence rows remain, and undoes nothing", async () => {
    const [from, to] = [await open(), await open()];
    const call = () => withCoordinator((coordinator) => coordinator.run(transfer, `pay ${from}`, [from, to, false]));
    await call();
    await expect.poll(() => store.clean(0).then(() => store.get(`pay ${from}`))).toBeNull();
    await expect(call()).rejects.toMatchObject({ cause: { code: 'id-reused' } });
    expect([await moneyOf(from), await moneyOf(to)]).toEqual([7, 13]);
  });

  it('stores a BigInt step result, and finds no transaction for an invalid id', async () => {
    const kind = saga('count', (step: Step) => step('count', inDatabase(fence, { run: () => 1n })));
    await using coordinator = openCoordinator({ store });
    coordinator.work([kind]);
    expect(await coordinator.run(kind, 'big')).toBe(1n);
    const repeated = await fence.run({ transaction: 'big', branch: 'count', operation: 'run' }, () => 2n);
    expect(repeated.result).toBe(1n);
    for (const id of [0, {}, 'big ']) expect(await store.get(id as string)).toBeNull();
  });

  it('restores both balances when the transaction aborts', async () => {
    const [from, to] = [await open(), await open()];
    const call = withCoordinator((coordinator) => coordinator.run(transfer, `pay ${from}`, [from, to, true]));
    await expect(call).rejects.toMatchObject({ code: 'transaction-aborted' });
    expect([await moneyOf(from), await moneyOf(to)]).toEqual([10, 10]);
  });

  it.each<[string, string, string?]>([
    ['a CHECK', "UPDATE purses SET money = money - 11 WHERE owner = 'ann'"],
    ['a key', "INSERT INTO purses VALUES ('ann', 1)"],
    ['NOT NULL', "UPDATE purses SET money = NULL WHERE owner = 'ann'"],
    ['a missing table', 'UPDATE nowhere SET money = 1', 'needs-attention'],
    ['a missing column', 'UPDATE purses SET age = 1', 'needs-attention'],
    ['wrong SQL', 'UPDATE SET purses', 'needs-attention'],
  ])(
    'ends its attempts when a statement fails because of %s',
    async (rule, statement, code = 'transaction-aborted') => {
      await fixture.database.transaction(async (query) => {
        await query('DROP TABLE IF EXISTS purses');
        await query(
          'CREATE TABLE purses (owner varchar(40) PRIMARY KEY, money integer NOT NULL, CONSTRAINT enough CHECK (money >= 0))',
        );
        await query("INSERT INTO purses VALUES ('ann', 10)");
      });
      const call = withCoordinator((coordinator) => coordinator.run(change, `break ${rule}`, statement));
      await expect(call).rejects.toMatchObject({ code });
      await store.update(`break ${rule}`, 1, { state: 'aborted' });
    },
  );

  it('pauses if the fence table is missing, and explains how to create it', async () => {
    const without = new BranchFence(fixture.database, { table: 'no_fence' });
    const kind = saga('without', (step: Step) => step('debit', inDatabase(without, { run: () => null })));
    await using coordinator = openCoordinator({ store });
    coordinator.work([kind]);
    const message = /debit fails: .*no_fence.*createTable\(\)/s;
    await expect(coordinator.run(kind, 'w1')).rejects.toThrow(message);
    await store.update('w1', 1, { state: 'aborted' });
  });

  it('reports an undo whose fence table is missing, and continues once the table exists', async () => {
    const late = new BranchFence(fixture.database, { table: 'late_fence' });
    const undone: string[] = [];
    const cancel = () => void undone.push('debit');
    const kind = saga('late', async (step: Step) => {
      await step('debit', {
        run: () => null,
        cancel: inDatabase(late, { run: () => null, cancel, alwaysCancel: true }).cancel!,
      });
      throw new FinalError('no');
    });
    await using coordinator = openCoordinator({ store, pollMs: 20 });
    coordinator.work([kind]);
    await expect(coordinator.run(kind, 'l1')).rejects.toThrow(
      /needs attention: undoing debit fails: .*createTable\(\)/s,
    );
    await late.createTable();
    await coordinator.operator.retry('l1');
    await expect(coordinator.result('l1')).rejects.toMatchObject({ code: 'transaction-aborted' });
    expect(undone).toEqual(['debit']);
  });

  it("writes once before each step if the store is not in the steps' database", async () => {
    const writes: string[] = [];
    const counting: TransactionStore = {
      ...wrapStore(store),
      create: (transaction) => (writes.push('create'), store.create(transaction)),
      update: (id, token, change) => (writes.push(change.state ?? 'other'), store.update(id, token, change)),
    };
    const [from, to] = [await open(), await open()];
    await withCoordinator((coordinator) => coordinator.run(transfer, `pay ${from}`, [from, to, false]), counting);
    expect(writes).toEqual(['create', 'open', 'open', 'committed']);
  });

  it('lists a stuck transaction even if its error message contains a NUL byte', async () => {
    const failing = saga('failing', (step: Step) => step('call', () => Promise.reject(new Error('unexpected \0'))), {
      ...{ attentionAfter: 1, firstPauseMs: 60_000 },
    });
    await using coordinator = openCoordinator({ store });
    coordinator.work([failing]);
    await expect(coordinator.run(failing, 'f1', null)).rejects.toMatchObject({ code: 'needs-attention' });
    expect(await coordinator.operator.list({ stuck: true })).toMatchObject([{ id: 'f1' }]);
  });

  it('resumes after a crash between steps, using the fence to find completed steps', async () => {
    const [from, to] = [await open(), await open()];
    const id = `pay ${from}`;
    await fence.run({ transaction: id, branch: 'debit', operation: 'run' }, add(from, -3));
    const input = JSON.stringify({ value: [from, to, false] });
    await store.create({ id, name: 'transfer', input, dueInMs: 0 });
    expect(await withCoordinator((coordinator) => coordinator.result(id))).toBe('done');
    expect([await moneyOf(from), await moneyOf(to)]).toEqual([7, 13]);
  });

  it('after an abort, undoes completed steps and blocks the remaining steps from running late', async () => {
    const [from, to] = [await open(), await open()];
    const id = `pay ${from}`;
    await fence.run({ transaction: id, branch: 'debit', operation: 'run' }, add(from, -3));
    const input = JSON.stringify({ value: [from, to, false] });
    await store.create({ id, name: 'transfer', input, state: 'aborting', dueInMs: 0 });
    const call = withCoordinator((coordinator) => coordinator.result(id));
    await expect(call).rejects.toMatchObject({ code: 'transaction-aborted' });
    const context = { transaction: id, branch: 'credit', signal: new AbortController().signal };
    const late = inDatabase(fence, { run: add(to, 3) }).run(context);
    await expect(late).rejects.toThrow('the step arrived after its undo');
    expect([await moneyOf(from), await moneyOf(to)]).toEqual([10, 10]);
  });

  it('changes nothing when a branch that never ran is cancelled concurrently', async () => {
    const owner = await open();
    const branch = inDatabase(fence, { run: add(owner, 1), cancel: add(owner, -1) });
    const context = { transaction: `t ${owner}`, branch: 'debit', signal: new AbortController().signal };
    await Promise.all(Array.from({ length: 6 }, () => branch.cancel!(context)));
    expect(await moneyOf(owner)).toBe(10);
  });

  it('with alwaysCancel, runs `cancel` once even if the branch left no fence row', async () => {
    const owner = await open();
    const cancelled: string[] = [];
    const context = { transaction: `t ${owner}`, branch: 'debit', signal: new AbortController().signal };
    const work = { run: () => null, cancel: () => cancelled.push('outside') };
    await inDatabase(fence, { ...work, alwaysCancel: true }).cancel!(context);
    await inDatabase(fence, { ...work, alwaysCancel: true }).cancel!(context);
    await inDatabase(fence, work).cancel!({ ...context, branch: 'other' });
    expect(cancelled).toEqual(['outside']);
  });
}
