import { expect, it } from 'vitest';
import {
  BranchFence,
  HalfMessages,
  HeldBranches,
  Inbox,
  Notifications,
  Outbox,
  TransactionTable,
  XaBranches,
} from '../../../src/entries/transaction.ts';
import { scriptedDatabase } from './scripted-database.ts';

const { database } = scriptedDatabase('postgres');
const table = 'mine';
const outbox = new Outbox(database, { table });
const half = new HalfMessages({ producer: 'p', outbox, fence: new BranchFence(database) });

it.each([
  ['HeldBranches', new HeldBranches(database, { store: { get: async () => null }, table }), ['mine']],
  ['XaBranches', new XaBranches(database, { coordinator: 'sixteen-letters-', table }), ['mine']],
  ['Inbox', new Inbox(database, { table }), ['mine']],
  ['Outbox', outbox, ['mine', 'mine_owners']],
  ['Notifications', new Notifications(database, { table }), ['mine', 'mine_owners']],
  ['HalfMessages', half, ['quorate_half_p', 'quorate_half_p_owners']],
  ['TransactionTable', new TransactionTable(database, { table }), ['mine', 'mine_steps']],
])('the schema of %s has all its tables, under the given name', (_, { schema }, tables) => {
  expect(schema.join().match(/(?<=CREATE TABLE IF NOT EXISTS )\w+/g)).toEqual(tables);
});
