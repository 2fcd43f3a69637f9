import { describe, expect, it } from 'vitest';
import type { Claim } from '../../../../src/entries/jobs.js';
import { valueOf } from '../../../../src/replication/state/call-result.js';
import type { Usage } from '../../../../src/replication/state/capacity.js';
import { claimOf, newJob } from './job-builders.js';
import { open } from './open.js';

/** The size of a job with a one-letter id and no payload. */
const JOB_BYTES = 301;
const FULL = { code: 'queue-full' };
const keepDone = { maxAgeMs: 1000, maxCount: 10 };

function setUp(maxBytes?: number) {
  const { engine, store, clock } = open(maxBytes);
  const used = () => (valueOf(store.query({ name: 'usage', args: [] }, { time: clock.wall() })) as Usage).used;
  /** Adds and ends a job, in a queue whose worker has the given retention settings. */
  async function finish(id: string, type: 'done' | 'dead' | 'cancelled', retention: Partial<Claim> = {}) {
    await engine.add([newJob(id)]);
    if (type === 'cancelled') await engine.cancel('q', [id], 'dead');
    await engine.claim('q', claimOf('c', retention));
    if (type !== 'cancelled') await engine.settle('q', [{ id, claim: 'c', type }]);
  }
  return { engine, clock, used, finish };
}

describe('a full embedded engine', () => {
  it('protects a cancelled job until the age in `keep.done` has passed', async () => {
    const { engine, clock, finish } = setUp(400);
    await finish('a', 'cancelled', { keepDone });
    clock.advance(999);
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
    clock.advance(1);
    expect(await engine.add([newJob('b')])).toEqual([true]);
  });

  it('protects cancelled jobs if `keep.dead` was set while the queue had no dead jobs', async () => {
    const { engine, finish } = setUp(400);
    await finish('a', 'cancelled');
    await engine.retry('q', ['a']);
    await engine.claim('q', claimOf('d', { keepsDead: true }));
    await engine.settle('q', [{ id: 'a', claim: 'd', type: 'retry', delayMs: 0 }]);
    await engine.cancel('q', ['a'], 'dead');
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
  });

  it.each(['maxAgeMs', 'maxCount'])('protects a done job after only `keep.done.%s` is raised', async (name) => {
    const { engine, finish } = setUp(400);
    await finish('a', 'done', { keepDone: { ...keepDone, [name]: 0 } });
    await engine.claim('q', claimOf('d', { keepDone }));
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
  });
});

describe('the reported usage of an embedded engine', () => {
  it('includes failed jobs, but not evictable cancelled jobs', async () => {
    const { used, finish } = setUp();
    await finish('a', 'dead');
    await finish('b', 'cancelled');
    expect(used()).toBe(JOB_BYTES);
  });

  it.each([
    ['done', { keepDone }],
    ['cancelled', { keepsDead: true }],
  ] as const)('includes a %s job that %j protects', async (type, retention) => {
    const { used, finish } = setUp();
    await finish('a', type, retention);
    expect(used()).toBeGreaterThanOrEqual(JOB_BYTES);
  });

  it('includes a cancelled job again after it is retried', async () => {
    const { engine, used, finish } = setUp();
    for (const id of 'ab') await finish(id, 'cancelled');
    await engine.retry('q', ['a']);
    expect(used()).toBeGreaterThanOrEqual(JOB_BYTES);
  });

  it('returns to zero after a parent and its retried child are removed', async () => {
    const { engine, used } = setUp();
    await engine.add([newJob('p', { children: { group: 'g', jobs: [newJob('a')] } })]);
    await engine.cancel('q', ['a'], 'dead');
    await engine.retry('q', ['a']);
    await engine.remove('q', ['p', 'a']);
    expect(used()).toBe(0);
  });
});
