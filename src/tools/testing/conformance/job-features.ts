import { CANCELLED_OUTCOME, type JobEngine, type UpsertedJob } from '../../../services/jobs/engine.ts';
import { assert, rejects, assertEqual, skipUnless, described, type ConformanceCase } from './case.ts';
import {
  assertFields,
  HOUR,
  idsOf,
  numberedIds,
  SHORT_MS,
  type JobDrafts,
  type ClaimedTestJob,
  type JobFixture,
  type JobTest,
} from './job-fixture.ts';

/** Creates a case for an optional engine method. The case is skipped if the engine lacks the method. */
type FeatureTest = (
  method: keyof JobEngine,
  name: string,
  run: (fixture: JobFixture, engine: Required<JobEngine>) => Promise<void>,
) => ConformanceCase;

/**
 * Conformance cases for the optional methods of a job engine. In each case, `f` is the `JobFixture`, `f.other` is a
 * second engine on the same storage, and `f.pass` lets time pass.
 */
export function featureCases(test: JobTest): ConformanceCase[] {
  const featureTest: FeatureTest = (method, name, run) =>
    test(`${name}, if it has ${method}`, async (f) => {
      skipUnless(f.engine[method] !== undefined, method);
      await run(f, f.engine as Required<JobEngine>);
    });
  return [upsertCases, cancelCases, exchangeAndRunNowCases, diagnosticCases, scheduleCases].flatMap((cases) =>
    cases(featureTest),
  );
}

const withSameKey = (...ids: string[]): JobDrafts => ids.map((id) => ({ id, key: 'k' }));

/** Builds the jobs for an `upsert` call. The key defaults to `k`, and each job's input is its id. */
function jobsToUpsert(f: JobFixture, ifWaiting: UpsertedJob['ifWaiting'], ...drafts: JobDrafts): UpsertedJob[] {
  return f.jobs(...drafts).map((job) => ({ ...job, key: job.key ?? 'k', input: job.id, ifWaiting }));
}

function upsertCases(test: FeatureTest): ConformanceCase[] {
  return [
    test('upsert', 'replaces or keeps the last unstarted job of a key', async (f, engine) => {
      const replace = (...drafts: JobDrafts) => engine.upsert(f.queue, jobsToUpsert(f, 'replace', ...drafts));
      assertEqual('the ids from upsert', await replace('a', 'b', { id: 'c', delayMs: HOUR, priority: 3, meta: 'm' }), [
        'a',
        'a',
        'a',
      ]);
      assertEqual('an upsert that keeps the waiting job', await engine.upsert(f.queue, jobsToUpsert(f, 'keep', 'd')), [
        'a',
      ]);
      assertEqual('a repeated upsert', await replace('a'), ['a']);
      await f.assertJob('a', { input: 'c', priority: 3, meta: 'm' });
      await f.assertNone();
      assertEqual('replacing a job in a full queue', await replace({ id: 'e', maxJobs: 1 }), ['a']);
      await rejects('a new job in a full queue', 'queue-full', () => replace('f', { id: 'g', key: 'g', maxJobs: 1 }));
      assertFields('the job that starts', await f.claimNext('a'), { input: 'e', priority: 0, meta: '' });
      assertEqual('upserting behind a running job', await replace('h', 'i'), ['h', 'h']);
      await f.assertNone();
    }),
    test('upsert', 'drops the checkpoint of a job whose input it replaces', async (f, engine) => {
      await f.add(...withSameKey('a'));
      await f.settle(await f.claimNext('a'), { type: 'dead', checkpoint: 'half' });
      await engine.retry(f.queue, ['a']);
      const [id] = await engine.upsert(f.queue, jobsToUpsert(f, 'replace', 'b'));
      await f.assertJob(id!, { input: 'b', checkpoint: null });
    }),
    described(
      'Repeated upserts cannot postpone a job beyond `maxDelayMs`. Once due, it keeps its position in the queue.',
      test('upsert', 'delays a replaced job by at most maxDelayMs, and then keeps its turn', async (f, engine) => {
        skipUnless(engine.caps.maxDelay === true, 'maxDelay');
        const replace = (id: string) =>
          engine.upsert(f.queue, [{ ...jobsToUpsert(f, 'replace', { id, delayMs: HOUR })[0]!, maxDelayMs: SHORT_MS }]);
        for (const input of ['a', 'b', 'c']) {
          await replace(input);
          const { addedAt, runAt } = await f.assertJob('a', { input });
          assertEqual('the delay', runAt! - addedAt, SHORT_MS);
          await f.pass(SHORT_MS);
          await f.add(`after ${input}`);
          await engine.counts(f.queue);
        }
        await f.claimNext('a');
      }),
    ),
    test('upsert', 'adds one job for concurrent upserts', async (f, engine) => {
      const calls = numberedIds(6).map((id, index) =>
        (index % 2 ? engine : f.other).upsert!(f.queue, jobsToUpsert(f, 'keep', id)),
      );
      assertEqual('the number of ids', new Set((await Promise.all(calls)).flat()).size, 1);
      assertFields('counts', await engine.counts(f.queue), { waiting: 1 });
    }),
  ];
}

function cancelCases(test: FeatureTest): ConformanceCase[] {
  const runningJobCases = (['dead', 'removed'] as const).map((mode) =>
    described(
      'Cancelling a running job only marks it. It blocks its key until a worker settles it.',
      test('cancel', `holds the key of a running job that is to end as ${mode}`, async (f, engine) => {
        const renew = async ({ id, claim }: ClaimedTestJob) =>
          (await engine.exchange(f.queue, [{ id, claim, type: 'renew', ttlMs: 1 }], null)).answers;
        await f.add(...withSameKey('a', 'b'));
        const first = await f.claimNext('a');
        assertEqual('the results of cancel', await engine.cancel(f.queue, ['a', 'nobody'], mode), ['marked', false]);
        await f.assertNone();
        assertEqual('a renewal', await renew(first), [mode]);
        const second = await f.claimNext('a');
        assertFields('the job reclaimed after its lease expired', second, { cancelled: mode });
        assertEqual('a renewal by the former worker', await renew(first), [false]);
        await f.settle(second, { type: 'retry', delayMs: HOUR, outcome: '{}' });
        await f.claimOnly(['b']);
        if (mode === 'dead') await f.assertJob('a', { state: 'dead', outcome: CANCELLED_OUTCOME });
        else assertEqual('the removed job', await engine.get(f.queue, 'a'), null);
      }),
    ),
  );
  return [
    ...runningJobCases,
    described(
      'If a cancelled child succeeds anyway, its parent sees a normal success.',
      test('cancel', 'leaves no mark on a cancelled child that succeeds', async (f, engine) => {
        await f.add({ id: 'parent', children: { group: f.queue, jobs: f.jobs('a') } });
        const child = await f.claimNext('a');
        await engine.cancel(f.queue, ['a'], 'dead');
        await f.settle(child, { type: 'done' });
        await f.claimNext('parent');
        assertEqual('outcomes', await engine.childOutcomes(f.queue, 'parent', 0), [{ state: 'done', outcome: null }]);
      }),
    ),
    test('cancel', 'lets a cancelled parent that is retried wait for its children', async (f, engine) => {
      await f.add({ id: 'parent', children: { group: f.queue, jobs: f.jobs('a', 'b') } });
      const children = await f.claimOnly(['a', 'b']);
      for (const child of children) {
        assertEqual('the results of cancel', await engine.cancel(f.queue, ['parent'], 'dead'), [true]);
        await f.finish([child]);
        await f.assertNone();
        await f.assertJob('parent', { state: 'dead', outcome: CANCELLED_OUTCOME });
        await engine.retry(f.queue, ['parent']);
        if (child.id === 'a') await f.assertNone();
      }
      await f.claimOnly(['parent']);
    }),
    test('watchControl', 'wakes the worker of a cancelled job', async (f, engine) => {
      skipUnless(f.engine.cancel !== undefined, 'cancel');
      await f.add('dead', 'removed');
      await f.take(2);
      let calls = 0;
      (engine.caps.wakes ? f.other : engine).watchControl!(f.queue, 'cancelled', () => calls++);
      await f.until('a watch to fire when it starts', () => calls > 0);
      for (const mode of ['dead', 'removed'] as const) {
        calls = 0;
        await engine.cancel(f.queue, [mode], mode);
        await f.until(`a watch to fire after a cancel with mode ${mode}`, () => calls > 0);
      }
    }),
  ];
}

function exchangeAndRunNowCases(test: FeatureTest): ConformanceCase[] {
  return [
    test('exchange', 'ends a job and claims the next of its key in one call', async (f, engine) => {
      await f.add(...withSameKey('a', 'b', 'c'));
      const { claim } = await f.claimNext('a');
      const settlements = ['a', 'c'].map((id) => ({ id, claim, type: 'done' as const }));
      for (const isRepeat of [false, true]) {
        const next = { id: `${f.queue}-next`, isRepeat, maxJobs: 3, ttlMs: HOUR, limits: {} };
        const { answers, claimed } = await engine.exchange(f.queue, settlements, next);
        assertEqual('the settlement results', answers, [true, false]);
        assertEqual('the claimed jobs', idsOf(claimed!.jobs), ['b']);
      }
      await f.assertJob('b', { attempts: 1 });
    }),
    described(
      '`runNow` makes a delayed job due, and skips the backoff of a retry.',
      test('runNow', 'ends a delay or the pause before a retry', async (f, engine) => {
        await f.add('retried', 'running', ...['a', 'b'].map((id) => ({ id, key: 'k', delayMs: HOUR })));
        const [retried] = await f.claimOnly(['retried', 'running']);
        await f.settle(retried!, { type: 'retry', delayMs: HOUR });
        assertEqual('the results of runNow', await engine.runNow(f.queue, ['retried', 'running', 'b', 'x']), [
          true,
          false,
          true,
          false,
        ]);
        await f.claimOnly(['retried']);
        await engine.runNow(f.queue, ['a']);
        await f.finish(await f.claimOnly(['a']));
        await f.claimOnly(['b']);
      }),
    ),
  ];
}

function diagnosticCases(test: FeatureTest): ConformanceCase[] {
  return [
    test('listKey', 'lists the jobs of a key in their order', async (f, engine) => {
      await f.add(...withSameKey('z', '9', '10', 'a'), { id: 'other', key: 'kk', delayMs: HOUR });
      await f.settle(await f.claimNext('z'), { type: 'retry', delayMs: HOUR });
      const first = await engine.listKey(f.queue, { key: 'k', after: null, limit: 2 });
      const second = await engine.listKey(f.queue, { key: 'k', after: first.next, limit: 2 });
      assertEqual('pages', [idsOf(first.jobs), idsOf(second.jobs), second.next], [['9', '10'], ['a'], null]);
      assertEqual('the number of started jobs', first.started, 1);
      const waiting = (await f.pages('waiting', 2)).flat().filter(({ key }) => key === 'k');
      assertEqual('the order of jobs from list', idsOf(waiting), ['z', '9', '10', 'a']);
    }),
    described(
      '`stalls` reports the earliest lease expiry, and the key that has been blocked longest.',
      test('stalls', 'reports the first lease and the key that is blocked longest', async (f, engine) => {
        assertFields('an empty queue', await engine.stalls(f.queue), {
          firstLeaseEndsAt: null,
          isRateLimited: false,
          blocked: null,
        });
        const keys = ['m', 'a', 'z'];
        await f.add(...keys.map((key) => ({ id: key, key })));
        await f.take(3);
        for (const key of keys) {
          await f.add({ id: `behind ${key}`, key });
          await f.pass();
        }
        const { now, firstLeaseEndsAt, blocked } = await engine.stalls(f.queue);
        assert(
          firstLeaseEndsAt! > now && firstLeaseEndsAt! <= now + HOUR,
          'a lease to end within an hour',
          firstLeaseEndsAt,
        );
        assertEqual('the blocked key', blocked, { key: 'm', dueAt: (await f.assertJob('behind m', {})).runAt });
      }),
    ),
  ];
}

function scheduleCases(test: FeatureTest): ConformanceCase[] {
  return [
    test('dueSchedules', 'lists schedules by due time and by name', async (f, engine) => {
      const now = await f.now();
      const setSchedule = (name: string, expected: string | null, text: string | null, dueAt?: number) =>
        f.other.changeSchedule(f.queue, { name, expected, text, dueAt, jobs: [] });
      const listDue = async (limit: number) => {
        const { schedules, nextAt } = await engine.dueSchedules(f.queue, limit);
        return [...schedules.map(({ name }) => name), nextAt];
      };
      for (const [name, dueAt] of Object.entries({ a: now - 1, B: now - 2, c: now - 3, d: now + HOUR, e: undefined }))
        await setSchedule(name, null, 't', dueAt);
      await setSchedule('e', 'outdated', 't', now - 9);
      assertEqual('the first two due schedules', await listDue(2), ['c', 'B', now - 1]);
      assertEqual('all due schedules', await listDue(9), ['c', 'B', 'a', now + HOUR]);
      const { schedules } = await engine.listSchedules(f.queue, { after: 'B', limit: 2 });
      assertEqual(
        'a page of schedules',
        schedules,
        ['a', 'c'].map((name) => ({ name, text: 't' })),
      );
      await setSchedule('a', 't', null);
      await setSchedule('B', 't', 't');
      await setSchedule('d', 't', 't', now - 4);
      assertEqual('the due schedules after the changes', await listDue(9), ['d', 'c', null]);
      assertFields('the schedule count', await engine.listSchedules(f.queue, { after: null, limit: 0 }), { count: 4 });
    }),
  ];
}
