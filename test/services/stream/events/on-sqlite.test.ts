import { DatabaseSync } from 'node:sqlite';
import { expect, it, vi } from 'vitest';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { onSqlite } from '../../transaction/databases.ts';
import { bankOf } from './accounts.ts';
import { transactionCases } from './transaction-cases.ts';

onSqlite('an aggregate in transactions', transactionCases);

onSqlite('`load` without `query` inside a SQLite transaction', (here) => {
  it('returns the committed state, and the position that pending events will get', async () => {
    await using streams = sqlStreams({ database: here.database });
    await using unopened = sqlStreams({ database: here.database });
    const bank = bankOf(streams);
    await bank.execute('g', [1, 2]);
    await bank.erase('gone');
    await here.database.transaction((query) => bank.execute('g', [3, 4, 5], { query }));
    const inside = await here.database.transaction(() => bankOf(unopened).load('g'));
    expect(inside).toEqual(await bank.load('g'));
    await expect(here.database.transaction(() => bank.load('gone'))).rejects.toMatchObject({ code: 'erased' });
  });

  it("never sees the transaction's uncommitted events", async () => {
    await using streams = sqlStreams({ database: here.database });
    const bank = bankOf(streams);
    await bank.execute('h', [1]);
    const loads: Promise<unknown>[] = [];
    const rolledBack = here.database.transaction(async (query) => {
      for (const by of [1, 2, 3]) {
        loads.push(bank.load('h'));
        await bank.execute('h', [by], { query });
      }
      throw new Error('undone');
    });
    await expect(rolledBack).rejects.toThrow('undone');
    expect(await Promise.all(loads)).toMatchObject(Array(3).fill({ version: 1 }));
  });
});

it('a call logs a warning after waiting more than 3 s for a SQLite transaction', async () => {
  using warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const clock = new VirtualClock();
  const database = sqliteDatabase(new DatabaseSync(':memory:'), { clock });
  const hold = (ms: number) => database.transaction(() => clock.run(ms));
  await Promise.all([hold(2900), hold(5000)]);
  expect(warning).not.toHaveBeenCalled();
  await Promise.all([hold(3100), hold(0)]);
  expect(warning.mock.calls.join()).toContain('pass its query');
});

it.each(['records', 'records WHERE version = 2', 'records WHERE version = 3', 'versions'])(
  'rejects with `state-damaged` after a manual DELETE FROM %s',
  async (rows) => {
    const handle = new DatabaseSync(':memory:');
    const database = sqliteDatabase(handle);
    await using streams = sqlStreams({ database });
    await bankOf(streams).execute('a', [1, 2, 3]);
    handle.exec(`DELETE FROM quorate_stream_${rows}`);
    const bank = bankOf(streams);
    const damaged = { code: 'state-damaged' };
    await expect(bank.execute('a', [1])).rejects.toMatchObject(damaged);
    await expect(database.transaction((query) => bank.load('a', { query }))).rejects.toMatchObject(damaged);
  },
);
