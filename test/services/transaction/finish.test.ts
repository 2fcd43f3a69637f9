import { expect, it } from 'vitest';
import { BranchFence } from '../../../src/entries/transaction.ts';
import { tryEnterFence } from '../../../src/services/transaction/finish.ts';
import { driverError, scriptedDatabase } from './scripted-database.ts';

const run = { transaction: 't', branch: 'b', operation: 'run' };

it.each([
  ['first', 'COMMIT'],
  ['empty', 'ROLLBACK'],
] as const)(
  'when only the verdict `%s` is to be committed, `tryEnterFence` ends a first call with %s',
  async (keeps, end) => {
    const { database, sent } = scriptedDatabase('postgres', { INSERT: [{}] });
    expect(await tryEnterFence(new BranchFence(database, { table: 'shop.fence' }), run, [keeps])).toBe('first');
    expect(sent).toEqual(['BEGIN', 'SET LOCAL lock_timeout = 100', expect.stringMatching(/^INSERT/), end]);
  },
);

it("`tryEnterFence` returns null for a locked row, and restores the connection's lock timeout", async () => {
  const { database, sent } = scriptedDatabase('mysql', { INSERT: driverError(1205) });
  expect(await tryEnterFence(new BranchFence(database), run, [])).toBeNull();
  expect(sent.join()).toContain('ROLLBACK,SET innodb_lock_wait_timeout = @quorate_wait');
});

it('`tryEnterFence` rethrows errors other than a lock timeout', async () => {
  const { database } = scriptedDatabase('mysql', { INSERT: driverError(1142) });
  await expect(tryEnterFence(new BranchFence(database), run, [])).rejects.toThrow('1142');
});

it('on MySQL, the fence uses a locking read to bypass the snapshot after a duplicate key', async () => {
  const { database, query } = scriptedDatabase('mysql', {
    INSERT: driverError(1062),
    'LOCK IN SHARE MODE': [{ inserted_by: 'run' }],
  });
  expect(await new BranchFence(database).enter(query, run)).toBe('repeated');
});
