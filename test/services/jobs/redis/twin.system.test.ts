import { it, onTestFinished } from 'vitest';
import { connectRedisJobs } from '../../../../src/entries/jobs/redis.ts';
import { budget } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { compareWithModel } from '../model-comparison.ts';

it.runIf(isInstalled('redis'))('the Redis engine matches the model for random calls', async () => {
  const server = await startRedis();
  onTestFinished(() => server.stop());
  await using jobs = await connectRedisJobs({ url: `redis://127.0.0.1:${server.port}`, log: () => {} });
  await compareWithModel(jobs.engine, budget(40, 600));
});
