import { expect, it } from 'vitest';
import { BranchFence } from '../../../../src/entries/transaction.js';
import { CommitOrder, earlierThan } from '../../../../src/services/transaction/messages/commit-order.js';
import { refusal, script } from '../script.js';

it.each([
  ['mysql', refusal(1062), 'NOW(6)'],
  ['postgres', [], 'clock_timestamp()'],
] as const)('a second stamp in %s replaces the first', async (dialect, answer, now) => {
  const { database, query, sent } = script(dialect, { INSERT: answer });
  await new CommitOrder(new BranchFence(database)).stamp(query, 'a');
  expect(sent.find((text) => text.startsWith('UPDATE'))).toContain(now);
});

it('a stamp does not hide a deadlock', async () => {
  const { database, query } = script('mysql', { INSERT: refusal(1213) });
  await expect(new CommitOrder(new BranchFence(database)).stamp(query, 'a')).rejects.toThrow('1213');
});

it.each([
  ['a', 9, ['c', 'b']],
  ['c', null, ['a', 'b']],
  ['absent', 9, []],
])('the commits before %s go by stamps only if all have one', (id, stamp, earlier) => {
  expect(
    earlierThan(id, [
      { id: 'a', stamp: 100 },
      { id: 'b', stamp: 20 },
      { id: 'c', stamp },
    ]),
  ).toEqual(earlier);
});

it('a first stamp in MySQL needs no UPDATE privilege', async () => {
  const { database, query } = script('mysql', { UPDATE: refusal(1142) });
  await expect(new CommitOrder(new BranchFence(database)).stamp(query, 'a')).resolves.toBeUndefined();
});

it('only a row of its own commit shows that a transaction committed, with or without a stamp', async () => {
  const rows = ['a commit', 'a stamp 7.25', 'b stamp 1', 'c commit', 'd check'].map((text) => {
    const [transaction_id, inserted_by, result] = text.split(' ');
    return { transaction_id, inserted_by, result };
  });
  const order = new CommitOrder(
    new BranchFence(script('postgres', { 'IN ()': refusal('42601'), SELECT: rows }).database),
  );
  expect(await order.committed([...'dcba'])).toEqual([
    { id: 'c', stamp: null },
    { id: 'a', stamp: 7.25 },
  ]);
  expect(await order.committed([])).toEqual([]);
});
