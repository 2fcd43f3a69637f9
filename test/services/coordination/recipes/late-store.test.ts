import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import {
  Election,
  Mutex,
  NodeNumbers,
  Registry,
  Semaphore,
  Tasks,
  type CoordinationStore,
} from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

const ttlMs = 1000;

const CALLS: Record<string, (store: CoordinationStore) => Promise<unknown>> = {
  lock: (store) => new Mutex(store, 'a', { ttlMs }).lock(),
  campaign: (store) => new Election(store, 'a', { ttlMs }).campaign(),
  acquire: (store) => new Semaphore(store, 'a', 1, { ttlMs }).acquire(),
  take: (store) => new NodeNumbers(store, 'a', { ttlMs }).take(),
  register: (store) => new Registry(store, { ttlMs }).register('api', { address: 'a:1' }),
  work(store) {
    const tasks = new Tasks(store, 'a', { ttlMs });
    return new Promise((resolve, reject) => void Promise.all([tasks.work(resolve), tasks.add('a', 1)]).catch(reject));
  },
};

describe.each(Object.entries(CALLS))('%s', (_, call) => {
  it.each([
    ['before its session is opened', 0],
    ['after its session was opened', 1],
  ])('succeeds when the store stalls for longer than `ttlMs` %s', async (_, answered) => {
    const owners = new Owners();
    let requests = 0;
    const store = owners.openIntercepted(async (request) => {
      if (requests++ >= answered && owners.clock.now() < 3 * ttlMs) await sleepInBackground(owners.clock, 3 * ttlMs);
      return request();
    });
    await expect(owners.settled(call(store))).resolves.toBeDefined();
  });
});
