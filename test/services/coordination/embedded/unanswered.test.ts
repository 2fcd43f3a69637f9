import { expect, it } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.js';
import { StoreCluster } from './store-cluster.js';
import { unanswered } from './unanswered-fixtures.js';

it('a write that may have happened says what to do', async () => {
  const cluster = await StoreCluster.start();
  const leader = cluster.leader!;
  cluster.cut(leader);
  const error = await cluster.settled(
    cluster.members
      .get(leader)!
      .put('k', 'v')
      .catch((reason: unknown) => reason),
  );
  expect(error).toMatchObject({ outcome: 'unknown', message: expect.stringContaining('read before you write again') });
});

it('a lock without an answer says which one it is, and is not taken', async () => {
  const error = await unanswered((store) => new Mutex(store, 'nightly').tryLock());
  expect(error).toMatchObject({ code: 'timeout', outcome: 'failed' });
  expect(String(error)).toMatch(/the lock locks\/nightly\/ .* openSession had no answer within/);
});
