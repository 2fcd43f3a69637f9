import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { ResultWaiters } from '../../../../src/services/transaction/coordinator/waiters.ts';

const reason = new Error('given up');

it('an aborted waiter frees its slot, and the other waiters get the result', async () => {
  const waiters = new ResultWaiters();
  const leaving = new AbortController();
  const { signal } = new AbortController();
  const all = Promise.allSettled([leaving.signal, signal, undefined].map((each) => waiters.wait('a', each)));
  leaving.abort(reason);
  expect(waiters.size).toBe(2);
  waiters.settle({ id: 'a', state: 'committed', output: '{"value":7}' });
  expect([waiters.size, waiters.keys(), getEventListeners(signal, 'abort')]).toEqual([0, [], []]);
  expect(await all).toMatchObject([{ reason }, { value: 7 }, { value: 7 }]);
});

it('a waiter that is both aborted and rejected frees its slot only once', async () => {
  const waiters = new ResultWaiters();
  void waiters.wait('a');
  await expect(waiters.wait('a', AbortSignal.abort(reason), Promise.reject(new Error('late')))).rejects.toBe(reason);
  expect(waiters.size).toBe(1);
});

it('`close` rejects current and future waiters', async () => {
  const waiters = new ResultWaiters();
  const present = [...'aab'].map((id) => waiters.wait(id));
  waiters.close(reason);
  const all = Promise.allSettled([...present, waiters.wait('c')]);
  expect(waiters.size).toBe(0);
  expect(await all).toEqual(Array(4).fill({ status: 'rejected', reason }));
});
