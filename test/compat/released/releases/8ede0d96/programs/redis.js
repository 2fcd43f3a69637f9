// A Redis user with only the commands of the release: ticket numbers, a long queue of tasks, and a weekly quota.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { IdBlocks, Mutex, Tasks } from 'quorate/coordination';
import { connectRedis } from 'quorate/coordination/redis';
import { RedisRateLimiter } from 'quorate/resilience';
import { startServer } from '../../../lib/servers.mjs';
import { done, fails } from '../../../program-support/tools.js';

const server = await startServer('redis');
const admin = new Redis(server.url);
const rights = [
  ...['+eval', '+evalsha', '+info', '+time', '+publish', '+subscribe', '+get', '+set', '+incr'],
  ...['+hdel', '+hexists', '+hget', '+hset', '+zadd', '+zrangebylex', '+zrangebyscore', '+zrem', '+zscore'],
];
await admin.acl('SETUSER', 'desk', 'on', '>desk', '~quorate:*', '&quorate:*', ...rights);
const url = `redis://desk:desk@127.0.0.1:${server.port}`;

const store = await connectRedis({ url, callTimeoutMs: 60_000 });
const tickets = new IdBlocks(store, 'tickets', { first: 500, size: 2 });
for (const expected of [500, 501, 502]) assert.equal(await tickets.next(), expected);
assert.equal(await new Mutex(store, 'desk', { unsafe: true }).run(() => 'held'), 'held');
const letters = new Tasks(store, 'letters', { unsafe: true, maxTasks: 120 });
for (let number = 0; number < 120; number++) await letters.add(`letter-${number}`, null);
await fails(() => letters.add('one too many', null), 'overloaded');
await store.close();

// The release stores when the quota is whole again, in microseconds. Ann has used four of seven calls.
const DAY_MS = 86_400_000;
const now = Number((await admin.time())[0]) * 1e6;
await admin.set('quorate:limit:ann lee', now + 4000 * DAY_MS);
const redis = new Redis(url);
const quota = new RedisRateLimiter({ redis, limit: 7, windowMs: 7 * DAY_MS, timeoutMs: 60_000, whenAway: 'refuse' });
for (const expected of [true, true, true, false]) assert.equal(await quota.allow('ann lee'), expected);
assert.equal(Number(await admin.get('quorate:limit:ann lee')), now + 7000 * DAY_MS, 'the release can go on with it');
for (const client of [admin, redis]) client.disconnect();
done();
