import { spawnSync } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Claim, Jobs, JobLimits } from '../../../../src/entries/jobs.ts';
import { connectRedisJobs, type RedisJobsOptions } from '../../../../src/entries/jobs/redis.ts';
import { isThorough } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis, startRedisCluster, startSentinels, untilReplicated } from '../../../support/servers/redis.ts';
import { writeTlsFiles } from '../../../support/servers/tls-files.ts';
import { bundledForTests } from '../../../e2e/process/bundle.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { until } from '../../../support/until.ts';
import { KEPT_WHEN_FULL, keptWhenFull } from '../full-engine.ts';

const HOUR = 3_600_000;
const program = bundledForTests(['test/services/jobs/redis/one-job.ts']);

/** Connects with a one-hour poll interval, so that workers depend on notifications. */
async function open(url: string, more: Partial<RedisJobsOptions> = {}): Promise<Jobs> {
  const jobs = await connectRedisJobs({ url, pollMs: HOUR, log: () => {}, ...more });
  onTestFinished(() => jobs.close());
  return jobs;
}

async function start(...config: readonly string[]) {
  const server = await startRedis(...config);
  onTestFinished(() => server.stop());
  const url = `redis://127.0.0.1:${server.port}`;
  const sizes = async (): Promise<unknown[]> => [
    ...(await Promise.all(['records', 'texts', 'values'].map((key) => server.call('HLEN', `quorate:jobs:${key}`)))),
    ...(await Promise.all(['states', 'turns'].map((key) => server.call('ZCARD', `quorate:jobs:${key}`)))),
  ];
  return { server, url, sizes, jobs: await open(url), queue: (await open(url)).queue('q') };
}

let claims = 0;

async function claim({ engine }: Jobs, given: Partial<Claim> = {}) {
  const asked = { id: `${claims++}`, isRepeat: false, maxJobs: 1000, ttlMs: HOUR, limits: {}, ...given };
  const { jobs } = await engine.claim('q', asked);
  const done = jobs.map(({ id }) => ({ id, claim: asked.id, type: 'done' as const, outcome: '{}' }));
  return { ids: jobs.map(({ id }) => id), finish: () => engine.settle('q', done) };
}

/** Adds a job and waits until a worker completes it. */
async function roundTrip(jobs: Jobs): Promise<void> {
  const queue = jobs.queue('q');
  await queue.result((await queue.add('job')).id);
}

const many = <Job>(length: number, job: (at: number) => Job): Job[] => Array.from({ length }, (_, at) => job(at));

describe.runIf(isInstalled('redis'))('the Redis job engine', () => {
  it.each([
    [['appendonly yes', 'maxmemory 100mb', 'maxmemory-policy volatile-lru'], []],
    [['rename-command CONFIG ""'], [/appendonly no/]],
  ])('with the server settings %j, logs warnings that match %s', async (config, patterns) => {
    const { url } = await start(...config);
    const warnings: string[] = [];
    await open(url, { log: (_level, message) => void warnings.push(message) });
    expect(warnings).toEqual(patterns.map((pattern): unknown => expect.stringMatching(pattern)));
  });

  it('refuses new jobs and schedules on a server that may evict them', async () => {
    const { url } = await start('appendonly yes', 'maxmemory 100mb', 'maxmemory-policy allkeys-lru');
    const queue = (await open(url)).queue('q');
    await expect(queue.add(1)).rejects.toMatchObject({ code: 'wrong-server' });
    await expect(queue.schedule('s', { everyMs: 1000 })).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it('connects without permission to run INFO or CONFIG', async () => {
    const { url } = await start('user app on >secret ~* &* +@all -info -config');
    await (await open(url, { username: 'app', password: 'secret' })).queue('q').add(1);
  });

  it('fails when one of its keys was evicted or has an unknown format', async () => {
    const { server, queue } = await start();
    await queue.add(1);
    await server.call('HSET', 'quorate:jobs:values', 'format', '2');
    await expect(queue.add(2)).rejects.toThrow(/unknown format/);
    await server.call('HSET', 'quorate:jobs:values', 'format', '1');
    await server.call('DEL', 'quorate:jobs:turns');
    await expect(queue.add(2)).rejects.toThrow(/evicted/);
  });

  it('rejects new jobs at `maxmemory`, but still lets workers drain the queue', async () => {
    const { server, jobs, queue } = await start();
    await queue.addMany(['a', 'b', 'c'].map((id) => ({ id, key: id, input: id })));
    await server.call('CONFIG', 'SET', 'maxmemory', '1');
    await expect(queue.add('d', { id: 'd' })).rejects.toMatchObject({ code: 'queue-full', outcome: 'failed' });
    await expect(queue.add('d')).rejects.toThrow(/maxmemory/);
    await queue.pause();
    await queue.resume();
    expect(await queue.remove('a')).toBe(1);
    await claim(jobs, { id: 'mine', limits: { keyRate: { limit: 5, windowMs: 1 } } });
    const ends = [{ id: 'b', type: 'done' } as const, { id: 'c', type: 'dead' } as const];
    await jobs.engine.settle(
      'q',
      ends.map((end) => ({ ...end, claim: 'mine', outcome: '{}' })),
    );
    expect(await queue.retry('c')).toBe(1);
    expect(await jobs.engine.sweep('q', { state: 'done', maxAgeMs: 0, maxCount: 0 })).toBe(1);
    expect(await queue.counts()).toMatchObject({ waiting: 1, running: 0, done: 0, dead: 0 });
  });

  it('evicts done jobs oldest first at `maxmemory`, and keeps dead jobs', async () => {
    const { server, jobs, queue } = await start();
    const ids = many(60, (at) => `${at}`);
    await queue.add(0, { id: 'dead' });
    await jobs.engine.cancel!('q', ['dead'], 'dead');
    for (const id of ids) {
      await queue.add('x'.repeat(100_000), { id });
      await (await claim(jobs)).finish();
    }
    const used = Number(/used_memory:(\d+)/.exec(String(await server.call('INFO', 'memory')))![1]);
    await server.call('CONFIG', 'SET', 'maxmemory', used - 1_500_000);
    await jobs.queue('other').add(1);
    expect(await jobs.engine.states('q', ids)).toEqual(many(60, (at) => (at < 24 ? null : 'done')));
    expect(await queue.counts()).toMatchObject({ dead: 1 });
  });

  it.each([
    [null, 1],
    [{}, 0],
    [{ keepsDead: true }, 1],
  ] as const)(
    'at `maxmemory`, evicts a cancelled job only after a claim without `keepsDead` (claim options: %j)',
    async (keep, dead) => {
      const { server, jobs, queue } = await start();
      await queue.cancel((await queue.add(0)).id);
      if (keep)
        await jobs.engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 1000, limits: {}, ...keep });
      await server.call('CONFIG', 'SET', 'maxmemory', '1');
      await expect(queue.add(1)).rejects.toMatchObject({ code: 'queue-full' });
      const onCancelled = (count: number) => expect(count).toBe(1);
      expect(await jobs.engine.sweep('q', { state: 'dead', maxAgeMs: 0, maxCount: 0 }, { onCancelled })).toBe(dead);
    },
  );

  it('evicts cancelled jobs before recent results, even if 1,000 failed jobs precede them', async () => {
    const { server, jobs, queue } = await start();
    const end = async (count: number, type: 'dead' | 'done') => {
      await queue.addMany(Array.from({ length: count }, () => ({ input: 0 })));
      const claimed = await jobs.engine.claim('q', {
        id: type,
        isRepeat: false,
        maxJobs: count,
        ttlMs: 60_000,
        limits: {},
      });
      await jobs.engine.settle(
        'q',
        claimed.jobs.map(({ id }) => ({ id, claim: type, type })),
      );
    };
    await end(1000, 'dead');
    await end(1, 'done');
    const reminders = await queue.addMany(Array.from({ length: 100 }, () => ({ input: 'x'.repeat(50_000) })));
    await queue.cancel(reminders.map(({ id }) => id));
    const used = Number(/used_memory:(\d+)/.exec(String(await server.call('INFO', 'memory')))![1]);
    await server.call('CONFIG', 'SET', 'maxmemory', String(used - 1_000_000));
    await queue.add(1);
    expect(await queue.counts()).toMatchObject({ done: 1, waiting: 1 });
  });

  it.each(KEPT_WHEN_FULL)('does not evict done jobs that `keep: %j` protects', async (keep, count) => {
    const { server, jobs } = await start();
    expect(await keptWhenFull(jobs, { keep }, () => server.call('CONFIG', 'SET', 'maxmemory', '1'))).toBe(count);
  });

  it('drops the due-time index entry of a schedule that version 0.2 deleted', async () => {
    const { server, jobs } = await start();
    for (const [dueAt, name] of ['a', 'b', 'c'].entries())
      await jobs.engine.changeSchedule('q', { name, expected: null, text: name, dueAt, jobs: [] });
    await server.call('HDEL', 'quorate:jobs:values', 'q\0schedulea');
    expect(await jobs.engine.dueSchedules!('q', 1)).toMatchObject({ schedules: [], nextAt: 1 });
    expect(await jobs.engine.dueSchedules!('q', 1)).toMatchObject({ schedules: [{ name: 'b' }], nextAt: 2 });
  });

  it.each(['zadd', 'zrem', 'hdel', 'publish'])(
    'writes nothing if the user lacks permission for %s',
    async (command) => {
      const { url, sizes } = await start(`user app on >secret ~* &* +@all -${command}`);
      const jobs = await open(url, { username: 'app', password: 'secret' });
      await expect(jobs.queue('q').add(1)).rejects.toMatchObject({ code: 'unauthorized', outcome: 'failed' });
      expect(await sizes()).toEqual([0, 0, 0, 0, 0]);
    },
  );

  it('connects over TLS, and isolates different prefixes', async () => {
    await using files = await writeTlsFiles();
    const { tls, paths } = files;
    const [port] = await freePorts(1);
    const certificates = [`tls-cert-file ${paths.cert}`, `tls-key-file ${paths.key}`, `tls-ca-cert-file ${paths.ca}`];
    const { jobs } = await start(`tls-port ${port}`, ...certificates);
    const other = await open(`redis://127.0.0.1:${port}`, { tls, prefix: 'other:' });
    await other.queue('q').add(1);
    expect([await jobs.queues(), await other.queues()]).toEqual([[], ['q']]);
  });

  it('keeps jobs and wakes workers after a server crash and a SCRIPT FLUSH', async () => {
    const { server, jobs, queue } = await start('appendonly yes', 'appendfsync always');
    await queue.add('later', { id: 'kept', delayMs: HOUR });
    queue.work(() => {});
    await roundTrip(jobs);
    await server.restart();
    await roundTrip(jobs);
    await server.call('SCRIPT', 'FLUSH');
    await roundTrip(jobs);
    expect(await queue.get('kept')).toMatchObject({ input: 'later' });
  });

  it('wakes watchers after the pub/sub connection is restored', async () => {
    const { server, jobs, queue } = await start();
    const seen = Promise.withResolvers<void>();
    const look = async () => (await queue.counts()).waiting > 0 && seen.resolve();
    jobs.engine.watch('q', 'ready', () => void look().catch(() => {}));
    await until(async () => String(await server.call('PUBSUB', 'CHANNELS')) !== '');
    await server.call('CLIENT', 'KILL', 'TYPE', 'pubsub');
    await queue.add(1);
    await seen.promise;
  });

  it('distinguishes `unknown` from `failed` outcomes for failed calls', async () => {
    const { server, jobs } = await start();
    await server.call('CLIENT', 'PAUSE', HOUR, 'WRITE');
    const pausing = jobs.engine.setPaused('q', true).catch((error: unknown) => error);
    await until(async () => String(await server.call('INFO', 'clients')).includes('blocked_clients:1'));
    await server.restart();
    expect(await pausing).toMatchObject({ outcome: 'unknown' });
    expect(await jobs.queue('q').counts()).toMatchObject({ isPaused: false }); // the call was not resent
    await server.call('REPLICAOF', '127.0.0.1', (await freePorts(1))[0]!);
    await expect(claim(jobs)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
  });

  it('claims no extra jobs when the original claim arrives after its retry', async () => {
    const { jobs, queue } = await start();
    await queue.addMany(['a', 'b'].map((id) => ({ id, input: id })));
    await claim(jobs, { id: 'late', maxJobs: 1, isRepeat: true });
    expect((await claim(jobs, { id: 'late', maxJobs: 1 })).ids).toEqual(['a']);
  });

  it('uses the same commands per claim regardless of hot-key and delayed backlogs', async () => {
    const { server, jobs, queue } = await start();
    const commandsWith = async (count: number): Promise<string[]> => {
      await queue.addMany(many(count, () => ({ input: 0, key: `hot${count}` })));
      await queue.addMany(many(count, () => ({ input: 0, priority: 1, delayMs: HOUR })));
      await server.call('CONFIG', 'RESETSTAT');
      const { ids, finish } = await claim(jobs);
      const stats = String(await server.call('INFO', 'commandstats'));
      expect(ids).toHaveLength(1);
      await finish();
      await claim(jobs);
      return stats.match(/cmdstat_[hz](?!ello)\w+:calls=\d+/g)!.sort();
    };
    expect(await commandsWith(2)).toEqual(await commandsWith(3000));
  });

  it('finds ready jobs despite delayed jobs at every priority', async () => {
    const { jobs, queue } = await start();
    await queue.addMany(many(2001, (at) => ({ input: 0, priority: at - 1000, delayMs: HOUR })));
    await queue.addMany(many(1000, () => ({ input: 0, priority: -1000 })));
    expect((await claim(jobs)).ids).toHaveLength(1000);
    expect(await queue.counts()).toMatchObject({ delayed: 2001 });
  });

  it('leaves no data after sweeping jobs with long inputs, keys, rate limits and children', async () => {
    const { jobs, queue, sizes } = await start();
    const limits: JobLimits = { rate: { limit: 1000, windowMs: 1 }, keyRate: { limit: 1, windowMs: 1 } };
    await queue.addMany(
      many(50, (at) => ({ input: 'x'.repeat(485 + at), key: `${at % 20}`, children: [queue.child(0)] })),
    );
    await until(async () => {
      await (await claim(jobs, { limits })).finish();
      await jobs.engine.sweep('q', { state: 'done', maxAgeMs: 0, maxCount: 0 });
      return String(await sizes()) === '1,1,3,1,1'; // only the marker entries and the two counters remain
    });
    expect(await jobs.queues()).toEqual([]);
  });

  it('keeps the process alive for pending requests, but not for idle connections', async () => {
    const { url } = await start();
    const { status, stdout } = spawnSync(process.execPath, [program('one-job'), url], { timeout: 30_000 });
    expect({ status, stdout: String(stdout) }).toEqual({ status: 0, stdout: '2\n' });
  });

  it.runIf(isThorough)('follows a Sentinel failover', async () => {
    const { primary, replica, sentinels, hosts, stop } = await startSentinels();
    onTestFinished(stop);
    const jobs = await open(`redis+sentinel://${hosts}/main`);
    jobs.queue('q').work(() => {});
    await roundTrip(jobs);
    await untilReplicated(primary, replica);
    await until(async () => (await sentinels[0]!.call('SENTINEL', 'FAILOVER', 'main')) === 'OK');
    await until(async () => String(await replica.call('PUBSUB', 'CHANNELS')).includes('quorate:'));
    await roundTrip(jobs);
    expect(await jobs.queue('q').counts()).toMatchObject({ done: 2 });
  });

  it('keeps working at each step of a cluster slot migration', async () => {
    const { primary, second, stop } = await startRedisCluster();
    onTestFinished(stop);
    const jobs = await open(`redis+cluster://127.0.0.1:${second.port}`);
    jobs.queue('q').work(() => {});
    await roundTrip(jobs);
    const keys = (await primary.call('KEYS', '*')) as string[];
    const slot = Number(await primary.call('CLUSTER', 'KEYSLOT', keys[0]!));
    const [from, to] = [String(await primary.call('CLUSTER', 'MYID')), String(await second.call('CLUSTER', 'MYID'))];
    await second.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from);
    await primary.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to);
    await roundTrip(jobs);
    await primary.call('MIGRATE', '127.0.0.1', second.port, '', 0, 5000, 'KEYS', ...keys);
    await roundTrip(jobs);
    for (const node of [second, primary]) await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', to);
    await roundTrip(jobs);
    expect(await jobs.queue('q').counts()).toMatchObject({ done: 4 });
  });
});

describe.runIf(isInstalled('redis'))('eviction of cancelled jobs from Redis', () => {
  it('keeps the failed jobs of the same queue', async () => {
    const { server, jobs, queue } = await start();
    await queue.addMany(['failed', 'cancelled'].map((id) => ({ id, input: 0 })));
    await queue.cancel('cancelled');
    await claim(jobs, { id: 'c' });
    await jobs.engine.settle('q', [{ id: 'failed', claim: 'c', type: 'dead' }]);
    await server.call('CONFIG', 'SET', 'maxmemory', '1');
    await expect(queue.add(1)).rejects.toMatchObject({ code: 'queue-full' });
    expect(await jobs.engine.states('q', ['failed', 'cancelled'])).toEqual(['dead', null]);
  });
});
