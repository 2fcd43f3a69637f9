import { beforeAll, expect, it } from 'vitest';
import { BranchFence, type FencedOperation, type Query } from '../../../src/entries/transaction.ts';
import type { DatabaseFixture } from './databases.ts';
import { connectionReset, intercept } from './intercept.ts';

export function fenceCases(fixture: DatabaseFixture): void {
  let fence: BranchFence;
  let transactions = 0;
  const newTry = (): FencedOperation => ({ transaction: `t${++transactions}`, branch: 'debit', operation: 'try' });
  const cancelOf = (operation: FencedOperation): FencedOperation => ({
    ...operation,
    operation: 'cancel',
    undoes: 'try',
  });

  beforeAll(async () => {
    fence = new BranchFence(fixture.database);
    await fence.createTable();
    await fixture.database.connection((query) => query('CREATE TABLE notes (note varchar(40))'));
  });
  const write = (note: string) => async (query: Query) => {
    await query(`INSERT INTO notes VALUES ('${note}')`);
    return { note };
  };
  const count = async (note: string): Promise<number> =>
    (await fixture.database.connection((query) => query(`SELECT note FROM notes WHERE note = '${note}'`))).length;

  it('runs an operation once, and returns the stored result for a duplicate', async () => {
    const operation = newTry();
    expect(await fence.run(operation, write('once'))).toEqual({ verdict: 'first', result: { note: 'once' } });
    expect(await fence.run(operation, write('once'))).toEqual({ verdict: 'repeated', result: { note: 'once' } });
    expect(await count('once')).toBe(1);
  });

  it('runs an operation once when it is called concurrently', async () => {
    const operation = newTry();
    const others = new BranchFence(fixture.open());
    const calls = Array.from({ length: 12 }, (_, i) => (i % 2 === 0 ? fence : others).run(operation, write('many')));
    const verdicts = (await Promise.all(calls)).map(({ verdict }) => verdict);
    expect(verdicts.filter((verdict) => verdict === 'first')).toHaveLength(1);
    expect(await count('many')).toBe(1);
  });

  it('lets an operation run again after its work failed', async () => {
    const operation = newTry();
    const failure = new Error('no money');
    const failing = fence.run(operation, async (query) => {
      await write('failed')(query);
      throw failure;
    });
    await expect(failing).rejects.toBe(failure);
    expect(await count('failed')).toBe(0);
    expect((await fence.run(operation, write('failed'))).verdict).toBe('first');
  });

  it('runs the cancel of a completed operation exactly once', async () => {
    const operation = newTry();
    await fence.run(operation, write('undone'));
    expect((await fence.run(cancelOf(operation), write('undo'))).verdict).toBe('first');
    expect((await fence.run(cancelOf(operation), write('undo'))).verdict).toBe('repeated');
    expect(await count('undo')).toBe(1);
  });

  it('treats a cancel without a prior try as empty, and blocks the late try', async () => {
    const operation = newTry();
    expect((await fence.run(cancelOf(operation), write('empty'))).verdict).toBe('empty');
    expect((await fence.run(cancelOf(operation), write('empty'))).verdict).toBe('repeated');
    expect(await fence.run(operation, write('late'))).toEqual({ verdict: 'late', result: undefined });
    expect([await count('empty'), await count('late')]).toEqual([0, 0]);
  });

  it("does not give a repeated empty cancel another transaction's result", async () => {
    await fence.run(newTry(), () => 'receipt');
    const cancel = cancelOf(newTry());
    await fence.run(cancel, () => 'refund');
    expect(await fence.run(cancel, () => 'refund')).toEqual({ verdict: 'repeated', result: undefined });
  });

  it('two cancels that arrive before their try are harmless no-ops (dtm: TccBarrierDisorder)', async () => {
    const operation = newTry();
    const cancel = () => fence.run(cancelOf(operation), write('disorder'));
    await Promise.all([cancel(), cancel()]);
    expect((await fence.run(operation, write('disorder'))).verdict).toBe('late');
    expect(await count('disorder')).toBe(0);
  });

  it('`settle` reports whether an operation ran, and blocks it from running later', async () => {
    const [done, missing] = [newTry(), newTry()];
    await fence.run(done, write('done'));
    expect([await fence.settle(done), await fence.settle(missing)]).toEqual([true, false]);
    expect((await fence.run(missing, write('missing'))).verdict).toBe('late');
    expect((await fence.run(cancelOf(missing), write('missing'))).verdict).toBe('empty');
    expect(await fence.settle(missing)).toBe(false);
  });

  it('commits its database transaction for every verdict', async () => {
    const texts: string[] = [];
    const watched = new BranchFence(intercept(fixture.database, (text, run) => (texts.push(text), run())));
    const [operation, missing] = [newTry(), newTry()];
    for (const next of [operation, operation, cancelOf(missing), missing]) {
      const { verdict } = await watched.run(next, () => null);
      expect([verdict, texts.at(-1)]).toEqual([verdict, 'COMMIT']);
    }
  });

  it('reports an unknown outcome, not a failure, when the response to COMMIT is lost', async () => {
    const operation = newTry();
    let isAway = false;
    let hasWritten = false; // on MariaDB, the check of the table's format has an earlier COMMIT
    const database = intercept(fixture.database, async (text, run) => {
      const rows = isAway ? [] : await run();
      hasWritten ||= text.startsWith('INSERT');
      isAway ||= hasWritten && text === 'COMMIT';
      if (isAway) throw connectionReset();
      return rows;
    });
    const failing = new BranchFence(database).run(operation, write('unknown'));
    await expect(failing).rejects.toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
    expect(await count('unknown')).toBe(1);
  });

  it('distinguishes branch names that differ only in case or accents', async () => {
    const operation = newTry();
    for (const branch of ['Debit', 'DEBIT', 'débit', 'debit', 'x'.repeat(128)]) {
      expect((await fence.run({ ...operation, branch }, () => branch)).verdict).toBe('first');
    }
  });

  it.each(['', 'debit ', 'x'.repeat(129), 7 as never])('rejects the branch name %j', async (branch) => {
    await expect(fence.run({ ...newTry(), branch }, () => null)).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('deletes old rows in batches, including the rows of empty cancels', async () => {
    const aside = new BranchFence(fixture.database, { table: 'old_fence' });
    await aside.createTable();
    for (let i = 0; i < 3; i++) await aside.run(newTry(), () => null);
    await aside.run(cancelOf(newTry()), () => null); // two rows
    expect(await aside.clean(3_600_000)).toBe(0);
    expect([await aside.clean(0, 3), await aside.clean(0, 3), await aside.clean(0, 3)]).toEqual([3, 2, 0]);
  });

  it('keeps rows that are slightly younger than the cutoff', async () => {
    const aside = new BranchFence(fixture.database, { table: 'aging_fence' });
    await aside.createTable();
    await aside.run(newTry(), () => null);
    const earlier =
      fixture.dialect === 'sqlite' ? "datetime(created, '-50 minutes')" : "created - INTERVAL '50' MINUTE";
    await fixture.database.transaction((query) => query(`UPDATE aging_fence SET created = ${earlier}`));
    expect([await aside.clean(55 * 60_000), await aside.clean(49 * 60_000)]).toEqual([0, 1]);
  });

  it('stores a separate result for each branch and operation of a transaction', async () => {
    const { transaction } = newTry();
    const results = [0, 0, 'x'.repeat(200), null, undefined, false];
    const operations = results.map((_, at) => ({ transaction, branch: `b${at % 3}`, operation: `o${at % 2}` }));
    for (const [at, operation] of operations.entries()) await fence.run(operation, () => results[at]);
    for (const [at, operation] of operations.entries())
      expect(await fence.run(operation, () => 'again')).toEqual({ verdict: 'repeated', result: results[at] });
    await fence.settle({ transaction, branch: 'never begun', operation: 'try' });
    expect(new Set(await fence.doneIn(transaction))).toEqual(new Set(operations));
  });

  it.each([[new Date(5)], [{ at: new Date(5), text: new Date(5).toISOString() }], [{ at: [new Date(5)], cents: 5n }]])(
    'returns the dates of a stored result as dates: %#',
    async (result) => {
      const operation = newTry();
      await fence.run(operation, () => result);
      expect(await fence.run(operation, () => null)).toEqual({ verdict: 'repeated', result });
    },
  );

  it('rolls back work whose result JSON would lose', async () => {
    for (const part of [new Date(NaN), Uint8Array.of(1), new Set([1n])]) {
      const running = fence.run(newTry(), async (query) => ({ ...(await write('changed')(query)), part }));
      await expect(running).rejects.toMatchObject({ code: 'not-encodable', outcome: 'failed' });
    }
    expect(await count('changed')).toBe(0);
  });

  it('explains how to create the fence table when it is missing', async () => {
    const without = new BranchFence(fixture.database, { table: 'nowhere' });
    await expect(without.run(newTry(), () => null)).rejects.toMatchObject({
      code: 'missing-table',
      message: expect.stringMatching(/nowhere.*createTable\(\)/s) as string,
    });
  });
}
