/** Creates a case for an optional engine method. The case is skipped if the engine lacks the method. */
import { CANCELLED_OUTCOME, type JobEngine, type UpsertedJob } from '../../../services/jobs/engine.js';
import { holds, rejects, same, skipUnless, type ConformanceCase } from './case.js';
import {
  fits,
  HOUR,
  idsOf,
  numbers,
  SHORT_MS,
  type Drafts,
  type Held,
  type JobBench,
  type JobTest,
} from './job-bench.js';

type FeatureTest = (
  method: keyof JobEngine,
  name: string,
  run: (bench: JobBench, engine: Required<JobEngine>) => Promise<void>,
) => ConformanceCase;

export function featureCases(test: JobTest): ConformanceCase[] {
  const ifItHas: FeatureTest = (method, name, run) =>
    test(`${name}, if it has ${method}`, async (b) => {
      skipUnless(b.engine[method] !== undefined, method);
      await run(b, b.engine as Required<JobEngine>);
    });
  return [upserting, cancelling, advancing, explaining, scheduling].flatMap((cases) => cases(ifItHas));
}

const ofKey = (...ids: string[]): Drafts => ids.map((id) => ({ id, key: 'k' }));

function upserted(b: JobBench, ifWaiting: UpsertedJob['ifWaiting'], ...drafts: Drafts): UpsertedJob[] {
  return b.jobs(...drafts).map((job) => ({ ...job, key: job.key ?? 'k', input: job.id, ifWaiting }));
}

function upserting(test: FeatureTest): ConformanceCase[] {
  return [
    test('upsert', 'replaces or keeps the last unstarted job of a key', async (b, engine) => {
      const replace = (...drafts: Drafts) => engine.upsert(b.queue, upserted(b, 'replace', ...drafts));
      same('ids', await replace('a', 'b', { id: 'c', delayMs: HOUR, priority: 3, meta: 'm' }), ['a', 'a', 'a']);
      same('a kept job', await engine.upsert(b.queue, upserted(b, 'keep', 'd')), ['a']);
      same('a repeat', await replace('a'), ['a']);
      await b.has('a', { input: 'c', priority: 3, meta: 'm' });
      await b.none();
      same('in a full queue', await replace({ id: 'e', maxJobs: 1 }), ['a']);
      await rejects('a new job in a full queue', 'queue-full', () => replace('f', { id: 'g', key: 'g', maxJobs: 1 }));
      fits('the job that starts', await b.next('a'), { input: 'e', priority: 0, meta: '' });
      same('behind a running job', await replace('h', 'i'), ['h', 'h']);
      await b.none();
    }),
    test('upsert', 'drops the checkpoint of a job whose input it replaces', async (b, engine) => {
      await b.add(...ofKey('a'));
      await b.settle(await b.next('a'), { type: 'dead', checkpoint: 'half' });
      await engine.retry(b.queue, ['a']);
      const [id] = await engine.upsert(b.queue, upserted(b, 'replace', 'b'));
      await b.has(id!, { input: 'b', checkpoint: null });
    }),
    test('upsert', 'delays a replaced job by at most maxDelayMs, and then keeps its turn', async (b, engine) => {
      skipUnless(engine.caps.maxDelay === true, 'maxDelay');
      const replace = (id: string) =>
        engine.upsert(b.queue, [{ ...upserted(b, 'replace', { id, delayMs: HOUR })[0]!, maxDelayMs: SHORT_MS }]);
      for (const input of ['a', 'b', 'c']) {
        await replace(input);
        const { addedAt, runAt } = await b.has('a', { input });
        same('the delay', runAt! - addedAt, SHORT_MS);
        await b.pass(SHORT_MS);
        await b.add(`after ${input}`);
        await engine.counts(b.queue);
      }
      await b.next('a');
    }),
    test('upsert', 'adds one job for concurrent upserts', async (b, engine) => {
      const calls = numbers(6).map((id, at) => (at % 2 ? engine : b.other).upsert!(b.queue, upserted(b, 'keep', id)));
      same('the number of ids', new Set((await Promise.all(calls)).flat()).size, 1);
      fits('counts', await engine.counts(b.queue), { waiting: 1 });
    }),
  ];
}

function cancelling(test: FeatureTest): ConformanceCase[] {
  const marking = (['dead', 'removed'] as const).map((mode) =>
    test('cancel', `holds the key of a running job that is to end as ${mode}`, async (b, engine) => {
      const renew = async ({ id, claim }: Held) =>
        (await engine.exchange(b.queue, [{ id, claim, type: 'renew', ttlMs: 1 }], null)).answers;
      await b.add(...ofKey('a', 'b'));
      const first = await b.next('a');
      same('answers', await engine.cancel(b.queue, ['a', 'nobody'], mode), ['marked', false]);
      await b.none();
      same('a renewal', await renew(first), [mode]);
      const second = await b.next('a');
      fits('the job after its lease', second, { cancelled: mode });
      same('a renewal by the former worker', await renew(first), [false]);
      await b.settle(second, { type: 'retry', delayMs: HOUR, outcome: '{}' });
      await b.only(['b']);
      if (mode === 'dead') await b.has('a', { state: 'dead', outcome: CANCELLED_OUTCOME });
      else same('the job', await engine.get(b.queue, 'a'), null);
    }),
  );
  return [
    ...marking,
    test('cancel', 'leaves no mark on a cancelled child that succeeds', async (b, engine) => {
      await b.add({ id: 'parent', children: { group: b.queue, jobs: b.jobs('a') } });
      const child = await b.next('a');
      await engine.cancel(b.queue, ['a'], 'dead');
      await b.settle(child, { type: 'done' });
      await b.next('parent');
      same('outcomes', await engine.childOutcomes(b.queue, 'parent', 0), [{ state: 'done', outcome: null }]);
    }),
    test('cancel', 'lets a cancelled parent that is retried wait for its children', async (b, engine) => {
      await b.add({ id: 'parent', children: { group: b.queue, jobs: b.jobs('a', 'b') } });
      const children = await b.only(['a', 'b']);
      for (const child of children) {
        same('answers', await engine.cancel(b.queue, ['parent'], 'dead'), [true]);
        await b.finish([child]);
        await b.none();
        await b.has('parent', { state: 'dead', outcome: CANCELLED_OUTCOME });
        await engine.retry(b.queue, ['parent']);
        if (child.id === 'a') await b.none();
      }
      await b.only(['parent']);
    }),
    test('watchControl', 'wakes the worker of a cancelled job', async (b, engine) => {
      skipUnless(b.engine.cancel !== undefined, 'cancel');
      await b.add('dead', 'removed');
      await b.take(2);
      let calls = 0;
      (engine.caps.wakes ? b.other : engine).watchControl!(b.queue, 'cancelled', () => calls++);
      await b.until('a watch to wake when it begins', () => calls > 0);
      for (const mode of ['dead', 'removed'] as const) {
        calls = 0;
        await engine.cancel(b.queue, [mode], mode);
        await b.until(`a watch to wake for the mode ${mode}`, () => calls > 0);
      }
    }),
  ];
}

function advancing(test: FeatureTest): ConformanceCase[] {
  return [
    test('exchange', 'ends a job and claims the next of its key in one call', async (b, engine) => {
      await b.add(...ofKey('a', 'b', 'c'));
      const { claim } = await b.next('a');
      const ends = ['a', 'c'].map((id) => ({ id, claim, type: 'done' as const }));
      for (const isRepeat of [false, true]) {
        const next = { id: `${b.queue}-next`, isRepeat, maxJobs: 3, ttlMs: HOUR, limits: {} };
        const { answers, claimed } = await engine.exchange(b.queue, ends, next);
        same('answers', answers, [true, false]);
        same('the claimed jobs', idsOf(claimed!.jobs), ['b']);
      }
      await b.has('b', { attempts: 1 });
    }),
    test('runNow', 'ends a delay or the pause before a retry', async (b, engine) => {
      await b.add('retried', 'running', ...['a', 'b'].map((id) => ({ id, key: 'k', delayMs: HOUR })));
      const [retried] = await b.only(['retried', 'running']);
      await b.settle(retried!, { type: 'retry', delayMs: HOUR });
      same('answers', await engine.runNow(b.queue, ['retried', 'running', 'b', 'x']), [true, false, true, false]);
      await b.only(['retried']);
      await engine.runNow(b.queue, ['a']);
      await b.finish(await b.only(['a']));
      await b.only(['b']);
    }),
  ];
}

function explaining(test: FeatureTest): ConformanceCase[] {
  return [
    test('listKey', 'lists the jobs of a key in their order', async (b, engine) => {
      await b.add(...ofKey('z', '9', '10', 'a'), { id: 'other', key: 'kk', delayMs: HOUR });
      await b.settle(await b.next('z'), { type: 'retry', delayMs: HOUR });
      const first = await engine.listKey(b.queue, { key: 'k', after: null, limit: 2 });
      const second = await engine.listKey(b.queue, { key: 'k', after: first.next, limit: 2 });
      same('pages', [idsOf(first.jobs), idsOf(second.jobs), second.next], [['9', '10'], ['a'], null]);
      same('started', first.started, 1);
      const waiting = (await b.pages('waiting', 2)).flat().filter(({ key }) => key === 'k');
      same('the order of list', idsOf(waiting), ['z', '9', '10', 'a']);
    }),
    test('stalls', 'reports the first lease and the key that is blocked longest', async (b, engine) => {
      fits('an empty queue', await engine.stalls(b.queue), {
        firstLeaseEndsAt: null,
        isRateLimited: false,
        blocked: null,
      });
      const keys = ['m', 'a', 'z'];
      await b.add(...keys.map((key) => ({ id: key, key })));
      await b.take(3);
      for (const key of keys) {
        await b.add({ id: `behind ${key}`, key });
        await b.pass();
      }
      const { now, firstLeaseEndsAt, blocked } = await engine.stalls(b.queue);
      holds(
        firstLeaseEndsAt! > now && firstLeaseEndsAt! <= now + HOUR,
        'a lease to end within an hour',
        firstLeaseEndsAt,
      );
      same('blocked', blocked, { key: 'm', dueAt: (await b.has('behind m', {})).runAt });
    }),
  ];
}

function scheduling(test: FeatureTest): ConformanceCase[] {
  return [
    test('dueSchedules', 'lists schedules by due time and by name', async (b, engine) => {
      const now = await b.now();
      const set = (name: string, expected: string | null, text: string | null, dueAt?: number) =>
        b.other.changeSchedule(b.queue, { name, expected, text, dueAt, jobs: [] });
      const due = async (limit: number) => {
        const { schedules, nextAt } = await engine.dueSchedules(b.queue, limit);
        return [...schedules.map(({ name }) => name), nextAt];
      };
      for (const [name, dueAt] of Object.entries({ a: now - 1, B: now - 2, c: now - 3, d: now + HOUR, e: undefined }))
        await set(name, null, 't', dueAt);
      await set('e', 'outdated', 't', now - 9);
      same('the first two', await due(2), ['c', 'B', now - 1]);
      same('all that are due', await due(9), ['c', 'B', 'a', now + HOUR]);
      const { schedules } = await engine.listSchedules(b.queue, { after: 'B', limit: 2 });
      same(
        'a page',
        schedules,
        ['a', 'c'].map((name) => ({ name, text: 't' })),
      );
      await set('a', 't', null);
      await set('B', 't', 't');
      await set('d', 't', 't', now - 4);
      same('after changes', await due(9), ['d', 'c', null]);
      fits('all', await engine.listSchedules(b.queue, { after: null, limit: 0 }), { count: 4 });
    }),
  ];
}
