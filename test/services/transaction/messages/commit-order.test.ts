import { expect, it } from 'vitest';
import { BranchFence } from '../../../../src/entries/transaction.ts';
import { CommitOrder, earlierThan } from '../../../../src/services/transaction/messages/commit-order.ts';
import { driverError, scriptedDatabase } from '../scripted-database.ts';

it.each([
  ['mysql', driverError(1062), 'NOW(6)'],
  ['postgres', [], 'clock_timestamp()'],
] as const)('on %s, a second commit timestamp replaces the first', async (dialect, answer, now) => {
  const { database, query, sent } = scriptedDatabase(dialect, { INSERT: answer });
  await new CommitOrder(new BranchFence(database)).stamp(query, 'a');
  expect(sent.find((text) => text.startsWith('UPDATE'))).toContain(now);
});

it('writing a commit timestamp propagates a deadlock error', async () => {
  const { database, query } = scriptedDatabase('mysql', { INSERT: driverError(1213) });
  await expect(new CommitOrder(new BranchFence(database)).stamp(query, 'a')).rejects.toThrow('1213');
});

it.each([
  ['a', 9, ['c', 'b']],
  ['c', null, ['a', 'b']],
  ['absent', 9, []],
])(
  '`earlierThan` for message %s uses commit timestamps only if every message has a timestamp',
  (id, stamp, earlier) => {
    expect(
      earlierThan(id, [
        { id: 'a', stamp: 100 },
        { id: 'b', stamp: 20 },
        { id: 'c', stamp },
      ]),
    ).toEqual(earlier);
  },
);

it('on MySQL, the first commit timestamp needs no UPDATE privilege', async () => {
  const { database, query } = scriptedDatabase('mysql', { UPDATE: driverError(1142) });
  await expect(new CommitOrder(new BranchFence(database)).stamp(query, 'a')).resolves.toBeUndefined();
});

it('a transaction counts as committed only if it has a commit row, with or without a timestamp', async () => {
  const rows = ['a commit', 'a stamp 7.25', 'b stamp 1', 'c commit', 'd check'].map((text) => {
    const [transaction_id, inserted_by, result] = text.split(' ');
    return { transaction_id, inserted_by, result };
  });
  const order = new CommitOrder(
    new BranchFence(scriptedDatabase('postgres', { 'IN ()': driverError('42601'), SELECT: rows }).database),
  );
  expect(await order.committed([...'dcba'])).toEqual([
    { id: 'c', stamp: null },
    { id: 'a', stamp: 7.25 },
  ]);
  expect(await order.committed([])).toEqual([]);
});
