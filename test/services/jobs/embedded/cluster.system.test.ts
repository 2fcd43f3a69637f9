import { expect, it, vi } from 'vitest';
import { Jobs } from '../../../../src/entries/jobs.js';
import { openTestCluster, openTestState } from '../../../../src/entries/state/testing.js';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.js';
import { jobsState } from '../../../../src/services/jobs/embedded/state.js';
import { claimOf, newJob } from './drafts.js';

it('gives a job of any size around that of the largest result', async () => {
  await using member = await openTestState(jobsState());
  const engine = new EmbeddedEngine(member, member.clock);
  for (let bytes = 15_600; bytes < 16_600; bytes += 30) {
    const input = '€'.repeat(bytes / 3);
    await engine.add([newJob(`j${bytes}`, { input })]);
    expect((await engine.claim('q', claimOf(`c${bytes}`))).jobs).toMatchObject([{ input }]);
  }
});

it('wakes an idle worker after its leader has crashed', async () => {
  await using cluster = await openTestCluster(jobsState());
  const { clock } = cluster;
  const jobs = new Jobs(new EmbeddedEngine(cluster.client(), clock), { clock, pollMs: 3_600_000 });
  const handler = vi.fn();
  jobs.queue('q').work(handler);
  await cluster.advance(1000);
  await cluster.crash(await cluster.leader());
  await cluster.state.add([newJob('a')]);
  await cluster.advance(4000);
  expect(handler).toHaveBeenCalledOnce();
  await cluster.run(jobs.close());
});
