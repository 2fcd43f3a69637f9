import { it, onTestFinished } from 'vitest';
import { systemClock } from '../../../../src/base/core/system.js';
import { connectRedisJobs } from '../../../../src/entries/jobs/redis.js';
import { JobFixture } from '../../../../src/tools/testing/conformance/job-fixture.js';
import { isInstalled } from '../../../support/servers/installed.js';
import { startRedis } from '../../../support/servers/redis.js';
import { expectReturnsKeepPlace } from '../return-case.js';

it.runIf(isInstalled('redis'))(
  'on Redis, a job that is requeued with `keepsRunAt` keeps its position in the queue',
  async () => {
    const server = await startRedis();
    onTestFinished(() => server.stop());
    await using jobs = await connectRedisJobs({ url: `redis://127.0.0.1:${server.port}`, log: () => {} });
    await expectReturnsKeepPlace(
      new JobFixture(jobs.engine, jobs.engine, 'q', { clock: systemClock, timeoutMs: 5000 }),
    );
  },
);
