import { expect, it, onTestFinished } from 'vitest';
import { budget } from '../../budget.js';
import { isInstalled } from '../../engines/installed.js';
import { startRedis } from '../../engines/redis.js';
import { dialectsHere, startDatabase } from '../../services/transaction/databases.js';
import { expectMove, runAt } from './app-cases.js';

const dialects = budget(
  dialectsHere.filter((name) => name === 'postgres'),
  dialectsHere,
);

it.runIf(isInstalled('redis')).each(dialects)('moves an app from %s to Redis, and one back', async (dialect) => {
  const host = await startDatabase(dialect);
  onTestFinished(() => host.stop());
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const redis = `redis://127.0.0.1:${server.port}`;
  await expectMove(host.address, redis);
  await expectMove(`${redis}?prefix=second:`, `${host.address}?prefix=second`);
  expect(await runAt(host.address, 'transactions')).toMatchObject({ code: 0, error: '' });
  expect((await runAt(redis, 'transactions')).error).toContain('Redis cannot keep sagas');
});
