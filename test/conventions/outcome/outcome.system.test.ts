import { beforeAll, describe, expect, it } from 'vitest';
import { onEachServer, type DatabaseFixture } from '../../services/transaction/databases.js';
import { isInstalled } from '../../support/servers/installed.js';
import { startRedis } from '../../support/servers/redis.js';
import { testTable } from './driver.js';
import { EXEMPT } from './exempt.js';
import { readPublicCalls } from './public-calls.js';
import { redisTable, sqlServerTable } from './rows/servers.js';
import { QUICK_TABLES, SLOW_TABLES } from './tables.js';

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
  // These two return the methods that the user has defined.
  const calls = [...readPublicCalls(), 'RpcClient.service', 'StateClient.with'];
  expect([...tested, ...exempt].sort()).toEqual(calls.sort());
});
