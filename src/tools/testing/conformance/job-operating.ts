import type { JobEngine, NewJob } from '../../../services/jobs/engine.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import { assertFields, HOUR, idsOf, numberedIds, SHORT_MS, type JobFixture, type JobTest } from './job-fixture.ts';
import { parent } from './job-data.ts';

/**
 * Conformance cases for a job engine's operator queries and actions, schedules, watches and closing. In each case, `f`
 * is the `JobFixture`, `f.other` is a second engine on the same storage, and `f.pass` lets time pass.
 */
export function operatingCases(test: JobTest): ConformanceCase[] {
  return [queryCases, actionCases, removalCases, scheduleCases, watchCases].flatMap((cases) => cases(test));
}

function queryCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      '`counts` returns the number of jobs in each state, and how long the oldest due job has waited.',
      test('counts jobs, and tells for how long the oldest could have started', async (f) => {
        const emptyCounts = { waiting: 0, running: 0, done: 0, dead: 0, delayed: 0, oldestMs: 0, isPaused: false };
        const assertCounts = async (expected: object) =>
          assertFields('counts', await f.other.counts(f.queue), { ...emptyCounts, ...expected });
        await assertCounts({});
        await f.add('done', 'dead', 'retry', { id: 'k0', key: 'k' }, { id: 'k1', key: 'k' });
        await f.add({ id: 'later', delayMs: HOUR }, ...['j0', 'j1'].map((id) => ({ id, key: 'j', delayMs: HOUR })));
        const [done, dead, retry] = await f.claimOnly(['done', 'dead', 'retry', 'k0']);
        await f.finish([done!]);
        await f.finish([dead!], 'dead');
        await f.settle(retry!, { type: 'retry', delayMs: HOUR });
        await f.pass();
        await assertCounts({ waiting: 5, running: 1, done: 1, dead: 1, delayed: 3 });
        const from = await f.now();
        await f.add({ id: 'old', delayMs: 1 });
        await f.pass(SHORT_MS + 1);
        await f.add({ id: 'new', priority: 1 });
        const { oldestMs, delayed } = await f.engine.counts(f.queue);
        assert(
          oldestMs >= SHORT_MS && oldestMs <= (await f.now()) - from,
          'oldestMs to be the age of the oldest due job',
          oldestMs,
        );
        assertEqual('the delayed count after a job became due', delayed, 3);
        await f.engine.remove(f.queue, ['done', 'dead', 'retry', 'k0', 'k1', 'later', 'j0', 'j1', 'old', 'new']);
        await assertCounts({});
      }),
    ),
    test('lists each state in pages, and finished jobs newest first', async (f) => {
      const listIds = async (state: 'waiting' | 'running' | 'done' | 'dead') => idsOf((await f.pages(state, 2)).flat());
      assertEqual('a queue that was never used', await listIds('done'), []);
      await f.add(...numberedIds(9));
      const claimed = await f.claimOnly(numberedIds(9));
      for (const index of [2, 0, 4, 5, 1, 3]) {
        await f.finish([claimed[index]!], index % 2 === 0 ? 'done' : 'dead');
        await f.pass();
      }
      await f.add({ id: 'a', key: 'k' }, { id: 'b', key: 'k' }, { id: 'c', delayMs: HOUR }, parent(f, 'd', 'e'));
      assertEqual('the done jobs', await listIds('done'), ['4', '0', '2']);
      assertEqual('the dead jobs', await listIds('dead'), ['3', '1', '5']);
      assertEqual('the running jobs', (await listIds('running')).sort(), ['6', '7', '8']);
      assertEqual('the waiting jobs', (await listIds('waiting')).sort(), ['a', 'b', 'c', 'd', 'e']);
      const { next } = await f.engine.list(f.queue, { state: 'done', after: null, limit: 2 });
      await f.engine.remove(f.queue, ['4', '0']);
      const { jobs } = await f.engine.list(f.queue, { state: 'done', after: next, limit: 2 });
      assertEqual('the second page after the jobs of the first were removed', idsOf(jobs), ['2']);
    }),
    test('names the queues that have jobs or schedules, or are paused', async (f) => {
      const names = ['a', 'b', 'c'].map((suffix) => f.queue + suffix);
      await f.withQueue('c').add('job');
      await f.engine.setPaused(names[0]!, true);
      await f.engine.changeSchedule(names[1]!, { name: 's', expected: null, text: 't', jobs: [] });
      const all = await f.other.queues();
      assert(all.length <= 1000, 'at most 1,000 queues', all.length);
      if (all.length < 1000)
        assertEqual(
          'queues',
          all.filter((name) => names.includes(name)),
          names,
        );
    }),
  ];
}

function actionCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A paused queue starts no jobs, but still accepts new jobs and the results of running ones.',
      test('starts nothing in a paused queue, and takes jobs and settlements', async (f) => {
        await f.add('lost', 'ends');
        const [lost, finishing] = await f.claimOnly(['lost', 'ends']);
        for (const _ of [1, 2]) await f.engine.setPaused(f.queue, true);
        await f.settle(lost!, { type: 'renew', ttlMs: 1 });
        await f.finish([finishing!]);
        await f.add('new');
        await f.pass(2);
        await f.assertNone();
        assertFields('counts', await f.other.counts(f.queue), { isPaused: true, waiting: 1 });
        await f.other.setPaused(f.queue, false);
        await f.claimOnly(['lost', 'new']);
      }),
    ),
    described(
      'Retrying a dead job resets its attempts, and puts it behind the other jobs of its key.',
      test('makes a dead job wait again, last of its key and with no attempts', async (f) => {
        await f.add(...numberedIds(3).map((id) => ({ id, key: 'k' })));
        const first = await f.claimNext('0');
        await f.finish([first], 'dead');
        const dead = await f.assertJob('0', { state: 'dead' });
        assertEqual('the results of retry', await f.engine.retry(f.queue, ['1', '0', 'nobody']), [false, true, false]);
        assertEqual('a repeated retry', await f.engine.retry(f.queue, ['0']), [false]);
        await f.assertJob('0', { state: 'waiting', attempts: 0, token: dead.token, finishedAt: null });
        for (const id of ['1', '2', '0']) await f.finish(await f.claimOnly([id]));
        const { token } = await f.assertJob('0', { attempts: 1 });
        assert(token > dead.token, `a token above ${dead.token}`, token);
        assertEqual('retrying a job that is done', await f.engine.retry(f.queue, ['0']), [false]);
        assertFields('counts', await f.engine.counts(f.queue), { waiting: 0, done: 3, dead: 0 });
      }),
    ),
    test('retries the jobs of a key in the order of the given ids', async (f) => {
      await f.add(...numberedIds(3).map((id) => ({ id, key: 'k' })));
      for (const id of numberedIds(3)) await f.finish([await f.claimNext(id)], 'dead');
      await f.engine.retry(f.queue, ['1', '2', '0']);
      for (const id of ['1', '2', '0']) await f.finish(await f.claimOnly([id]));
    }),
  ];
}

function removalCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'The worker of a removed job cannot settle a new job with the same id.',
      test('forgets a removed job, and refuses its worker when the id is used again', async (f) => {
        await f.add('a');
        const oldClaim = await f.claimNext('a');
        await f.settle(oldClaim, { type: 'renew', ttlMs: 1, checkpoint: 'old' });
        assertEqual('the results of remove', await f.engine.remove(f.queue, ['nobody', 'a']), [false, true]);
        assertEqual('a repeated remove', await f.engine.remove(f.queue, ['a']), [false]);
        assertEqual('adding the id of the removed job', await f.add('a'), [true]);
        const [job] = await f.claimOnly(['a']);
        assertFields('the new job', job!, { attempts: 1, checkpoint: null, wasLost: false });
        assertEqual('a settlement by the former worker', await f.settle(oldClaim, { type: 'done' }), false);
      }),
    ),
    test('sweeps the oldest finished jobs of a state, by count and by age', async (f) => {
      const sweep = (state: 'done' | 'dead', maxAgeMs: number, maxCount: number) =>
        f.engine.sweep(f.queue, { state, maxAgeMs, maxCount });
      const ids = ['c', 'a', 'b', 'dead', 'runs'];
      await f.add(...ids);
      for (const job of (await f.claimOnly(ids)).slice(0, 4)) {
        await f.finish([job], job.id === 'dead' ? 'dead' : 'done');
        await f.pass(2);
      }
      assertEqual('the jobs swept when both limits are met', await sweep('done', HOUR, 3), 0);
      assertEqual('the jobs swept by count', await sweep('done', HOUR, 1), 2);
      assertEqual('states', await f.engine.states(f.queue, ids), [null, null, 'done', 'dead', 'running']);
      assertEqual('the jobs swept by age', await sweep('dead', 1, 1000), 1);
      assertFields('counts', await f.engine.counts(f.queue), { done: 1, dead: 0, running: 1 });
      assertEqual('adding the id of a swept job', await f.add('a'), [true]);
    }),
  ];
}

function scheduleCases(test: JobTest): ConformanceCase[] {
  const readSchedules = async (f: JobFixture, name: string | null) =>
    (await f.other.schedules(f.queue, name)).schedules.map(({ name, text }) => [name, text]);
  return [
    described(
      '`changeSchedule` is a compare-and-swap that adds its jobs atomically.',
      test('changes a schedule and adds its jobs in one step, if it is as expected', async (f) => {
        const change = (expected: string | null, text: string | null, ...jobs: NewJob[]) =>
          f.engine.changeSchedule(f.queue, { name: 's', expected, text, jobs });
        assertEqual('a schedule that does not exist', await change('a', 'b', ...f.jobs('no')), false);
        assertEqual('removing a schedule that does not exist', await change(null, null), true);
        assertEqual('creating a schedule', await change(null, 'a', ...f.jobs('1')), true);
        for (const wrongValue of [null, 'A', 'a ', ''])
          assertEqual('a change with the wrong expected value', await change(wrongValue, 'b', ...f.jobs('no')), false);
        await rejects('a change that adds a job to a full queue', 'queue-full', () =>
          change('a', 'b', ...f.jobs({ id: 'no', maxJobs: 1 })),
        );
        assertEqual('a change to the same value', await change('a', 'a'), true);
        assertEqual('a change that adds an existing job', await change('a', 'b', ...f.jobs('1', '2')), true);
        assertEqual('the schedule', await readSchedules(f, 's'), [['s', 'b']]);
        assertEqual('removing the schedule', await change('b', null), true);
        assertEqual('the remaining schedules', await readSchedules(f, null), []);
        await f.claimOnly(['1', '2']);
      }),
    ),
    test('keeps schedules by queue and name', async (f) => {
      const text = '😀"\\\n\''.repeat(256);
      for (const name of ['c', 'a', 'b'])
        await f.engine.changeSchedule(f.queue, { name, expected: null, text, jobs: [] });
      assertEqual(
        'all schedules',
        await readSchedules(f, null),
        ['a', 'b', 'c'].map((name) => [name, text]),
      );
      assertEqual('the schedules of another queue', await readSchedules(f.withQueue('x'), null), []);
      for (const name of ['A', 'a ', '__proto__', '😀']) {
        assertEqual('a schedule that does not exist', await readSchedules(f, name), []);
        await f.engine.changeSchedule(f.queue, { name, expected: null, text: name, jobs: [] });
        assertEqual('a schedule read by name', await readSchedules(f, name), [[name, name]]);
      }
    }),
  ];
}

/** Asserts that a change wakes the same engine's watcher, and the other engine's too if `caps.wakes` is set. */
async function assertWakes(
  f: JobFixture,
  topic: 'ready' | 'finished',
  cause: string,
  change: (engine: JobEngine) => Promise<unknown>,
) {
  const engines = f.engine.caps.wakes ? [f.engine, f.other] : [f.engine];
  const woken = new Set<number>();
  const cancels = engines.map((engine, index) => engine.watch(f.queue, topic, () => woken.add(index)));
  try {
    await f.until('a watch to fire when it starts', () => woken.size === engines.length);
    await f.assertNone();
    woken.clear();
    await change(f.engine);
    await f.until(`a watch of ${topic} to fire after ${cause}`, () => woken.size === engines.length);
  } finally {
    for (const cancel of cancels) cancel();
  }
}

function watchCases(test: JobTest): ConformanceCase[] {
  return [
    test('wakes workers after each change that lets a job start', async (f) => {
      const { queue } = f;
      const otherQueue = f.withQueue('x');
      const assertWakesAndStarts = async (
        id: string,
        cause: string,
        change: (engine: JobEngine) => Promise<unknown>,
      ) => {
        await assertWakes(f, 'ready', cause, change);
        return f.claimNext(id);
      };
      await assertWakes(f, 'ready', 'a delayed job is added', () => f.add({ id: 'later', delayMs: HOUR }));
      let job = await assertWakesAndStarts('0', 'a job is added', () =>
        f.add(...numberedIds(3).map((id) => ({ id, key: 'k' }))),
      );
      job = await assertWakesAndStarts('0', 'a job fails', (engine) =>
        engine.settle(queue, [{ id: '0', claim: job.claim, type: 'retry', delayMs: 0 }]),
      );
      await assertWakesAndStarts('1', 'the previous job of the key finishes', () => f.finish([job]));
      await f.finish(
        [await assertWakesAndStarts('2', 'the previous job is removed', (engine) => engine.remove(queue, ['1']))],
        'dead',
      );
      await assertWakesAndStarts('2', 'a dead job is retried', (engine) => engine.retry(queue, ['2']));
      await assertWakesAndStarts('s', 'a schedule adds a job', (engine) =>
        engine.changeSchedule(queue, { name: 's', expected: null, text: 't', jobs: f.jobs('s') }),
      );
      await f.add(parent(f, 'p', ...otherQueue.jobs('child')));
      await assertWakesAndStarts('p', 'a child finishes', async () =>
        otherQueue.finish([await otherQueue.claimNext('child')]),
      );
      await f.engine.setPaused(queue, true);
      await f.add('held');
      await assertWakesAndStarts('held', 'the queue is resumed', (engine) => engine.setPaused(queue, false));
    }),
    test('wakes callers after a job has finished or was removed, until they cancel', async (f) => {
      await f.add('a', 'b', 'c');
      const [first, second] = await f.claimOnly(['a', 'b', 'c']);
      let calls = 0;
      const cancel = f.engine.watch(f.queue, 'finished', () => calls++);
      await f.until('a watch to fire when it starts', () => calls > 0);
      cancel();
      calls = 0;
      await assertWakes(f, 'finished', 'a job succeeds', () => f.finish([first!]));
      await assertWakes(f, 'finished', 'a job fails permanently', () => f.finish([second!], 'dead'));
      await assertWakes(f, 'finished', 'a job is removed', (engine) => engine.remove(f.queue, ['c']));
      assertEqual('calls after cancelling', calls, 0);
    }),
    test('refuses calls once it is closed', async (f) => {
      const { engine, queue } = f;
      await f.add('a');
      await engine.close();
      await engine.close();
      await rejects('add', 'closed', () => f.add('b'));
      await rejects('claim', 'closed', () => f.claim());
      await rejects('settle', 'closed', () => engine.settle(queue, [{ id: 'a', claim: 'c', type: 'done' }]));
      await rejects('get', 'closed', () => engine.get(queue, 'a'));
      await rejects('counts', 'closed', () => engine.counts(queue));
      await rejects('queues', 'closed', () => engine.queues());
    }),
  ];
}
