import { describe, expect, it } from 'vitest';
import {
  Election,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
  type Grant,
  type StoreEngine,
} from '../../../../src/entries/coordination.ts';
import { budget } from '../../../support/budget.ts';
import { Owners } from '../owners.ts';

/** Opens a store that calls `count` for each request and each change notification. */
function openCounting(owners: Owners, count: () => void): CoordinationStore {
  const engine = owners.client();
  const counting = (name: 'get' | 'put' | 'delete' | 'list'): Partial<StoreEngine> => ({
    [name]: (...request: never[]) => {
      count();
      return (engine[name] as (...request: never[]) => unknown)(...request);
    },
  });
  const subscribe: StoreEngine['subscribe'] = (prefix, push, gap) => {
    count();
    return engine.subscribe!(
      prefix,
      (change) => {
        count();
        push(change);
      },
      gap,
    );
  };
  const calls = { ...counting('get'), ...counting('put'), ...counting('delete'), ...counting('list'), subscribe };
  return owners.open(calls);
}

/** Counts the messages needed to hand the lock to the next of `waiters` waiting processes. */
async function countHandOverMessages(
  waiters: number,
  acquire: (store: CoordinationStore) => Promise<Grant>,
): Promise<number> {
  const owners = new Owners();
  let messages = 0;
  const open = (): CoordinationStore => openCounting(owners, () => messages++);
  const owner = await acquire(open());
  let next = 0;
  for (let waiter = 0; waiter < waiters; waiter++) void acquire(open()).then(() => next++);
  await owners.run(100);
  const before = messages;
  await owner.release();
  await owners.run(100);
  expect(next).toBe(1);
  return messages - before;
}

describe('a lock that is handed over while many processes wait', () => {
  it.each<[string, number, number, (store: CoordinationStore) => Promise<Grant>]>([
    ['mutex', 4, budget(50, 1000), (store) => new Mutex(store, 'job').lock()],
    ['write lock', 4, budget(50, 1000), (store) => new ReadWriteLock(store, 'job').write.lock()],
    ['leadership', 4, budget(50, 1000), (store) => new Election(store, 'job').campaign()],
    ['permit', 13, budget(50, 1000), (store) => new Semaphore(store, 'job', 1).acquire()],
  ])(
    'costs the same number of messages regardless of the number of waiters: %s',
    async (_, messages, waiters, acquire) => {
      expect([await countHandOverMessages(2, acquire), await countHandOverMessages(waiters, acquire)]).toEqual([
        messages,
        messages,
      ]);
    },
  );
});
