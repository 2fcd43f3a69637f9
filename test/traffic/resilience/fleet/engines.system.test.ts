import { Cluster, Redis } from 'ioredis';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { RedisRateLimiter, SqlRateLimiter } from 'quorate/resilience';
import { postgresDatabase } from 'quorate/sql';
import { isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, startPgbouncer } from '../../../support/servers/postgres.ts';
import { startRedis, startRedisCluster, type RedisServer } from '../../../support/servers/redis.ts';
import { onEachDatabase } from '../../../services/transaction/databases.ts';
import { until } from '../../../support/until.ts';
import { countAllowed, RULE, sharedLimitCases, sqlLimitCases, times } from './engine-cases.ts';

describe.runIf(isInstalled('redis'))('RedisRateLimiter', () => {
  let server: RedisServer;
  const clients: Redis[] = [];
  const open = (): Redis => clients[clients.push(new Redis(server.port, '127.0.0.1')) - 1]!;
  beforeAll(async () => void (server = await startRedis()));
  afterAll(async () => {
    for (const client of clients) client.disconnect();
    await server.stop();
  });

  sharedLimitCases((more) => new RedisRateLimiter({ ...RULE, redis: open(), ...more }));
  describe('with a name', () =>
    sharedLimitCases(
      (more) => new RedisRateLimiter({ ...RULE, redis: open(), name: 'n', keyPrefix: 'named:', ...more }),
    ));

  describe('EVALSHA', () => {
    /** A limiter that has begun to use EVALSHA, and the commands of its later calls. */
    async function limiterUsingEvalsha(name: string) {
      const redis = open();
      await redis.call('ACL', 'SETUSER', name, 'on', '>test', '~*', '+@all');
      await redis.auth(name, 'test');
      const sent = vi.spyOn(redis, 'sendCommand');
      const commands = () => sent.mock.calls.map(([command]) => command.name);
      const limiter = new RedisRateLimiter({ ...RULE, redis, name, whenAway: 'refuse', onError: () => {} });
      await until(async () => (await limiter.look(), commands().at(-1) === 'evalsha'));
      sent.mockClear();
      return { redis, limiter, sent, commands };
    }

    it.each([
      ['flushed', 'SCRIPT FLUSH', ['evalsha', 'eval', 'evalsha', 'evalsha']],
      ['forbidden', 'ACL SETUSER forbidden -evalsha', ['evalsha', 'eval', 'eval', 'eval']],
    ])('counts each call once when the hash is %s', async (name, change, expected) => {
      const { limiter, commands } = await limiterUsingEvalsha(name);
      await open().call(...(change.split(' ') as [string, ...string[]]));
      for (const remaining of [9, 8, 7]) expect(await limiter.consume()).toMatchObject({ remaining });
      expect(commands()).toEqual(expected);
    });

    it('does not repeat a script that may have run', async () => {
      const { limiter, sent, commands } = await limiterUsingEvalsha('lost');
      sent.mockImplementationOnce(() => Promise.reject(new Error('Command timed out')));
      await expect(limiter.consume()).rejects.toMatchObject({ code: 'limit-unavailable' });
      expect(commands()).toEqual(['evalsha']);
    });
  });

  it("stores a key's refill time at keyPrefix + key with an expiry, if the limiter has no name", async () => {
    const redis = open();
    const limiter = new RedisRateLimiter({ ...RULE, redis, keyPrefix: 'own:' });
    const now = Number((await redis.time())[0]) * 1e6;
    await redis.set('own:a b', now + 4 * 3600e6);
    expect(await limiter.consume('a b')).toMatchObject({ allowed: true, remaining: 5 });
    expect(await redis.get('own:a b')).toBe(String(now + 5 * 3600e6));
    expect(await redis.pttl('own:a b')).toBeCloseTo(5 * 3_600_000, -5);
  });

  it('reads a count to whose time an unnamed limiter has appended its marker', async () => {
    const redis = open();
    const now = Number((await redis.time())[0]) * 1e6;
    await redis.set('quorate:limit:marked', `${now + 4 * 3600e6}.0011234567890`);
    const limiter = new RedisRateLimiter({ ...RULE, redis, keyPrefix: 'quorate:limit:' });
    expect(await limiter.consume('marked')).toMatchObject({ allowed: true, remaining: 5 });
  });
});

describe.runIf(isInstalled('redis'))('RedisRateLimiter on Redis Cluster', () => {
  let cluster: Awaited<ReturnType<typeof startRedisCluster>>;
  let redis: Cluster;
  beforeAll(async () => {
    cluster = await startRedisCluster();
    redis = new Cluster([{ host: '127.0.0.1', port: cluster.primary.port }]);
  });
  afterAll(async () => {
    redis.disconnect();
    await cluster.stop();
  });

  sharedLimitCases((more) => new RedisRateLimiter({ ...RULE, redis, ...more }));
});

onEachDatabase('SqlRateLimiter', (here) => {
  const sql = (text: string) => here.database.connection((query) => query(text));
  const rowsIn = async (table: string) => Number((await sql(`SELECT count(*) AS n FROM ${table}`))[0]!['n']);

  if (here.dialect !== 'sqlite') sqlLimitCases(here);

  it('deletes only the rows of fully refilled keys', async () => {
    const make = (windowMs: number) =>
      new SqlRateLimiter({ ...RULE, database: here.database, table: 'swept', windowMs });
    const [long, short] = [make(RULE.windowMs), make(1)];
    await countAllowed(times(1500, (i) => long.allow(`${i}`, 10)));
    await countAllowed(times(2500, (i) => short.allow(`${i}`)));
    await until(
      async () =>
        (await countAllowed(times(500, (i) => long.allow(`${i}`, 0)))) > 0 && (await rowsIn('swept')) === 1500,
    );
    expect(await countAllowed(times(1500, (i) => long.allow(`${i}`)))).toBe(0);
  });

  if (here.dialect !== 'postgres') return;

  it.each(['serializable', 'repeatable read'])(
    'enforces the exact limit when the default isolation level is %s',
    async (level) => {
      const url = postgresUrl(here.server!.port);
      const connection = { default_transaction_isolation: level as 'serializable' };
      const pools = times(4, () => postgres(url, { max: 1, connection }));
      onTestFinished(async () => void (await Promise.all(pools.map((pool) => pool.end()))));
      const counts = pools.map(async (pool) => {
        const database = postgresDatabase(pool, { maxRetries: 0 });
        const limiter = new SqlRateLimiter({ ...RULE, database, name: level.slice(0, 5), limit: 100 });
        let count = 0;
        for (let i = 0; i < 40; i++) count += Number(await limiter.allow());
        return count;
      });
      expect((await Promise.all(counts)).reduce((sum, count) => sum + count)).toBe(100);
    },
  );

  it.runIf(isInstalled('pgbouncer'))(
    'enforces the exact limit behind a pooler that loses prepared statements',
    async () => {
      const pooler = await startPgbouncer(here.server!.port);
      const pools = times(3, () => new pg.Pool({ connectionString: postgresUrl(pooler.port) }));
      onTestFinished(() => Promise.all(pools.map((pool) => pool.end())).then(() => pooler.stop()));
      const limiters = pools.map(
        (pool) => new SqlRateLimiter({ ...RULE, database: postgresDatabase(pool), name: 'pooler' }),
      );
      for (let i = 0; i < 12; i++) {
        expect(await limiters[i % 3]!.allow()).toBe(i < 10);
        await pools[0]!.query('DEALLOCATE ALL');
      }
    },
  );

  it('kills a statement blocked on a locked table, and releases its connection', async () => {
    const pool = new pg.Pool({ connectionString: postgresUrl(here.server!.port), max: 1 });
    onTestFinished(() => pool.end());
    const options = { ...RULE, database: postgresDatabase(pool), table: 'locked', timeoutMs: 200, onError() {} };
    const limiter = new SqlRateLimiter(options);
    await limiter.createTable();
    await here.database.transaction(async (query) => {
      await query('LOCK TABLE locked');
      await expect(limiter.allow()).rejects.toMatchObject({ code: 'limit-unavailable' });
      await until(async () => (await pool.query('SELECT 1 FROM pg_locks WHERE NOT granted')).rowCount === 0);
    });
  });

  it('works on postgres.js without CREATE permission, and reports missing DELETE permission', async () => {
    await new SqlRateLimiter({ ...RULE, database: here.database, table: 'few' }).createTable();
    await sql('CREATE USER few; GRANT SELECT, INSERT, UPDATE ON few TO few; INSERT INTO few VALUES (1, 0)');
    const pool = postgres(postgresUrl(here.server!.port, 'few'));
    const errors: unknown[] = [];
    const onError = (error: unknown): unknown => errors.push(error);
    const limiter = new SqlRateLimiter({ ...RULE, database: postgresDatabase(pool), table: 'few', onError });
    await limiter.createTable();
    for (let i = 0; i < 12; i++) expect(await limiter.allow('"\\')).toBe(i < 10);
    await pool.end();
    expect(errors).toMatchObject([{ code: 'no-permission' }]);
  });
});
