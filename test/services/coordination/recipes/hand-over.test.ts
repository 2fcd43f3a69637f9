import { describe, expect, it } from 'vitest';
import {
  Election,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
  type Grant,
  type StoreEngine,
} from '../../../../src/entries/coordination.js';
import { budget } from '../../../budget.js';
import { Owners } from '../owners.js';

/** Counts the requests of processes, and the changes that the engine tells them. */
function counted(owners: Owners): { readonly store: CoordinationStore; readonly count: () => number } {
  const engine = owners.client();
  let messages = 0;
  const counting = (name: 'get' | 'put' | 'delete' | 'list'): Partial<StoreEngine> => ({
    [name]: (...request: never[]) => {
      messages++;
      return (engine[name] as (...request: never[]) => unknown)(...request);
    },
  });
  const subscribe: StoreEngine['subscribe'] = (prefix, push, gap) => {
    messages++;
    return engine.subscribe!(
      prefix,
      (change) => {
        messages++;
        push(change);
      },
      gap,
    );
  };
  const calls = { ...counting('get'), ...counting('put'), ...counting('delete'), ...counting('list'), subscribe };
  return { store: owners.open(calls), count: () => messages };
}

/** How many messages it takes until the next of so many has the lock. */
async function handOver(waiters: number, ask: (store: CoordinationStore) => Promise<Grant>): Promise<number> {
  const owners = new Owners();
  const { store, count } = counted(owners);
  const owner = await ask(store);
  let next = 0;
  for (let waiter = 0; waiter < waiters; waiter++) void ask(store).then(() => next++);
  await owners.run(100);
  const before = count();
  await owner.release();
  await owners.run(100);
  expect(next).toBe(1);
  return count() - before;
}

describe('a lock that is handed over while 1,000 processes wait', () => {
  it.each<[string, number, number, (store: CoordinationStore) => Promise<Grant>]>([
    ['mutex', 4, budget(200, 1000), (store) => new Mutex(store, 'job').lock()],
    ['lock for writing', 4, budget(200, 1000), (store) => new ReadWriteLock(store, 'job').write.lock()],
    ['leadership', 4, budget(200, 1000), (store) => new Election(store, 'job').campaign()],
    ['permit', 13, budget(200, 1000), (store) => new Semaphore(store, 'job', 1).acquire()],
  ])('takes no more messages than for two: %s', async (_, messages, waiters, ask) => {
    expect([await handOver(2, ask), await handOver(waiters, ask)]).toEqual([messages, messages]);
  });
});
