import type { JobEngine, NewJob } from '../../../services/jobs/engine.js';
import { holds, rejects, same, type ConformanceCase } from './case.js';
import { fits, HOUR, idsOf, numbers, SHORT_MS, type JobBench, type JobTest } from './job-bench.js';
import { parent } from './job-data.js';

/** Cases for operator queries and actions, schedules, watches and closing. */
export function operatingCases(test: JobTest): ConformanceCase[] {
  return [seeing, changing, schedules, watching].flatMap((cases) => cases(test));
}

function seeing(test: JobTest): ConformanceCase[] {
  return [
    test('counts jobs, and tells for how long the oldest could have started', async (b) => {
      const zero = { waiting: 0, running: 0, done: 0, dead: 0, delayed: 0, oldestMs: 0, isPaused: false };
      const counted = async (expected: object) =>
        fits('counts', await b.other.counts(b.queue), { ...zero, ...expected });
      await counted({});
      await b.add('done', 'dead', 'retry', { id: 'k0', key: 'k' }, { id: 'k1', key: 'k' });
      await b.add({ id: 'later', delayMs: HOUR }, ...['j0', 'j1'].map((id) => ({ id, key: 'j', delayMs: HOUR })));
      const [done, dead, retry] = await b.only(['done', 'dead', 'retry', 'k0']);
      await b.finish([done!]);
      await b.finish([dead!], 'dead');
      await b.settle(retry!, { type: 'retry', delayMs: HOUR });
      await b.pass();
      await counted({ waiting: 5, running: 1, done: 1, dead: 1, delayed: 3 });
      const from = await b.now();
      await b.add({ id: 'old', delayMs: 1 });
      await b.pass(SHORT_MS + 1);
      await b.add({ id: 'new', priority: 1 });
      const { oldestMs, delayed } = await b.engine.counts(b.queue);
      holds(oldestMs >= SHORT_MS && oldestMs <= (await b.now()) - from, 'the age of the oldest job', oldestMs);
      same('delayed, when one became due', delayed, 3);
      await b.engine.remove(b.queue, ['done', 'dead', 'retry', 'k0', 'k1', 'later', 'j0', 'j1', 'old', 'new']);
      await counted({});
    }),
    test('lists each state in pages, and finished jobs newest first', async (b) => {
      const listed = async (state: 'waiting' | 'running' | 'done' | 'dead') => idsOf((await b.pages(state, 2)).flat());
      same('a queue that was never used', await listed('done'), []);
      await b.add(...numbers(9));
      const held = await b.only(numbers(9));
      for (const at of [2, 0, 4, 5, 1, 3]) {
        await b.finish([held[at]!], at % 2 === 0 ? 'done' : 'dead');
        await b.pass();
      }
      await b.add({ id: 'a', key: 'k' }, { id: 'b', key: 'k' }, { id: 'c', delayMs: HOUR }, parent(b, 'd', 'e'));
      same('done', await listed('done'), ['4', '0', '2']);
      same('dead', await listed('dead'), ['3', '1', '5']);
      same('running', (await listed('running')).sort(), ['6', '7', '8']);
      same('waiting', (await listed('waiting')).sort(), ['a', 'b', 'c', 'd', 'e']);
      const { next } = await b.engine.list(b.queue, { state: 'done', after: null, limit: 2 });
      await b.engine.remove(b.queue, ['4', '0']);
      const { jobs } = await b.engine.list(b.queue, { state: 'done', after: next, limit: 2 });
      same('the page after one whose jobs were removed', idsOf(jobs), ['2']);
    }),
    test('names the queues that have jobs or schedules, or are paused', async (b) => {
      const names = ['a', 'b', 'c'].map((suffix) => b.queue + suffix);
      await b.beside('c').add('job');
      await b.engine.setPaused(names[0]!, true);
      await b.engine.changeSchedule(names[1]!, { name: 's', expected: null, text: 't', jobs: [] });
      const all = await b.other.queues();
      holds(all.length <= 1000, 'at most 1,000 queues', all.length);
      if (all.length < 1000)
        same(
          'queues',
          all.filter((name) => names.includes(name)),
          names,
        );
    }),
  ];
}

function changing(test: JobTest): ConformanceCase[] {
  return [
    test('starts nothing in a paused queue, and takes jobs and settlements', async (b) => {
      await b.add('lost', 'ends');
      const [lost, ends] = await b.only(['lost', 'ends']);
      for (const _ of [1, 2]) await b.engine.setPaused(b.queue, true);
      await b.settle(lost!, { type: 'renew', ttlMs: 1 });
      await b.finish([ends!]);
      await b.add('new');
      await b.pass(2);
      await b.none();
      fits('counts', await b.other.counts(b.queue), { isPaused: true, waiting: 1 });
      await b.other.setPaused(b.queue, false);
      await b.only(['lost', 'new']);
    }),
    test('makes a dead job wait again, last of its key and with no attempts', async (b) => {
      await b.add(...numbers(3).map((id) => ({ id, key: 'k' })));
      const first = await b.next('0');
      await b.finish([first], 'dead');
      const dead = await b.has('0', { state: 'dead' });
      same('answers', await b.engine.retry(b.queue, ['1', '0', 'nobody']), [false, true, false]);
      same('again', await b.engine.retry(b.queue, ['0']), [false]);
      await b.has('0', { state: 'waiting', attempts: 0, token: dead.token, finishedAt: null });
      for (const id of ['1', '2', '0']) await b.finish(await b.only([id]));
      const { token } = await b.has('0', { attempts: 1 });
      holds(token > dead.token, `a token above ${dead.token}`, token);
      same('a job that is done', await b.engine.retry(b.queue, ['0']), [false]);
      fits('counts', await b.engine.counts(b.queue), { waiting: 0, done: 3, dead: 0 });
    }),
    test('retries the jobs of a key in the order of the given ids', async (b) => {
      await b.add(...numbers(3).map((id) => ({ id, key: 'k' })));
      for (const id of numbers(3)) await b.finish([await b.next(id)], 'dead');
      await b.engine.retry(b.queue, ['1', '2', '0']);
      for (const id of ['1', '2', '0']) await b.finish(await b.only([id]));
    }),
    test('forgets a removed job, and refuses its worker when the id is used again', async (b) => {
      await b.add('a');
      const former = await b.next('a');
      await b.settle(former, { type: 'renew', ttlMs: 1, checkpoint: 'old' });
      same('answers', await b.engine.remove(b.queue, ['nobody', 'a']), [false, true]);
      same('again', await b.engine.remove(b.queue, ['a']), [false]);
      same('its id', await b.add('a'), [true]);
      const [job] = await b.only(['a']);
      fits('the new job', job!, { attempts: 1, checkpoint: null, wasLost: false });
      same('the former worker', await b.settle(former, { type: 'done' }), false);
    }),
    test('sweeps the oldest finished jobs of a state, by count and by age', async (b) => {
      const sweep = (state: 'done' | 'dead', maxAgeMs: number, maxCount: number) =>
        b.engine.sweep(b.queue, { state, maxAgeMs, maxCount });
      const ids = ['c', 'a', 'b', 'dead', 'runs'];
      await b.add(...ids);
      for (const job of (await b.only(ids)).slice(0, 4)) {
        await b.finish([job], job.id === 'dead' ? 'dead' : 'done');
        await b.pass(2);
      }
      same('within both limits', await sweep('done', HOUR, 3), 0);
      same('by count', await sweep('done', HOUR, 1), 2);
      same('states', await b.engine.states(b.queue, ids), [null, null, 'done', 'dead', 'running']);
      same('by age', await sweep('dead', 1, 1000), 1);
      fits('counts', await b.engine.counts(b.queue), { done: 1, dead: 0, running: 1 });
      same('the id of a swept job', await b.add('a'), [true]);
    }),
  ];
}

function schedules(test: JobTest): ConformanceCase[] {
  const read = async (b: JobBench, name: string | null) =>
    (await b.other.schedules(b.queue, name)).schedules.map(({ name, text }) => [name, text]);
  return [
    test('changes a schedule and adds its jobs in one step, if it is as expected', async (b) => {
      const change = (expected: string | null, text: string | null, ...jobs: NewJob[]) =>
        b.engine.changeSchedule(b.queue, { name: 's', expected, text, jobs });
      same('a schedule that does not exist', await change('a', 'b', ...b.jobs('no')), false);
      same('removing a schedule that does not exist', await change(null, null), true);
      same('a new one', await change(null, 'a', ...b.jobs('1')), true);
      for (const wrong of [null, 'A', 'a ', '']) same('another text', await change(wrong, 'b', ...b.jobs('no')), false);
      await rejects('a full queue', 'queue-full', () => change('a', 'b', ...b.jobs({ id: 'no', maxJobs: 1 })));
      same('the same text', await change('a', 'a'), true);
      same('with a job that is there', await change('a', 'b', ...b.jobs('1', '2')), true);
      same('the schedule', await read(b, 's'), [['s', 'b']]);
      same('removing it', await change('b', null), true);
      same('what is left', await read(b, null), []);
      await b.only(['1', '2']);
    }),
    test('keeps schedules by queue and name', async (b) => {
      const text = '😀"\\\n\''.repeat(256);
      for (const name of ['c', 'a', 'b'])
        await b.engine.changeSchedule(b.queue, { name, expected: null, text, jobs: [] });
      same(
        'all',
        await read(b, null),
        ['a', 'b', 'c'].map((name) => [name, text]),
      );
      same('of another queue', await read(b.beside('x'), null), []);
      for (const name of ['A', 'a ', '__proto__', '😀']) {
        same('a schedule that does not exist', await read(b, name), []);
        await b.engine.changeSchedule(b.queue, { name, expected: null, text: name, jobs: [] });
        same('one by its name', await read(b, name), [[name, name]]);
      }
    }),
  ];
}

/** Asserts that a change wakes the same engine's watcher, and the other engine's too if `caps.wakes` is set. */
async function wakes(
  b: JobBench,
  topic: 'ready' | 'finished',
  cause: string,
  change: (engine: JobEngine) => Promise<unknown>,
) {
  const engines = b.engine.caps.wakes ? [b.engine, b.other] : [b.engine];
  const woken = new Set<number>();
  const cancels = engines.map((engine, at) => engine.watch(b.queue, topic, () => woken.add(at)));
  try {
    await b.until('a watch to wake when it begins', () => woken.size === engines.length);
    await b.none();
    woken.clear();
    await change(b.engine);
    await b.until(`a watch of ${topic} to wake after ${cause}`, () => woken.size === engines.length);
  } finally {
    for (const cancel of cancels) cancel();
  }
}

function watching(test: JobTest): ConformanceCase[] {
  return [
    test('wakes workers after each change that lets a job start', async (b) => {
      const { queue } = b;
      const side = b.beside('x');
      const starts = async (id: string, cause: string, change: (engine: JobEngine) => Promise<unknown>) => {
        await wakes(b, 'ready', cause, change);
        return b.next(id);
      };
      await wakes(b, 'ready', 'add with a delay', () => b.add({ id: 'later', delayMs: HOUR }));
      let job = await starts('0', 'add', () => b.add(...numbers(3).map((id) => ({ id, key: 'k' }))));
      job = await starts('0', 'a failure', (e) =>
        e.settle(queue, [{ id: '0', claim: job.claim, type: 'retry', delayMs: 0 }]),
      );
      await starts('1', 'the end of the job before', () => b.finish([job]));
      await b.finish([await starts('2', 'remove', (e) => e.remove(queue, ['1']))], 'dead');
      await starts('2', 'retry', (e) => e.retry(queue, ['2']));
      await starts('s', 'a schedule', (e) =>
        e.changeSchedule(queue, { name: 's', expected: null, text: 't', jobs: b.jobs('s') }),
      );
      await b.add(parent(b, 'p', ...side.jobs('child')));
      await starts('p', 'the end of a child', async () => side.finish([await side.next('child')]));
      await b.engine.setPaused(queue, true);
      await b.add('held');
      await starts('held', 'a pause', (e) => e.setPaused(queue, false));
    }),
    test('wakes callers after a job has finished or was removed, until they cancel', async (b) => {
      await b.add('a', 'b', 'c');
      const [first, second] = await b.only(['a', 'b', 'c']);
      let calls = 0;
      const cancel = b.engine.watch(b.queue, 'finished', () => calls++);
      await b.until('a watch to wake when it begins', () => calls > 0);
      cancel();
      calls = 0;
      await wakes(b, 'finished', 'done', () => b.finish([first!]));
      await wakes(b, 'finished', 'dead', () => b.finish([second!], 'dead'));
      await wakes(b, 'finished', 'remove', (engine) => engine.remove(b.queue, ['c']));
      same('calls after cancelling', calls, 0);
    }),
    test('refuses calls once it is closed', async (b) => {
      const { engine, queue } = b;
      await b.add('a');
      await engine.close();
      await engine.close();
      await rejects('add', 'closed', () => b.add('b'));
      await rejects('claim', 'closed', () => b.claim());
      await rejects('settle', 'closed', () => engine.settle(queue, [{ id: 'a', claim: 'c', type: 'done' }]));
      await rejects('get', 'closed', () => engine.get(queue, 'a'));
      await rejects('counts', 'closed', () => engine.counts(queue));
      await rejects('queues', 'closed', () => engine.queues());
    }),
  ];
}
