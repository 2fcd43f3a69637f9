import { describe, expect, it } from 'vitest';
import { claimOf, newJob, newJobs } from './job-builders.ts';
import { open } from './open.ts';

describe('the embedded engine', () => {
  it('defers at most 1,000 rate-limited jobs per claim, and continues in the next claim', async () => {
    const { engine } = open();
    const limits = { keyRate: { limit: 1, windowMs: 1000 }, keyConcurrency: 2 };
    await engine.add(newJobs(1000, (at) => ({ key: `k${at}` })));
    await engine.claim('q', claimOf('first', { maxJobs: 1000, limits }));
    await engine.add(newJobs(1000, (at) => ({ id: `second${at}`, key: `k${at}` })));
    await engine.add([newJob('free')]);
    expect(await engine.claim('q', claimOf('c', { limits }))).toEqual({ jobs: [], nextInMs: 0 });
    expect(await engine.claim('q', claimOf('d', { limits }))).toMatchObject({ jobs: [{ id: 'free' }], nextInMs: 1000 });
  });

  it('lists a waiting job that is stored behind more than 10,000 running jobs', async () => {
    const { engine } = open();
    const jobs = newJobs(10_001);
    await engine.add([...jobs, newJob('z', { delayMs: 1 })]);
    while ((await engine.claim('q', claimOf('c', { maxJobs: 1000 }))).nextInMs === 0);
    const page = await engine.list('q', { state: 'waiting', after: null, limit: 10 });
    expect(page).toMatchObject({ jobs: [{ id: 'z' }], next: null });
  });
});
