// Jobs and streams on Redis, for users who have only the rights that the guides name.
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectRedisStreams } from 'quorate/stream/redis';
import { startServer } from '../../../lib/servers.mjs';
import { done } from '../../../program-support/tools.js';

const RIGHTS = {
  jobs: '~quorate:* &quorate:* +eval +evalsha +time +exists +hget +hmget +hset +hdel +zadd +zrem +zrangebylex +zrevrangebylex +zlexcount +publish +subscribe',
  streams:
    '~quorate:* &quorate:* +eval +evalsha +time +exists +unlink +get +set +hget +hmget +hset +hdel +hexists +xadd +xlen +xrange +xdel +xtrim +zadd +zrem +zscore +zrangebylex +zrangebyscore +zlexcount +publish +subscribe',
};
const { url } = await startServer('redis');
const administrator = new Redis(url);
for (const [user, rights] of Object.entries(RIGHTS))
  await administrator.call('ACL', 'SETUSER', user, 'on', '>test', ...rights.split(' '));
administrator.disconnect();
const as = (user) => ({ url: url.replace('//', `//${user}:test@`) });
const numbers = Array.from({ length: 150 }, (_, number) => number); // more than a page

const jobs = await connectRedisJobs(as('jobs'));
const squares = jobs.queue('squares', { limits: { rate: { limit: 1000, windowMs: 1000 } } });
await jobs.queue('reports').schedule('nightly', { cron: '@daily' });
await squares.addMany(numbers.map((input) => ({ input, id: `${input}`, key: `${input % 30}` })));
squares.work(({ input }) => input ** 2, { concurrency: 30 });
assert.deepEqual(
  await Promise.all(numbers.map((number) => squares.result(`${number}`))),
  numbers.map((number) => number ** 2),
);
assert.equal((await squares.counts()).done, numbers.length);
await jobs.close();

const streams = await connectRedisStreams(as('streams'));
const events = streams.stream('events', { partitions: 3, versioned: true });
await events.append(numbers.map((data) => ({ key: `${data % 30}`, data })));
await events.erase('7');
const handled = new Set();
await events.consume('all', ({ data }) => void handled.add(data)).group.untilCaughtUp();
assert.deepEqual(handled, new Set(numbers.filter((number) => number % 30 !== 7)));
await streams.close();
done();
