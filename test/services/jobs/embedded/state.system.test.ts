import { expect, it, vi } from 'vitest';
import type { KeyOrderedMap } from '../../../../src/replication/state/collections/ordered-map.ts';
import { claimOf, newJob, newJobs } from './job-builders.ts';
import { open } from './open.ts';

it.each([
  ['ready', () => ({})],
  ['queued under one key', () => ({ key: 'hot' })],
  ['due at the same time', () => ({ delayMs: 10 })],
  ['delayed with a higher priority', (at: number) => ({ delayMs: 1000 + at, priority: 1 })],
])('a claim reads the same number of rows with 10 or 900 jobs that are %s', async (_, more) => {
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
