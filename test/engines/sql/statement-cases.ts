import { beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { HeldBranches, XaBranches, type Query } from '../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';
import { Latch } from '../../services/transaction/latch.ts';

export const ignore = (): void => {};
const insertNote = (query: Query, id: number) => query(`INSERT INTO notes VALUES (${id})`);

export function muteWarnings() {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(ignore);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

export function statementCases(here: DatabaseFixture): void {
  const run = (text: string) => here.database.connection((query) => query(text));
  const notes = async () => (await run('SELECT id FROM notes ORDER BY id')).map(({ id }) => id);
  beforeAll(async () => {
    await run('CREATE TABLE notes (id integer PRIMARY KEY CHECK (id > 0))');
    await run('CREATE TABLE seats (id integer PRIMARY KEY, taken integer)');
    await run('INSERT INTO seats VALUES (1, 0), (2, 0)');
  });
  beforeEach(() => run('DELETE FROM notes').then(ignore));

  it('continues after an error that is rolled back to a savepoint', async () => {
    await here.database.transaction(async (query) => {
      await insertNote(query, 1);
      await query('SAVEPOINT a');
      await insertNote(query, -1).catch(() => query('ROLLBACK TO SAVEPOINT a'));
      await insertNote(query, 2);
    });
    expect(await notes()).toEqual([1, 2]);
  });

  it('rolls back the statements that follow a mid-transaction commit', async () => {
    muteWarnings();
    const ended = here.database.transaction(async (query) => {
      await insertNote(query, 1);
      await query(here.dialect === 'mysql' ? 'CREATE TABLE notes (id integer)' : 'COMMIT').catch(ignore);
      await insertNote(query, 2);
      throw new Error('no');
    });
    await expect(ended).rejects.toThrow('no');
    expect(await notes()).toEqual([1]);
  });

  it('allows the callback to run its own COMMIT and BEGIN', async () => {
    muteWarnings();
    await here.database.transaction(async (query) => {
      for (const id of [1, 2]) await Promise.all([insertNote(query, id), query('COMMIT'), query('BEGIN')]);
    });
    expect(await notes()).toEqual([1, 2]);
  });

  if (here.dialect === 'sqlite') {
    it('blocks further writes after INSERT OR ROLLBACK fails', async () => {
      const ended = here.database.transaction(async (query) => {
        await query('INSERT OR ROLLBACK INTO notes VALUES (-1)').catch(ignore);
        await insertNote(query, 1);
      });
      await expect(ended).rejects.toThrow(/^CHECK/);
      expect(await notes()).toEqual([]);
    });
    return;
  }

  const take = (query: Query, id: number) => query(`UPDATE seats SET taken = taken + 1 WHERE id = ${id}`);
  it.each<[string, (query: Query, seat: number) => Promise<unknown>]>([
    ['are sent concurrently', (query, seat) => Promise.all([take(query, seat), insertNote(query, seat)])],
    ['have their errors swallowed', (query, seat) => Promise.allSettled([take(query, seat), insertNote(query, seat)])],
    ['continue after an error', (query, seat) => take(query, seat).then(ignore, ignore).then(() => insertNote(query, seat))], // prettier-ignore
  ])('applies writes exactly once after a deadlock when statements %s', async (_, rest) => {
    await run('UPDATE seats SET taken = 0');
    const taken = [new Latch(), new Latch()];
    const cross = (seat: number) =>
      here.database.transaction(async (query) => {
        await take(query, seat);
        taken[seat - 1]!.come();
        await taken[2 - seat]!.comes;
        await rest(query, 3 - seat);
      });
    await Promise.all([cross(1), cross(2)]);
    expect([await notes(), await run('SELECT DISTINCT taken FROM seats')]).toEqual([[1, 2], [{ taken: 2 }]]);
  });

  it('a `HeldBranches` branch rejects with `transaction-over` if its callback runs ROLLBACK', async () => {
    const held = new HeldBranches(here.database, { store: { get: async () => null } });
    await held.createTable();
    const branch = held.branch((query) => Promise.allSettled([query('ROLLBACK'), insertNote(query, 1)]));
    const context = { transaction: 't1', branch: 'a', signal: new AbortController().signal };
    await expect(branch.run(context)).rejects.toMatchObject({ code: 'transaction-over' });
    expect(await notes()).toEqual([]);
  });

  if (here.dialect !== 'mysql') return;

  it('continues an XA branch after a procedure call and a non-fatal error', async () => {
    await run('CREATE PROCEDURE note() INSERT INTO notes VALUES (1)');
    const xa = new XaBranches(here.database, { coordinator: 'the-only-coordinator' });
    await xa.createTable();
    const branch = xa.branch((query) =>
      Promise.allSettled([query('CALL note()'), insertNote(query, -1), insertNote(query, 2)]).then(ignore),
    );
    const context = { transaction: 't2', branch: 'a', signal: new AbortController().signal };
    await branch.run(context);
    await branch.confirm(context);
    expect(await notes()).toEqual([1, 2]);
  });

  it('blocks further writes after a procedure has rolled back', async () => {
    await run("CREATE PROCEDURE refuse() BEGIN ROLLBACK; SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'refused'; END");
    const ended = here.database.transaction((query) =>
      Promise.allSettled([query('CALL refuse()'), insertNote(query, 1)]),
    );
    await expect(ended).rejects.toThrow(/^refused/);
    expect(await notes()).toEqual([]);
  });

  it('connection() commits writes and sees new rows even with autocommit off', async () => {
    await run('SET GLOBAL autocommit = 0');
    onTestFinished(() => run('SET GLOBAL autocommit = 1').then(ignore));
    const other = here.open();
    await other.connection((query) => insertNote(query, 1));
    const count = async () => (await other.connection((query) => query('SELECT id FROM notes'))).length;
    expect([await notes(), await count()]).toEqual([[1], 1]);
    await run('INSERT INTO notes VALUES (2)');
    expect(await count()).toBe(2);
  });
}
