import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.js';
import { replicatedTransactions } from '../../../../src/entries/transaction.js';

const get = async (ids: string[]) => ids.map((id) => ({ id, owner: id === 'taken' ? 'other' : 'me' }));
const refuse = (code: string) => () => Promise.reject(new QuorateError(code, 'refused'));
const lacking = ['page', 'claimable', 'cleanable', 'listIds', 'overdueNames'].map(
  (name) => [name, refuse('unknown-function')] as const,
);
/** A store on members of release 0.2.0. */
const over = (calls: object) => replicatedTransactions({ ...Object.fromEntries(lacking), get, ...calls } as never);

it('finds events by reading histories on members that lack the query', async () => {
  const store = over({ woken: refuse('unknown-function'), get: async ([name]: string[]) => [{ steps: [{ name }] }] });
  expect(await store.woken!([...'abc'].map((id) => ({ id, wakeOn: ['a', 'c'] })))).toEqual(['a', 'c']);
});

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

it.each([
  ['unknown-function', 'paid', true, [3_600_000, 0]],
  ['command-unavailable', 'sent', true, [3_600_000]],
  ['unknown-function', 'paid', false, [3_600_000]],
])('suspend falls back to updates after %s (record: %s, allowed: %s)', async (code, name, isAllowed, dues) => {
  const update = vi.fn(async () => isAllowed);
  const store = over({ suspend: refuse(code), update, get: async () => [{ steps: [{ name }] }] });
  expect(await store.suspend!('a', 3, { dueInMs: 1e9 }, ['paid'])).toBe(isAllowed);
  expect(update.mock.calls).toEqual(dues.map((dueInMs) => ['a', 3, { dueInMs }]));
});

it('other errors cause no fallback', async () => {
  await expect(over({ page: refuse('timeout') }).get('a')).rejects.toMatchObject({ code: 'timeout' });
});

it('older members tell overdue names by their counts', async () => {
  const count = async () => [4, 5, 6].map((overdueMs) => ({ name: `${overdueMs}`, overdueMs }));
  expect(await over({ count }).overdueNames!(5)).toEqual(['6']);
});

it('a list leaves out what has ended or recovered between its queries', async () => {
  const items = [
    { id: 'a', state: 'aborted', problem: 'stuck' },
    { id: 'b', state: 'open', problem: null },
    { id: 'c', state: 'open', problem: 'stuck' },
  ];
  const store = over({ listIds: async () => [...'abc'], page: async () => ({ items, next: null }) });
  expect(await store.list({ stuck: true })).toEqual([items[2]]);
});

it('works on a wrapper that has only the calls of release 0.2.0', async () => {
  const store = replicatedTransactions({
    get,
    claim: async () => ['a'],
    list: async () => [],
    clean: async () => 3,
  } as never);
  expect(await store.claim({ owner: 'me', names: ['n'], leaseMs: 70, limit: 3 })).toEqual(await get(['a']));
  expect([await store.list(), await store.clean(0)]).toEqual([[], 3]);
});
