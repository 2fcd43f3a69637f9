import { MAX_BATCH, MAX_TEXT_BYTES, type ChildOutcome, type NewJob } from '../../../services/jobs/engine.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import {
  assertFields,
  HOUR,
  idsOf,
  numberedIds,
  type JobDrafts,
  type JobFixture,
  type JobTest,
} from './job-fixture.ts';

/**
 * Conformance cases for adding jobs to a job engine and reading them back. In each case, `f` is the `JobFixture`, and
 * `f.other` is a second engine on the same storage.
 */
export function dataCases(test: JobTest): ConformanceCase[] {
  return [
    ...addCases(test),
    ...limitCases(test),
    ...stringCases(test),
    ...largeStringCases(test),
    ...childCases(test),
    ...childRetryCases(test),
  ];
}

function addCases(test: JobTest): ConformanceCase[] {
  return [
    test('keeps a job as it was added, with the time of the engine', async (f) => {
      const fields = { id: 'a', key: 'k', priority: -1000, input: '{"n": 1.0}', meta: 'm' };
      const before = await f.now();
      assertEqual('the results of add', await f.add(fields, 'b'), [true, true]);
      const after = await f.now();
      const { addedAt, runAt } = await f.assertJob('a', { ...fields, queue: f.queue, state: 'waiting', children: 0 });
      await f.assertJob('a', {
        attempts: 0,
        token: 0,
        finishedAt: null,
        progress: null,
        checkpoint: null,
        outcome: null,
      });
      await f.assertJob('b', { key: null, input: '', meta: '' });
      for (const time of [addedAt, runAt!])
        assert(
          Number.isInteger(time) && before <= time && time <= after,
          `an integer timestamp from ${before} to ${after}`,
          time,
        );
      assertEqual('a job that does not exist', await f.engine.get(f.queue, 'c'), null);
      assertEqual('states', await f.engine.states(f.queue, ['c', 'a']), [null, 'waiting']);
    }),
    described(
      'Adding a job is a no-op if the queue already has a job with that id, in any state.',
      test('drops a job whose id its queue has, in any state', async (f) => {
        assertEqual('adding an id twice in one call', await f.add('a', 'b', { id: 'a', input: '2' }, 'c'), [
          true,
          true,
          false,
          true,
        ]);
        const [first, second] = await f.claimOnly(['a', 'b', 'c']);
        await f.finish([first!]);
        await f.finish([second!], 'dead');
        await f.add('d');
        const duplicates = ['a', 'b', 'c', 'd'].map((id) => ({ id, input: '3', key: 'k' }));
        assertEqual('adding existing ids', await f.add(...duplicates, { id: 'e', key: 'k' }), [
          false,
          false,
          false,
          false,
          true,
        ]);
        await f.assertJob('a', { input: '', state: 'done' });
        await f.claimOnly(['d', 'e']);
        const [lower, upper] = [f.withQueue('x'), f.withQueue('X')];
        assertEqual('adding the same id to other queues', await f.add(...lower.jobs('a'), ...upper.jobs('a')), [
          true,
          true,
        ]);
        await lower.claimOnly(['a']);
        await upper.claimOnly(['a']);
      }),
    ),
  ];
}

function limitCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      '`maxJobs` limits the number of unfinished jobs in a queue.',
      test('adds none beyond maxJobs, and counts only unfinished jobs', async (f) => {
        const otherQueue = f.withQueue('x');
        const add = (...ids: string[]) => f.add(...otherQueue.jobs('s'), ...ids.map((id) => ({ id, maxJobs: 2 })));
        await rejects('adding three jobs with maxJobs 2', 'queue-full', () => add('a', 'b', 'c'));
        assertEqual('the jobs after the refused add', await f.engine.states(f.queue, ['a', 'b', 'c']), [
          null,
          null,
          null,
        ]);
        assertEqual('adding two jobs with maxJobs 2', await add('a', 'b', 'a'), [true, true, true, false]);
        assertEqual('adding existing ids to a full queue', await add('a', 'b'), [false, false, false]);
        const [first, second] = await f.claimOnly(['a', 'b']);
        await rejects('adding to a queue full of running jobs', 'queue-full', () => add('c'));
        await f.finish([first!]);
        await f.finish([second!], 'dead');
        assertEqual('adding to a queue of finished jobs', await add('c', 'd'), [false, true, true]);
        await f.engine.remove(f.queue, ['c']);
        const children = { group: `${f.queue}g`, jobs: f.jobs({ id: 'child', maxJobs: 2 }) };
        await rejects('adding a parent whose child exceeds maxJobs', 'queue-full', () =>
          f.add({ id: 'parent', maxJobs: 2, children }),
        );
        assertEqual('adding after a removal', await add('child'), [false, true]);
      }),
    ),
    described(
      'One call can add 1,000 jobs, and one sweep removes at most 1,000.',
      test('takes 1,000 jobs in a call, and sweeps no more at once', async (f) => {
        const ids = numberedIds(MAX_BATCH);
        await f.add(...ids);
        await f.add('more');
        assertEqual('states', await f.engine.states(f.queue, ids), new Array(MAX_BATCH).fill('waiting'));
        await f.finish(await f.take(MAX_BATCH));
        await f.finish(await f.take(1));
        assertEqual('the listed jobs', new Set(idsOf((await f.pages('done', MAX_BATCH)).flat())).size, MAX_BATCH + 1);
        let swept = 0;
        await f.until('sweeps to remove all finished jobs', async () => {
          const count = await f.engine.sweep(f.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 });
          assert(count <= MAX_BATCH, 'a sweep of at most 1,000 jobs', count);
          return (swept += count) === MAX_BATCH + 1;
        });
      }),
    ),
  ];
}

/** Strings that a database might confuse or mangle through collation, escaping, type coercion or truncation. */
const ODD_STRINGS = [
  ...[
    'a',
    'A',
    'a ',
    ' a',
    'ä',
    'a\u0308',
    '😀',
    '😁',
    '1',
    '01',
    '1.0',
    'null',
    'NULL',
    'false',
    '__proto__',
    'constructor',
  ],
  ...[
    `'`,
    '"',
    '\\',
    '\\u0000',
    '%',
    '_',
    '*',
    '?',
    '$1',
    '{a,b}',
    'a:b',
    'a/b',
    'a|b',
    'a\nb',
    '\t',
    '\u0001',
    '\ufeffa',
  ],
  ...['x'.repeat(255), `${'x'.repeat(254)}y`, '€'.repeat(85)],
];

function stringCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'Unusual strings are stored unchanged, and similar ids and keys stay distinct.',
      test('keeps odd texts, and tells odd ids and keys apart', async (f) => {
        const drafts = ODD_STRINGS.map((id) => ({ id, key: id, input: id, meta: id }));
        assertEqual('the results of add', await f.add(...drafts), new Array(ODD_STRINGS.length).fill(true));
        const claimed = await f.claimOnly(ODD_STRINGS, { keyRate: { limit: 1, windowMs: HOUR } });
        claimed.forEach((job, index) => assertFields('a claimed job', job, drafts[index]!));
        const reportsOf = (id: string) => ({ progress: id, checkpoint: id, outcome: id });
        const settlements = claimed.map(({ id, claim }) => ({ id, claim, type: 'dead' as const, ...reportsOf(id) }));
        await f.engine.settle(f.queue, settlements);
        const listed = (await f.pages('dead', 5)).flat();
        assertEqual('the listed ids', idsOf(listed).sort(), [...ODD_STRINGS].sort());
        for (const job of listed) assertFields('a listed job', job, { key: job.id, ...reportsOf(job.id) });
        await Promise.all(drafts.map((draft) => f.assertJob(draft.id, draft)));
        const isEven = ODD_STRINGS.map((_, index) => index % 2 === 0);
        await f.engine.remove(
          f.queue,
          ODD_STRINGS.filter((_, index) => !isEven[index]),
        );
        assertEqual(
          'the results of retry after removing every second job',
          await f.engine.retry(f.queue, ODD_STRINGS),
          isEven,
        );
      }),
    ),
  ];
}

function largeStringCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'Strings of 1 MiB are stored intact, and a response ends with the first item that takes it over 2 MiB.',
      test('keeps texts of 1 MiB, and ends an answer with the item that passes 2 MiB', async (f) => {
        const large = '😀"\\\n\''.repeat(MAX_TEXT_BYTES / 8);
        const assertAtMostThree = (label: string, { length }: readonly unknown[]) =>
          assert(length <= 3, `${label} of at most 3 items of 1 MiB`, length);
        const ids = numberedIds(4);
        for (const id of ids) await f.add({ id, input: large });
        for (const page of await f.pages('waiting', 10)) assertAtMostThree('a page', page);
        assertEqual('the listed jobs', idsOf((await f.pages('waiting', 10)).flat()).sort(), ids);
        const claimed = await f.take(4);
        for (const job of claimed)
          assertAtMostThree(
            'a claim',
            claimed.filter(({ claim }) => claim === job.claim),
          );
        assert(
          claimed.every(({ input, attempts }) => input === large && attempts === 1),
          'each large input to be returned intact by one claim',
        );
        await f.settle(claimed[0]!, { type: 'done', progress: large, checkpoint: large, outcome: large });
        const { progress, checkpoint, outcome } = await f.assertJob(claimed[0]!.id, {});
        assert(
          [progress, checkpoint, outcome].every((text) => text === large),
          'a large progress, checkpoint and outcome to be read back intact',
        );
        const otherQueue = f.withQueue('x');
        await otherQueue.add(parent(otherQueue, 'p', ...ids));
        for (const child of await otherQueue.claimOnly(ids))
          await otherQueue.settle(child, { type: 'done', outcome: large });
        await otherQueue.claimNext('p');
        for (let from = 0; from < 4;) {
          const page = await f.engine.childOutcomes(otherQueue.queue, 'p', from);
          assertAtMostThree('outcomes', page);
          assert(
            page.length > 0 && page.every((child) => child.outcome === large),
            'large outcomes to be read back intact',
          );
          from += page.length;
        }
        await f.engine.remove(f.queue, ids);
        await f.engine.remove(otherQueue.queue, [...ids, 'p']);
      }),
    ),
  ];
}

/**
 * Builds a parent job with these children. The name of the child group includes the first child's id, so that a parent
 * id can be reused with other children.
 */
export function parent(f: JobFixture, id: string, ...drafts: JobDrafts): Pick<NewJob, 'id' | 'children'> {
  const jobs = f.jobs(...drafts);
  return { id, children: { group: `${f.queue}-${id}-${jobs[0]!.id}`, jobs } };
}

async function assertOutcomes(f: JobFixture, id: string, expected: readonly ChildOutcome[], from = 0): Promise<void> {
  const outcomes = await f.other.childOutcomes(f.queue, id, from);
  assertEqual(
    'the child outcomes',
    outcomes.map(({ state, outcome }) => ({ state, outcome })),
    expected,
  );
}

function childCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A parent starts once all its children have ended, and can read the outcome of each.',
      test('starts a parent when each child has finished or was removed, and keeps how', async (f) => {
        const otherQueue = f.withQueue('x');
        assertEqual('the result of adding a parent', await f.add(parent(f, 'p', ...otherQueue.jobs('z', 'y', 'x'))), [
          true,
        ]);
        await f.assertJob('p', { state: 'waiting', runAt: null, children: 3 });
        assertFields('counts', await f.engine.counts(f.queue), { waiting: 1, delayed: 0, oldestMs: 0 });
        const [z, y] = await otherQueue.claimOnly(['z', 'y', 'x']);
        await f.engine.remove(otherQueue.queue, ['x']);
        for (const _ of [1, 2]) await otherQueue.settle(y!, { type: 'dead', outcome: 'bad' });
        await f.engine.remove(otherQueue.queue, ['y']);
        await otherQueue.settle(z!, { type: 'retry', delayMs: 0, outcome: 'not yet' });
        await f.assertNone();
        await otherQueue.settle(await otherQueue.claimNext('z'), { type: 'done', outcome: 'good' });
        await f.engine.sweep(otherQueue.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 });
        assert((await f.claimNext('p')).runAt !== null, 'a parent that started to have runAt');
        const outcomes = [
          { state: 'done', outcome: 'good' },
          { state: 'dead', outcome: 'bad' },
          { state: 'removed', outcome: null },
        ] as const;
        for (const from of [0, 2, 3]) await assertOutcomes(f, 'p', outcomes.slice(from), from);
      }),
    ),
    described(
      'Children are enqueued ahead of their parent, and are not added if the parent is a duplicate.',
      test('adds children before their parent, at any depth, and only with it', async (f) => {
        const key = 'k';
        await f.add(
          { ...parent(f, 'top', { ...parent(f, 'middle', { id: 'low', key }), key }), key },
          { id: 'last', key },
        );
        assertEqual('adding an existing parent', await f.add(parent(f, 'top', 'stray')), [false]);
        assertEqual('the child of the duplicate parent', await f.engine.get(f.queue, 'stray'), null);
        for (const id of ['low', 'middle', 'top', 'last']) await f.finish(await f.claimOnly([id]));
        await assertOutcomes(f, 'top', [{ state: 'done', outcome: null }]);
      }),
    ),
  ];
}

function childRetryCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A child that fails and is retried counts as one child, and the parent sees its latest outcome.',
      test('counts a child once that ends twice, and tells its last end', async (f) => {
        await f.add(parent(f, 'p', 'a', 'b'));
        const [first, second] = await f.claimOnly(['a', 'b']);
        await f.finish([first!], 'dead');
        await f.engine.retry(f.queue, ['a']);
        await f.settle(await f.claimNext('a'), { type: 'done', outcome: 'fixed' });
        await f.assertNone();
        await f.finish([second!], 'dead');
        await f.finish([await f.claimNext('p')], 'dead');
        await f.engine.retry(f.queue, ['b']);
        await f.settle(await f.claimNext('b'), { type: 'done', outcome: 'late' });
        await f.assertJob('p', { state: 'dead' });
        await f.engine.retry(f.queue, ['p']);
        await f.claimOnly(['p']);
        await assertOutcomes(
          f,
          'p',
          ['fixed', 'late'].map((outcome) => ({ state: 'done', outcome })),
        );
      }),
    ),
    described(
      'Removing a parent keeps its children, which do not affect a new parent with the same id.',
      test('leaves the children of a removed parent, and hides them from a later one with its id', async (f) => {
        await f.add(parent(f, 'p', 'early', 'late'));
        const [early, late] = await f.claimOnly(['early', 'late']);
        await f.finish([early!]);
        await f.engine.remove(f.queue, ['p']);
        await f.add(parent(f, 'p', 'new'));
        await f.finish([late!]);
        await f.finish(await f.claimOnly(['new']), 'dead');
        await f.claimOnly(['p']);
        await assertOutcomes(f, 'p', [{ state: 'dead', outcome: null }]);
      }),
    ),
  ];
}
