import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { replicatedTransactions } from '../../../../src/entries/transaction.ts';

const get = async (ids: string[]) => ids.map((id) => ({ id, owner: id === 'taken' ? 'other' : 'me' }));
const refuse = (code: string) => () => Promise.reject(new QuorateError(code, 'refused'));
const missingCalls = ['page', 'claimable', 'cleanable', 'listIds', 'overdueNames'].map(
  (name) => [name, refuse('unknown-function')] as const,
);
/** Creates a store on a mock state that has only the calls of release 0.2.0. */
const storeWith = (calls: object) =>
  replicatedTransactions({ ...Object.fromEntries(missingCalls), get, ...calls } as never);

it('a replicated store falls back to reading histories when the members lack the `woken` query', async () => {
  const store = storeWith({
    woken: refuse('unknown-function'),
    get: async ([name]: string[]) => [{ steps: [{ name }] }],
  });
  expect(await store.woken!([...'abc'].map((id) => ({ id, wakeOn: ['a', 'c'] })))).toEqual(['a', 'c']);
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
  [false, { id: 'a', owner: 'me' }],
])('`create` returns a transaction only if it already existed (new: %s)', async (isNew, found) => {
  expect(await storeWith({ create: async () => isNew }).create({ id: 'a', name: 'n', input: '1', dueInMs: 0 })).toEqual(
    found,
  );
});

it('a replicated store forwards arguments to the state, and returns its results', async () => {
  const call = vi.fn(async () => false);
  const store = storeWith({ renew: call, update: call, list: call, clean: call });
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
  const list = vi.fn(async () => ['a', 'b']);
  expect(await storeWith({ list }).list({ limit: 0 })).toEqual([]);
  await storeWith({ list }).list({ limit: 2.5 });
  expect(list.mock.calls).toEqual([[false, 2]]);
});

it.each([
  ['unknown-function', 'paid', true, [3_600_000, 0]],
  ['command-unavailable', 'sent', true, [3_600_000]],
  ['unknown-function', 'paid', false, [3_600_000]],
])(
  '`suspend` falls back to `update` after the error %s (stored step: %s, update accepted: %s)',
  async (code, name, isAllowed, dues) => {
    const update = vi.fn(async () => isAllowed);
    const store = storeWith({ suspend: refuse(code), update, get: async () => [{ steps: [{ name }] }] });
    expect(await store.suspend!('a', 3, { dueInMs: 1e9 }, ['paid'])).toBe(isAllowed);
    expect(update.mock.calls).toEqual(dues.map((dueInMs) => ['a', 3, { dueInMs }]));
  },
);

it('a timeout does not trigger the fallback for older members', async () => {
  await expect(storeWith({ page: refuse('timeout') }).get('a')).rejects.toMatchObject({ code: 'timeout' });
});

it('`overdueNames` falls back to `count` on members that run an older version', async () => {
  const count = async () => [4, 5, 6].map((overdueMs) => ({ name: `${overdueMs}`, overdueMs }));
  expect(await storeWith({ count }).overdueNames!(5)).toEqual(['6']);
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

it('`replicatedTransactions` works with a state that has only the methods of release 0.2.0', async () => {
  const store = replicatedTransactions({
    get,
    claim: async () => ['a'],
    list: async () => [],
    clean: async () => 3,
  } as never);
  expect(await store.claim({ owner: 'me', names: ['n'], leaseMs: 70, limit: 3 })).toEqual(await get(['a']));
  expect([await store.list(), await store.clean(0)]).toEqual([[], 3]);
});

it('the fallback for `woken` reads every transaction when they exceed one batch', async () => {
  const store = storeWith({ get: async () => [{ steps: [{ name: 'paid' }] }] });
  const ids = Array.from({ length: 45 }, (_, index) => `t${index}`);
  expect(await store.woken!(ids.map((id) => ({ id, wakeOn: ['paid'] })))).toEqual(ids);
});
