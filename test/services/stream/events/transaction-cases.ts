import { expect, it } from 'vitest';
import { sqlStreams } from '../../../../src/entries/stream/sql.js';
import { range } from '../../jobs/world.js';
import type { DatabasesHere } from '../../transaction/databases.js';
import { bankOf } from './accounts.js';

export function transactionCases(here: DatabasesHere): void {
  it('sees its earlier commands, and keeps nothing of a rollback', async () => {
    await using streams = sqlStreams({ database: here.database });
    const bank = bankOf(streams);
    await bank.execute('a', [1]);
    const rolledBack = here.database.transaction(async (query) => {
      await bank.execute('a', [10], { query, id: 'c' });
      expect(await bank.execute('a', [10], { query, id: 'c' })).toMatchObject({ isRepeat: true, events: [{ by: 10 }] });
      expect(await bank.execute('a', [-11], { query })).toMatchObject({ state: { balance: 0 }, version: 3 });
      throw new Error('a change of mind');
    });
    await expect(rolledBack).rejects.toThrow('a change of mind');
    expect(await bank.load('a')).toMatchObject({ state: { balance: 1 }, version: 1 });
    await here.database.transaction((query) => bank.execute('a', [2], { query, id: 'c' }));
    expect(await bank.load('a')).toMatchObject({ state: { balance: 3 }, version: 2 });
  });

  it('is not overdrawn by transactions and plain commands at once', async () => {
    await using streams = sqlStreams({ database: here.database });
    const bank = bankOf(streams);
    await bank.execute('b', [5]);
    const take = async (at: number): Promise<boolean> => {
      try {
        await (at % 2 === 0
          ? bank.execute('b', [-1])
          : here.database.transaction((query) => bank.execute('b', [-1], { query })));
        return true;
      } catch (error) {
        if (error instanceof RangeError) return false;
        expect(error).toMatchObject({ code: 'conflict', outcome: 'failed' });
        return take(at);
      }
    };
    expect((await Promise.all(range(8).map(take))).filter(Boolean)).toHaveLength(5);
    expect(await bank.load('b')).toMatchObject({ state: { balance: 0 }, version: 6 });
  });
}
