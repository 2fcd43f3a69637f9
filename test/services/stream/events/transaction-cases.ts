import { expect, it, vi } from 'vitest';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import { range } from '../../jobs/world.ts';
import type { DatabaseFixture } from '../../transaction/databases.ts';
import { dataIn } from '../world.ts';
import { accountsIn, bankOf } from './accounts.ts';

export function transactionCases(fixture: DatabaseFixture): void {
  it('sees earlier commands of the same transaction, and keeps nothing after a rollback', async () => {
    await using streams = sqlStreams({ database: fixture.database });
    const bank = bankOf(streams);
    await bank.execute('a', [1]);
    const rolledBack = fixture.database.transaction(async (query) => {
      await bank.execute('a', [10], { query, id: 'c' });
      expect(await bank.execute('a', [10], { query, id: 'c' })).toMatchObject({ isRepeat: true, events: [{ by: 10 }] });
      expect(await bank.execute('a', [-11], { query })).toMatchObject({ state: { balance: 0 }, version: 3 });
      throw new Error('a change of mind');
    });
    await expect(rolledBack).rejects.toThrow('a change of mind');
    expect(await bank.load('a')).toMatchObject({ state: { balance: 1 }, version: 1 });
    await fixture.database.transaction((query) => bank.execute('a', [2], { query, id: 'c' }));
    expect(await bank.load('a')).toMatchObject({ state: { balance: 3 }, version: 2 });
  });

  it("`load` with `query` sees the transaction's uncommitted events", async () => {
    await using streams = sqlStreams({ database: fixture.database });
    const bank = bankOf(streams);
    const { position } = await bank.execute('r', [1]);
    await fixture.database.transaction(async (query) => {
      expect(await bank.load('r', { query })).toMatchObject({ version: 1, position });
      expect(await bank.execute('r', [], { query })).toMatchObject({ position: null });
      await bank.execute('r', [2], { query, expected: 1 });
      expect(await bank.load('r', { query })).toEqual({ state: { balance: 3 }, version: 2, position: null });
      expect(await dataIn(accountsIn(streams).readKey('r', { query }))).toEqual([{ by: 1 }, { by: 2 }]);
    });
  });

  it('evolves only new events, and stores a snapshot once after the commit', async () => {
    await using streams = sqlStreams({ database: fixture.database });
    const evolve = vi.fn(() => ({ balance: 0 }));
    const store = { get: () => null, set: vi.fn(), delete: () => {} };
    const bank = bankOf(streams, { evolve, snapshots: { store, schemaVersion: 1, every: 4 } });
    await bank.load('s');
    await fixture.database.transaction(async (query) => {
      for (const by of range(7)) await bank.execute('s', [by], { query });
      expect(store.set).not.toHaveBeenCalled();
    });
    expect(evolve).toHaveBeenCalledTimes(13);
    expect(store.set).toHaveBeenCalledTimes(1);
  });

  it("discards a rolled-back event from its cache, even if the event's id is reused", async () => {
    await using streams = sqlStreams({ database: fixture.database });
    const bank = bankOf(streams);
    await bank.load('i');
    const rolledBack = fixture.database.transaction(async (query) => {
      await accountsIn(streams).append({ key: 'i', id: 'same', data: { by: 1 } }, { query });
      await bank.load('i', { query });
      throw new Error('undone');
    });
    await expect(rolledBack).rejects.toThrow('undone');
    await accountsIn(streams).append({ key: 'i', id: 'same', data: { by: 2 } });
    expect((await bank.load('i')).state).toEqual({ balance: 2 });
  });

  it('never overdraws an account under concurrent transactional and plain commands', async () => {
    await using streams = sqlStreams({ database: fixture.database });
    const bank = bankOf(streams);
    await bank.execute('b', [5]);
    const take = async (at: number): Promise<boolean> => {
      try {
        await (at % 2 === 0
          ? bank.execute('b', [-1])
          : fixture.database.transaction((query) => bank.execute('b', [-1], { query })));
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
