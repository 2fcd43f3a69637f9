import { expect, it, vi } from 'vitest';
import type { KeyOrderedMap } from '../../../../src/replication/state/collections/ordered-map.js';
import { claimOf, newJob, newJobs } from './drafts.js';
import { open } from './open.js';

it.each([
  ['ready', () => ({})],
  ['behind one key', () => ({ key: 'hot' })],
  ['due together', () => ({ delayMs: 10 })],
  ['delayed with a higher priority', (at: number) => ({ delayMs: 1000 + at, priority: 1 })],
])('reads as many rows for a claim whatever the number of jobs that are %s', async (_, more) => {
  const readsWith = async (count: number): Promise<number> => {
    const { engine, clock, store } = open();
    await engine.add([...newJobs(count, more), newJob('last')]);
    clock.advance(10);
    const get = vi.spyOn(store.collection('rows', 'orderedMap') as KeyOrderedMap<number, string>, 'get');
    expect((await engine.claim('q', claimOf('c', { maxJobs: 5 }))).jobs).not.toEqual([]);
    return get.mock.calls.length;
  };
  expect(await readsWith(900)).toBe(await readsWith(10));
});
