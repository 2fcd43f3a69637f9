import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { replicatedTransactions } from '../../../../src/entries/transaction.ts';

const get = async (ids: string[]) => ids.map((id) => ({ id, owner: id === 'taken' ? 'other' : 'me', steps: [] }));
const refuse = (code: string) => () => Promise.reject(new QuorateError(code, 'refused'));
const page = async (ids: string[]) => ({ items: await get(ids), next: null });
/** Creates a store on a mock state. */
const storeWith = (calls: object) =>
  replicatedTransactions({ page, claimable: async () => 3, cleanable: async () => true, ...calls } as never);

it('`get` reads the whole history from a member that lacks the query for single records', async () => {
  const steps = [{ name: 'pay', value: '{}' }];
  const page = async (_: string[], withSteps: boolean) => ({
    items: [{ id: 'a' }, ...(withSteps ? steps : [])],
    next: null,
  });
  expect(await storeWith({ page, records: refuse('unknown-function') }).get('a', ['pay'])).toEqual({ id: 'a', steps });
});

it('`claim` omits a transaction that another owner has taken in the meantime', async () => {
  const claim = vi.fn(async () => ['a', 'taken', 'c']);
  expect(await storeWith({ claim }).claim({ owner: 'me', names: ['n'], leaseMs: 70, limit: 3 })).toEqual(
    await get(['a', 'c']),
  );
  expect(claim).toHaveBeenCalledWith('me', ['n'], 70, 3);
});

it.each([
  [true, null],
  [false, { id: 'a', owner: 'me', steps: [] }],
])('`create` returns a transaction only if it already existed (new: %s)', async (isNew, found) => {
  expect(await storeWith({ create: async () => isNew }).create({ id: 'a', name: 'n', input: '1', dueInMs: 0 })).toEqual(
    found,
  );
});

it('a replicated store forwards arguments to the state, and returns its results', async () => {
  const call = vi.fn(async () => false);
  const store = storeWith({
    renew: call,
    update: call,
    listIds: (...given: []) => call(...given).then(() => []),
    clean: call,
  });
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

it("a replicated store's list honours a limit of 0, and rounds a fractional limit down", async () => {
  const list = vi.fn(async () => []);
  expect(await storeWith({ listIds: list }).list({ limit: 0 })).toEqual([]);
  await storeWith({ listIds: list }).list({ limit: 2.5 });
  expect(list.mock.calls).toEqual([[false, 2]]);
});

it('a timeout does not trigger the fallback for older members', async () => {
  await expect(storeWith({ records: refuse('timeout') }).get('a', ['pay'])).rejects.toMatchObject({ code: 'timeout' });
});

it('`list` omits transactions that finished or recovered between its two queries', async () => {
  const items = [
    { id: 'a', state: 'aborted', problem: 'stuck' },
    { id: 'b', state: 'open', problem: null },
    { id: 'c', state: 'open', problem: 'stuck' },
  ];
  const store = storeWith({ listIds: async () => [...'abc'], page: async () => ({ items, next: null }) });
  expect(await store.list({ stuck: true })).toEqual([items[2]]);
});
