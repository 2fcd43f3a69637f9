import { expect, it, vi } from 'vitest';
import { replicatedTransactions } from '../../../../src/entries/transaction.js';

const get = async (ids: string[]) => ids.map((id) => ({ id, owner: id === 'taken' ? 'other' : 'me' }));
const over = (calls: object) => replicatedTransactions({ get, ...calls } as never);

it('a claim leaves out a transaction that another owner has taken since', async () => {
  const claim = vi.fn(async () => ['a', 'taken', 'c']);
  expect(await over({ claim }).claim({ owner: 'me', names: ['n'], leaseMs: 70, limit: 3 })).toEqual(
    await get(['a', 'c']),
  );
  expect(claim).toHaveBeenCalledWith('me', ['n'], 70, 3);
});

it.each([
  [true, null],
  [false, { id: 'a', owner: 'me' }],
])('create returns only a transaction that was there (new: %s)', async (isNew, found) => {
  expect(await over({ create: async () => isNew }).create({ id: 'a', name: 'n', input: '1', dueInMs: 0 })).toEqual(
    found,
  );
});

it('a replicated store passes arguments and refusals on', async () => {
  const call = vi.fn(async () => false);
  const store = over({ renew: call, update: call, list: call, clean: call });
  await store.renew('me', [], 70);
  await store.renew('me', ['a'], 70);
  expect(await store.update('a', 3, { state: 'aborting' })).toBe(false);
  await store.list();
  await store.list({ stuck: true, limit: 7 });
  await store.clean(90, 5);
  expect(call.mock.calls).toEqual([
    ['me', ['a'], 70],
    ['a', 3, { state: 'aborting' }],
    [false, 100],
    [true, 7],
    [90, 5],
  ]);
});

it('a replicated store lists no more than a limit of 0 or a fraction', async () => {
  const list = vi.fn(async () => ['a', 'b']);
  expect(await over({ list }).list({ limit: 0 })).toEqual([]);
  await over({ list }).list({ limit: 2.5 });
  expect(list.mock.calls).toEqual([[false, 2]]);
});
