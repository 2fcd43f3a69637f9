import { expect, it } from 'vitest';
import { storeState } from '../../../src/services/coordination/embedded/state.ts';
import { LocalLockQueue } from '../../../src/services/coordination/recipes/local-queue.ts';
import { MAX_WAITERS } from '../../../src/services/coordination/recipes/wait-queue.ts';
import { PositionAllocator } from '../../../src/services/coordination/recipes/tasks/positions.ts';
import { StateLog } from '../../replication/state/state-log.ts';

it('`LocalLockQueue` rejects waiters beyond `MAX_WAITERS`', async () => {
  const line = LocalLockQueue.of(new Map(), 'job');
  const { signal } = new AbortController();
  const enter = () => line.enter(false, signal, () => new Promise(() => {}));
  for (let n = 0; n <= MAX_WAITERS; n++) void enter();
  await expect(enter()).rejects.toMatchObject({ code: 'overloaded' });
});

it('`PositionAllocator` delays a task by at most ten seconds to preserve order', () => {
  const turns = new PositionAllocator();
  for (let n = 0; n < 161_000; n++) turns.take(5);
  expect(turns.take(5).due).toBe(10_005);
});

it('an embedded store keeps 10,000 revisions of history, and rejects reads of older ones', () => {
  const log = new StateLog(storeState);
  for (let round = 0; round < 11; round++) {
    log.apply(Array.from({ length: 1000 }, (_, at) => log.callOf('put', 'a', `${round} ${at}`)));
  }
  const { revision, compacted } = log.query('head') as Record<string, number>;
  expect(revision! - compacted!).toBe(10_000);
  expect(log.query('changesAfter', compacted! - 1)).toBeNull();
  expect(log.query('changesAfter', compacted!)).toHaveLength(10_000);
  expect(() => log.query('range', { from: '', revision: compacted! - 1 })).toThrow(/forgotten/);
});
