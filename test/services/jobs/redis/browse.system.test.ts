import { describe, onTestFinished } from 'vitest';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { browseCases } from '../browse-cases.ts';

describe.runIf(isInstalled('redis'))('the Redis engine', () =>
  browseCases(async () => {
    const server = await startRedis();
    onTestFinished(() => server.stop());
    return connectRedisJobs({ url: `redis://127.0.0.1:${server.port}`, log() {} });
  }),
);
