// Verdicts and headers, and limits that servers share in SQLite, and on Redis with only the rights that the guide names.
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import Sqlite from 'libsql';
import { RateLimiter, RedisRateLimiter, SqlRateLimiter } from 'quorate/resilience';
import { sqliteDatabase } from 'quorate/sql';
import { startServer } from '../../../lib/servers.mjs';
import { done, fails } from '../../../program-support/tools.js';

const { headers } = new RateLimiter({ limit: 100, windowMs: 60_000 }).consume('ann', 49);
assert.deepEqual(Object.fromEntries(new Headers(headers)), {
  'ratelimit-policy': '"default";q=100;w=60',
  ratelimit: '"default";r=51;t=30',
  'ratelimit-limit': '100',
  'ratelimit-remaining': '51',
  'ratelimit-reset': '30',
});

const redis = new Redis((await startServer('redis')).url);
await redis.call('ACL', 'SETUSER', 'app', 'on', '>test', '~quorate:limit:*', '+eval', '+time', '+get', '+set');
await redis.auth('app', 'test');
const database = sqliteDatabase(new Sqlite(':memory:'));
const rule = { limit: 5, windowMs: 86_400_000, whenAway: 'refuse', timeoutMs: 60_000, onError: () => {} };
const onRedis = (options) => new RedisRateLimiter({ ...rule, redis, ...options });
const inSql = (options) => new SqlRateLimiter({ ...rule, database, ...options });

for (const create of [onRedis, inSql]) {
  const logins = () => create({ name: 'logins' });
  assert.deepEqual(
    [await logins().allow('ann', 2), await logins().allow('ann', 2), await logins().allow('ann', 2)],
    [true, true, false],
  );
  assert.ok(new Headers((await logins().consume('ann', 2)).headers).has('retry-after'));
  for (const options of [{ name: 'mails' }, {}, { limit: 6 }, { windowMs: 3_600_000 }])
    assert.equal(await create(options).allow('ann', 5), true, `${JSON.stringify(options)} counts for itself`);
  await logins().refund('ann', 2);
  assert.equal((await logins().look('ann')).remaining, 3);
  await logins().reset('ann');
  assert.equal((await logins().look('ann')).remaining, 5);
}

redis.disconnect();
await fails(() => onRedis().consume('bob'), 'limit-unavailable');
const divided = onRedis({ whenAway: 'share', members: 5 });
assert.deepEqual([await divided.allow('bob'), await divided.allow('bob')], [true, false]);
done();
