import { beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../../src/core/system.ts';
import type { NewJob } from '../../../../src/entries/jobs.ts';
import { connectRedisJobs } from '../../../../src/entries/jobs/redis.ts';
import { JobFixture } from '../../../../src/tools/testing/conformance/job-fixture.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis } from '../../../support/servers/redis.ts';

describe.runIf(isInstalled('redis'))('retrying a dead child on Redis', () => {
  let fixture: JobFixture;
  beforeEach(async () => {
    const server = await startRedis();
    const jobs = await connectRedisJobs({ url: `redis://127.0.0.1:${server.port}`, log: () => {} });
    fixture = new JobFixture(jobs.engine, jobs.engine, 'q', { clock: systemClock, timeoutMs: 5000 });
    return () => jobs.close().finally(() => server.stop());
  });

  /** Adds `parent` with a successful `sibling` and a dead `child`. */
  async function addFamily(key: NewJob['key'] = null, childKey = key) {
    await fixture.add({
      id: 'parent',
      key,
      children: { group: 'g', jobs: fixture.jobs('sibling', { id: 'child', key: childKey }) },
    });
    const [sibling, child] = await fixture.claimOnly(['sibling', 'child']);
    await fixture.settle(sibling!, { type: 'done', outcome: 'good' });
    await fixture.settle(child!, { type: 'dead', outcome: 'bad' });
  }
  const retryChild = () => fixture.engine.retry('q', ['child']);
  const outcomes = async () => (await fixture.engine.childOutcomes('q', 'parent', 0)).map(({ outcome }) => outcome);

  it.each(['running', 'done'] as const)('leaves a %s parent and its child outcomes unchanged', async (state) => {
    await addFamily();
    const parent = await fixture.claimNext('parent');
    if (state === 'done') await fixture.finish([parent]);
    await retryChild();
    expect(await fixture.engine.get('q', 'parent')).toMatchObject({ state, runAt: parent.runAt });
    expect(await outcomes()).toEqual(['good', 'bad']);
  });

  it('does not deadlock with a parent that holds their key between attempts', async () => {
    await addFamily('k');
    await fixture.settle(await fixture.claimNext('parent'), { type: 'retry', delayMs: 0 });
    await retryChild();
    for (const id of ['parent', 'child']) await fixture.finish(await fixture.claimOnly([id]));
    expect(await fixture.engine.counts('q')).toMatchObject({ done: 3 });
  });

  it("delays the next attempt of a parent without a key, and replaces only that child's outcome", async () => {
    await addFamily();
    await fixture.settle(await fixture.claimNext('parent'), { type: 'retry', delayMs: 0 });
    await retryChild();
    const [child] = await fixture.claimOnly(['child']);
    await fixture.settle(child!, { type: 'done', outcome: 'fixed' });
    await fixture.claimNext('parent');
    expect(await outcomes()).toEqual(['good', 'fixed']);
  });

  it('keeps the parent first in its key if the child has another key', async () => {
    await addFamily('k', 'other');
    await fixture.add({ id: 'later', key: 'k' });
    await retryChild();
    await fixture.finish(await fixture.claimOnly(['child']));
    expect((await fixture.claim()).jobs).toMatchObject([{ id: 'parent' }]);
  });
});
