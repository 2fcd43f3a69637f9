import { getEventListeners } from 'node:events';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  lockAll,
  Mutex,
  NodeNumbers,
  Registry,
  Tasks,
  type CoordinationStore,
} from '../../../src/entries/coordination.ts';
import { Owners } from './owners.ts';

type Use = (store: CoordinationStore, signal: AbortSignal) => Promise<unknown>;

async function readOne(source: AsyncIterable<unknown>): Promise<void> {
  const values = source[Symbol.asyncIterator]();
  await values.next();
  await values.return?.();
}

const uses: Record<string, Use> = {
  'a watch': (store, signal) => readOne(store.watch('', { signal })),
  'a service watch': (store, signal) => readOne(new Registry(store).watch('api', { signal })),
  '`lockAll`': async (store, signal) => (await lockAll([new Mutex(store, 'a')], { signal })).release(),
  'a node number': async (store, signal) => (await new NodeNumbers(store, 'a').take({ signal })).release(),
  async 'a registration update'(store, signal) {
    await using registration = await new Registry(store).register('api', { address: 'a:1' });
    await registration.drain({ signal });
  },
  async 'a task'(store) {
    const tasks = new Tasks(store, 'jobs');
    await tasks.add('a', 1);
    await new Promise((resolve) => void tasks.work(() => resolve(null)).catch(() => {}));
  },
};

describe('a long-lived abort signal', () => {
  afterEach(() => void vi.restoreAllMocks());

  it.each(Object.entries(uses))('retains no listeners or dependent signals after use by %s', async (_, use) => {
    const any = vi.spyOn(AbortSignal, 'any'); // Node.js retains memory on the source signals for every call
    const owners = new Owners();
    const { signal } = new AbortController();
    await owners.settled(use(owners.open(), signal));
    expect(any).not.toHaveBeenCalled();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});
