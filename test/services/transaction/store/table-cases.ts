import { beforeAll, expect, it } from 'vitest';
import { TransactionTable } from '../../../../src/entries/transaction.ts';
import { cutConnection } from '../cut-connection.ts';
import type { DatabaseFixture } from '../databases.ts';
import { storeConformance } from './conformance.ts';

export function tableCases(fixture: DatabaseFixture): void {
  let store: TransactionTable;
  beforeAll(async () => {
    store = new TransactionTable(fixture.database);
    await store.createTables();
  });
  /** Simulates passing time by shifting the stored timestamps. */
  const pass = async (ms: number) => {
    const due = `CASE WHEN due > 0 THEN due - ${ms} ELSE due + ${ms} END`;
    await fixture.database.transaction((query) =>
      query(`UPDATE quorate_transactions SET began = began - ${ms}, due = ${due}`),
    );
  };
  it('does not report a write as failed when only its response was lost', async () => {
    for (let at = 0; at < 3; at++) {
      const id = `cut at ${at}`;
      const cut = new TransactionTable(cutConnection(fixture.database, at, 'after').database, { table: 'cut' });
      const whole = new TransactionTable(fixture.database, { table: 'cut' });
      await whole.createTables();
      const creation = cut.create({ id, name: 'cut', input: '', dueInMs: 0 });
      const outcome = await creation.catch((error: { readonly outcome: string }) => error.outcome);
      expect([at, outcome === 'failed']).toEqual([at, (await whole.get(id)) === null]);
    }
  });
  storeConformance('store conformance', () => ({ store, pass }));
}
