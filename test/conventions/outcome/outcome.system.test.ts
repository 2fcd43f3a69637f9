import { beforeAll, describe, expect, it } from 'vitest';
import { onEachServer, type DatabaseFixture } from '../../services/transaction/databases.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { testTable } from './driver.ts';
import { EXEMPT } from './exempt.ts';
import { readPublicCalls } from './public-calls.ts';
import { redisTable, sqlServerTable } from './rows/servers.ts';
import { QUICK_TABLES, SLOW_TABLES } from './tables.ts';

// `outcome.test.ts` runs the quick tables.
describe.each(Object.entries(SLOW_TABLES))('%s', (_, table) => testTable(table));

onEachServer('through a relay', (fixture) => testTable(sqlServerTable(fixture)));

describe.runIf(isInstalled('redis'))('through a relay on redis', () => {
  const server = { port: 0 };
  beforeAll(async () => {
    const redis = await startRedis();
    server.port = redis.port;
    return () => redis.stop();
  });
  testTable(redisTable(server));
});

it('every public call that returns a promise has either a row or one reason why it needs none', () => {
  const tables = [...Object.values({ ...QUICK_TABLES, ...SLOW_TABLES }), sqlServerTable({} as DatabaseFixture)];
  const tested = new Set(tables.flatMap(({ rows }) => Object.keys(rows).map((name) => name.split(',')[0]!)));
  const exempt = Object.values(EXEMPT).flatMap((names) => names.trim().split(/\s+/));
  // These return the methods that the user has defined.
  const calls = [...readPublicCalls(), 'Entities.get', 'RpcClient.service', 'StateClient.with'];
  expect([...tested, ...exempt].sort()).toEqual(calls.sort());
});
