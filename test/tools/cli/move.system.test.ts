import { readdir } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { availableDialects, startDatabase } from '../../services/transaction/databases.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { budget } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { expectMove, expectUnfinishedJobsMove, memberUrl, runAt } from './app-cases.ts';

const dialects = budget(
  availableDialects.filter((name) => name === 'postgres'),
  availableDialects,
);

it.runIf(isInstalled('redis')).each(dialects)('moves apps between %s and Redis in both directions', async (dialect) => {
  const host = await startDatabase(dialect);
  onTestFinished(() => host.stop());
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const redis = `redis://127.0.0.1:${server.port}`;
  await expectMove(host.address, redis);
  await expectMove(`${redis}?prefix=second:`, `${host.address}?prefix=second`);
  await expectUnfinishedJobsMove(host.address, redis);
  await expectUnfinishedJobsMove(`${redis}?prefix=second:`, `${host.address}?prefix=second`);
  expect(await runAt(host.address, 'transactions')).toMatchObject({ code: 0, error: '' });
  expect((await runAt(redis, 'transactions')).error).toContain('Redis cannot keep sagas');
});

it.runIf(isInstalled('postgres'))('moves unfinished jobs between two schemas of one database', async () => {
  const server = await startPostgres();
  onTestFinished(() => server.stop());
  await administer(server.port, 'CREATE SCHEMA other');
  await expectUnfinishedJobsMove(
    `${postgresUrl(server.port)}?schema=public`,
    `${postgresUrl(server.port)}?schema=other`,
  );
});

it('moves unfinished jobs from an embedded member to SQLite', async () =>
  expectUnfinishedJobsMove(await memberUrl(), `sqlite:${await temporaryDirectory()}/shop.db`));

it('moves an app from an embedded member to SQLite, and creates nothing for a misspelt URL', async () => {
  const folder = await temporaryDirectory();
  const url = `sqlite:${folder}/shop.db`;
  expect([(await runAt(url, 'kv list')).code, await readdir(folder)]).toEqual([2, []]);
  await expectMove(await memberUrl(), url);
  expect((await runAt(`${url}?prefix=typo`, 'jobs')).error).toContain('no table typo_jobs_jobs');
  expect((await runAt(url, `kv copy --to ${url}?prefix=next`)).out).toBe('copied 2 of 2 keys\n');
  expect((await runAt(url, `jobs move typo --to ${url}?prefix=next`)).error).toContain('no queue typo');
});
