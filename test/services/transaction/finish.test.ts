import { expect, it } from 'vitest';
import { BranchFence } from '../../../src/entries/transaction.js';
import { tryEnterFence } from '../../../src/services/transaction/finish.js';
import { refusal, script } from './script.js';

const run = { transaction: 't', branch: 'b', operation: 'run' };

it.each([
  ['first', 'COMMIT'],
  ['empty', 'ROLLBACK'],
] as const)('a first look at the fence that keeps "%s" ends with %s', async (keeps, end) => {
  const { database, sent } = script('postgres', { INSERT: [{}] });
  expect(await tryEnterFence(new BranchFence(database), run, [keeps])).toBe('first');
  expect(sent).toEqual(['BEGIN', 'SET LOCAL lock_timeout = 100', expect.stringMatching(/^INSERT/), end]);
});

it('a look at a locked row leaves its connection as it was', async () => {
  const { database, sent } = script('mysql', { INSERT: refusal(1205) });
  expect(await tryEnterFence(new BranchFence(database), run, [])).toBeNull();
  expect(sent.join()).toContain('ROLLBACK,SET innodb_lock_wait_timeout = @quorate_wait');
});

it('a look at the fence does not take another error for a lock', async () => {
  const { database } = script('mysql', { INSERT: refusal(1142) });
  await expect(tryEnterFence(new BranchFence(database), run, [])).rejects.toThrow('1142');
});

it('the fence reads past the snapshot of MySQL after a duplicate key', async () => {
  const { database, query } = script('mysql', {
    INSERT: refusal(1062),
    'LOCK IN SHARE MODE': [{ inserted_by: 'run' }],
  });
  expect(await new BranchFence(database).enter(query, run)).toBe('repeated');
});
