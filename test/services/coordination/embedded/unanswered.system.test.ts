import { expect, it } from 'vitest';
import { type CoordinationStore } from '../../../../src/entries/coordination.js';
import { listAt, transact } from '../../../../src/entries/coordination/embedded.js';
import { unanswered } from './unanswered-fixtures.js';

const calls: Readonly<Record<string, (store: CoordinationStore) => Promise<unknown>>> = {
  openSession: (store) => store.openSession(),
  get: (store) => store.get('k'),
  put: (store) => store.put('k', ''),
  delete: (store) => store.delete('k'),
  list: (store) => store.list(''),
  previous: (store) => store.previous('', 9n),
  enqueue: (store) => store.enqueue('q/', '1', ''),
  transact: (store) => transact(store, { then: [{ get: 'k' }] }),
  listAt: (store) => listAt(store, '', 2n),
};

it.each(Object.keys(calls))('%s without an answer goes by its own name', async (name) => {
  const error = await unanswered(calls[name]!);
  expect(error).toMatchObject({ code: 'timeout' });
  expect(String(error)).toMatch(new RegExp(`: ${name} had no answer within 30000 ms\\. `));
});
