import { expect, it, vi } from 'vitest';
import { Outbox } from '../../../../src/entries/transaction.ts';
import { HalfTable } from '../../../../src/services/transaction/messages/half-table.ts';
import { MessageTable, toMessage } from '../../../../src/services/transaction/messages/message-table.ts';
import { driverError, scriptedDatabase, type SqlResponses } from '../scripted-database.ts';

it('on MySQL, insert returns false for a duplicate id, and rethrows other errors', async () => {
  const insert = (answers: SqlResponses) => {
    const { database, query } = scriptedDatabase('mysql', answers);
    return new MessageTable(database, 'm', 'due').insert(query, { id: 'a', key: 'k', text: '1' });
  };
  expect([await insert({}), await insert({ INSERT: driverError(1062) })]).toEqual([true, false]);
  await expect(insert({ INSERT: driverError(1213) })).rejects.toThrow('1213');
});

it('messages are taken in order, whatever order the database returns', async () => {
  const rows = [
    [10, 0, 0],
    [9, 0, 0],
    [1, 2, 5],
    [2, 1, 7],
    [3, 1, 6],
    [4, 0, 8],
  ].map(([id, attempts, due]) => ({ id, attempts, due }));
  const { database } = scriptedDatabase('postgres', { 'message_key) IS NOT TRUE ORDER BY id': rows });
  const { fresh, retries } = await new MessageTable(database, 'm', 'keys').take([0], [], 9, {
    fresh: true,
    retries: true,
  });
  expect([fresh, retries].map((all) => all.map(({ place }) => place))).toEqual([
    [9, 10],
    [4, 3, 2, 1],
  ]);
});

it('exactly the given messages are removed in MySQL', async () => {
  const { database, sent } = scriptedDatabase('mysql');
  await new MessageTable(database, 'm', 'keys').remove([3, 5, 8].map((id) => toMessage({ id })));
  expect(sent.join()).toMatch(/DELETE m .* 3 AS place.* 5 AS place.* 8 AS place.* ON id = place/);
});

it.each([
  [null, [[7]]],
  ['calls: 12', [[7, 'calls: 11']]],
  ['the check failed', []],
])('`release` updates a half message only if the row has a reference count (reason: %s)', async (reason, writes) => {
  const { database, sent, values } = scriptedDatabase('postgres', { 'FOR UPDATE': [{ id: 7, reason }] });
  await new HalfTable(database, 'm', 'due').release('a');
  expect(values.filter((_, at) => /^(UPDATE|DELETE)/.test(sent[at]!))).toEqual(writes);
});

it('the next page of half messages starts after the last row of a full page', async () => {
  const answers = { SELECT: Array.from({ length: 500 }, (_, n) => ({ id: 2 * n })) };
  const { database, values } = scriptedDatabase('postgres', answers);
  const pages = new HalfTable(database, 'shop.m', 'due').idsOf('k');
  await pages.next();
  answers.SELECT = [{ id: 1000 }];
  await pages.next();
  expect([(await pages.next()).done, values]).toEqual([
    true,
    [
      ['k', 0],
      ['k', 998],
    ],
  ]);
});

it('`retain` inserts a half message again if another call removes it concurrently', async () => {
  const table = new HalfTable(scriptedDatabase('postgres').database, 'm', 'due');
  const add = vi.spyOn(table, 'add').mockResolvedValueOnce(false).mockResolvedValue(true);
  expect(await table.retain({ id: 'a', key: 'k', text: '1' })).toBe(true);
  expect(add).toHaveBeenCalledTimes(2);
});

it('without per-key ordering, new messages are taken in order of due time', async () => {
  const rows = [7, 5, 6].map((due, id) => ({ id, attempts: 0, due }));
  const { database } = scriptedDatabase('postgres', { 'attempts = 0 ORDER BY due LIMIT 9': rows });
  const { fresh } = await new MessageTable(database, 'm', 'due').take([0], [], 9, { fresh: true, retries: false });
  expect(fresh.map(({ due }) => due)).toEqual([5, 6, 7]);
});

it.each([true, false])('an outbox sends NOTIFY, outside XA, only if `notify` is set: %s', async (notify) => {
  const { database, query, sent } = scriptedDatabase('postgres');
  await new Outbox(database, { notify }).add(query, { key: 'k', body: 1 });
  expect(sent.at(-1)!.includes("('quorate.xa', true) = 'on' THEN '' ELSE pg_notify('quorate_outbox'")).toBe(notify);
});
