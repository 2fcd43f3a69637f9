import { describe, expect, it } from 'vitest';
import type { Claim } from '../../../../src/entries/jobs.ts';
import type { Collection } from '../../../../src/replication/state/collections/collection.ts';
import { unwrapResult } from '../../../../src/replication/state/call-result.ts';
import type { Usage } from '../../../../src/replication/state/capacity.ts';
import { CANCELLED_OUTCOME } from '../../../../src/services/jobs/engine.ts';
import { claimOf, newJob, newJobs } from './job-builders.ts';
import { open } from './open.ts';

/** The size of a job with a one-letter id and no payload. */
const JOB_BYTES = 301;
const FULL = { code: 'queue-full' };
const keepDone = { maxAgeMs: 1000, maxCount: 10 };

function setUp(maxBytes?: number) {
  const { engine, store, clock } = open(maxBytes);
  const used = () => (unwrapResult(store.query({ name: 'usage', args: [] }, { time: clock.wall() })) as Usage).used;
  /** Adds and ends a job, in a queue whose worker has the given retention settings. */
  async function finish(id: string, type: 'done' | 'dead' | 'cancelled', retention: Partial<Claim> = {}) {
    await engine.add([newJob(id)]);
    if (type === 'cancelled') await engine.cancel('q', [id], 'dead');
    await engine.claim('q', claimOf('c', retention));
    if (type !== 'cancelled') await engine.settle('q', [{ id, claim: 'c', type }]);
  }
  return { engine, clock, used, finish };
}

describe('a full embedded engine', () => {
  it('protects a cancelled job until the age in `keep.done` has passed', async () => {
    const { engine, clock, finish } = setUp(400);
    await finish('a', 'cancelled', { keepDone });
    clock.advance(999);
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
    clock.advance(1);
    expect(await engine.add([newJob('b')])).toEqual([true]);
  });

  it('protects cancelled jobs if `keep.dead` was set while the queue had no dead jobs', async () => {
    const { engine, finish } = setUp(400);
    await finish('a', 'cancelled');
    await engine.retry('q', ['a']);
    await engine.claim('q', claimOf('d', { keepsDead: true }));
    await engine.settle('q', [{ id: 'a', claim: 'd', type: 'retry', delayMs: 0 }]);
    await engine.cancel('q', ['a'], 'dead');
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
  });

  it.each(['maxAgeMs', 'maxCount'])('protects a done job after only `keep.done.%s` is raised', async (name) => {
    const { engine, finish } = setUp(400);
    await finish('a', 'done', { keepDone: { ...keepDone, [name]: 0 } });
    await engine.claim('q', claimOf('d', { keepDone }));
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(FULL);
  });
});

describe('the reported usage of an embedded engine', () => {
  it('includes failed jobs, but not evictable cancelled jobs', async () => {
    const { used, finish } = setUp();
    await finish('a', 'dead');
    await finish('b', 'cancelled');
    expect(used()).toBe(JOB_BYTES);
  });

  it.each([
    ['done', { keepDone }],
    ['cancelled', { keepsDead: true }],
  ] as const)('includes a %s job that %j protects', async (type, retention) => {
    const { used, finish } = setUp();
    await finish('a', type, retention);
    expect(used()).toBeGreaterThanOrEqual(JOB_BYTES);
  });

  it('includes a cancelled job again after it is retried', async () => {
    const { engine, used, finish } = setUp();
    for (const id of 'ab') await finish(id, 'cancelled');
    await engine.retry('q', ['a']);
    expect(used()).toBeGreaterThanOrEqual(JOB_BYTES);
  });

  it('returns to zero after a parent and its retried child are removed', async () => {
    const { engine, used } = setUp();
    await engine.add([newJob('p', { children: { group: 'g', jobs: [newJob('a')] } })]);
    await engine.cancel('q', ['a'], 'dead');
    await engine.retry('q', ['a']);
    await engine.remove('q', ['p', 'a']);
    expect(used()).toBe(0);
  });
});

it.each([
  [{ maxAgeMs: 9000, maxCount: 9 }, 1],
  [{ maxAgeMs: 250, maxCount: 9 }, 0.25],
  [{ maxAgeMs: 9000, maxCount: 3 }, 0.75],
])('with `keep.done` %j, the fraction of cancelled jobs that counts as used is %d', async (keepDone, share) => {
  const { clock, used, finish } = setUp();
  for (const id of 'abcd') await finish(id, 'cancelled', { keepDone });
  clock.advance(1000);
  expect(used()).toBe(4 * share * (JOB_BYTES + CANCELLED_OUTCOME.length));
});

it('the usage includes waiting jobs after a done job is removed', async () => {
  const { engine, used, finish } = setUp();
  for (const id of 'ab') await finish(id, 'done');
  await engine.add([newJob('c')]);
  await engine.remove('q', ['a']);
  expect(used()).toBe(JOB_BYTES);
});

describe('the reserve for small queues', () => {
  it('cannot be used by a replacement that enlarges a job of a large queue', async () => {
    const { engine } = setUp(32_000);
    const put = (length: number) =>
      engine.upsert('q', [{ ...newJob(`${length}`, { key: 'k', input: 'x'.repeat(length) }), ifWaiting: 'replace' }]);
    await put(31_600);
    await expect(put(31_800)).rejects.toMatchObject(FULL);
  });

  it('cannot be used by a queue that has many small jobs', async () => {
    const { engine } = setUp(1000 * (JOB_BYTES + 3));
    await engine.add(newJobs(1000, (at) => ({ id: `${1000 + at}` })));
    await expect(engine.add([newJob('z')])).rejects.toMatchObject(FULL);
  });

  it('cannot be used by a batch that also adds to a large queue', async () => {
    const { engine } = setUp(320_000);
    await engine.add([newJob('a', { input: 'x'.repeat(319_600) })]);
    await expect(engine.add([newJob('b', { queue: 'small' }), newJob('b')])).rejects.toMatchObject(FULL);
  });

  it.each([
    ["stops a large queue from evicting another queue's jobs while it is in use", 'q', 12_000, 'done'],
    ["lets a small queue evict another queue's jobs while it is in use", 'small', 12_000, null],
    ["lets a large queue evict another queue's jobs if only done jobs occupy it", 'q', 0, null],
  ])('%s', async (_, queue, bytes, state) => {
    const { engine } = setUp(320_000);
    await engine.add([newJob('a', { input: 'x'.repeat(319_000) }), newJob('d', { queue: 'other' })]);
    for (const name of ['q', 'other']) await engine.claim(name, claimOf('c'));
    await engine.settle('q', [{ id: 'a', claim: 'c', type: 'dead', outcome: 'x'.repeat(bytes) }]);
    await engine.settle('other', [{ id: 'd', claim: 'c', type: 'done', outcome: 'x'.repeat(12_000) }]);
    await Promise.allSettled([engine.add([newJob('b', { queue })])]);
    expect(await engine.states('other', ['d'])).toEqual([state]);
  });
});

it.each([3, 300])(
  'the usage excludes %i done jobs and as many cancelled jobs whose sizes version 0.3 did not record',
  async (count) => {
    const { engine, store, clock } = open();
    await engine.add(newJobs(2 * count + 1, (at) => ({ id: `${1000 + at}` })));
    await engine.cancel(
      'q',
      Array.from({ length: count }, (_, at) => `${1000 + at}`),
      'dead',
    );
    const { jobs } = await engine.claim('q', claimOf('c', { maxJobs: count }));
    await engine.settle(
      'q',
      jobs.map(({ id }) => ({ id, claim: 'c', type: 'done' })),
    );
    const queues = store.collection('queues', 'orderedMap') as Collection & { get(key: string): object };
    queues.redo!('q', { ...queues.get('q'), history: undefined });
    await engine.remove('q', ['1000', jobs[0]!.id]);
    expect(unwrapResult(store.query({ name: 'usage', args: [] }, { time: clock.wall() }))).toMatchObject({
      used: JOB_BYTES + 3,
    });
  },
);
