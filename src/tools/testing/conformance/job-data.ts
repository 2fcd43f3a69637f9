import { MAX_BATCH, MAX_TEXT_BYTES, type ChildOutcome, type NewJob } from '../../../services/jobs/engine.js';
import { holds, rejects, same, type ConformanceCase } from './case.js';
import { fits, HOUR, idsOf, numbers, type Drafts, type JobBench, type JobTest } from './job-bench.js';

/** Cases for adding jobs and reading them back. */
export function dataCases(test: JobTest): ConformanceCase[] {
  return [...adding(test), ...texts(test), ...children(test), ...formerChildren(test)];
}

function adding(test: JobTest): ConformanceCase[] {
  return [
    test('keeps a job as it was added, with the time of the engine', async (b) => {
      const fields = { id: 'a', key: 'k', priority: -1000, input: '{"n": 1.0}', meta: 'm' };
      const before = await b.now();
      same('whether they are new', await b.add(fields, 'b'), [true, true]);
      const after = await b.now();
      const { addedAt, runAt } = await b.has('a', { ...fields, queue: b.queue, state: 'waiting', children: 0 });
      await b.has('a', { attempts: 0, token: 0, finishedAt: null, progress: null, checkpoint: null, outcome: null });
      await b.has('b', { key: null, input: '', meta: '' });
      for (const at of [addedAt, runAt!])
        holds(Number.isInteger(at) && before <= at && at <= after, `a whole time from ${before} to ${after}`, at);
      same('a job that is not there', await b.engine.get(b.queue, 'c'), null);
      same('states', await b.engine.states(b.queue, ['c', 'a']), [null, 'waiting']);
    }),
    test('drops a job whose id its queue has, in any state', async (b) => {
      same('an id twice in a call', await b.add('a', 'b', { id: 'a', input: '2' }, 'c'), [true, true, false, true]);
      const [first, second] = await b.only(['a', 'b', 'c']);
      await b.finish([first!]);
      await b.finish([second!], 'dead');
      await b.add('d');
      const again = ['a', 'b', 'c', 'd'].map((id) => ({ id, input: '3', key: 'k' }));
      same('again', await b.add(...again, { id: 'e', key: 'k' }), [false, false, false, false, true]);
      await b.has('a', { input: '', state: 'done' });
      await b.only(['d', 'e']);
      const [lower, upper] = [b.beside('x'), b.beside('X')];
      same('in other queues', await b.add(...lower.jobs('a'), ...upper.jobs('a')), [true, true]);
      await lower.only(['a']);
      await upper.only(['a']);
    }),
    test('adds none beyond maxJobs, and counts only unfinished jobs', async (b) => {
      const side = b.beside('x');
      const add = (...ids: string[]) => b.add(...side.jobs('s'), ...ids.map((id) => ({ id, maxJobs: 2 })));
      await rejects('adding three jobs with maxJobs 2', 'queue-full', () => add('a', 'b', 'c'));
      same('the jobs after the refused add', await b.engine.states(b.queue, ['a', 'b', 'c']), [null, null, null]);
      same('adding two jobs with maxJobs 2', await add('a', 'b', 'a'), [true, true, true, false]);
      same('a repeat in a full queue', await add('a', 'b'), [false, false, false]);
      const [first, second] = await b.only(['a', 'b']);
      await rejects('adding to a queue full of running jobs', 'queue-full', () => add('c'));
      await b.finish([first!]);
      await b.finish([second!], 'dead');
      same('adding to a queue of finished jobs', await add('c', 'd'), [false, true, true]);
      await b.engine.remove(b.queue, ['c']);
      const children = { group: `${b.queue}g`, jobs: b.jobs({ id: 'child', maxJobs: 2 }) };
      await rejects('with a child', 'queue-full', () => b.add({ id: 'parent', maxJobs: 2, children }));
      same('after a removal', await add('child'), [false, true]);
    }),
    test('takes 1,000 jobs in a call, and sweeps no more at once', async (b) => {
      const ids = numbers(MAX_BATCH);
      await b.add(...ids);
      await b.add('more');
      same('states', await b.engine.states(b.queue, ids), new Array(MAX_BATCH).fill('waiting'));
      await b.finish(await b.take(MAX_BATCH));
      await b.finish(await b.take(1));
      same('listed', new Set(idsOf((await b.pages('done', MAX_BATCH)).flat())).size, MAX_BATCH + 1);
      let swept = 0;
      await b.until('sweeps to remove all', async () => {
        const count = await b.engine.sweep(b.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 });
        holds(count <= MAX_BATCH, 'a sweep of at most 1,000 jobs', count);
        return (swept += count) === MAX_BATCH + 1;
      });
    }),
  ];
}

const ODD = [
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

function texts(test: JobTest): ConformanceCase[] {
  return [
    test('keeps odd texts, and tells odd ids and keys apart', async (b) => {
      const drafts = ODD.map((id) => ({ id, key: id, input: id, meta: id }));
      same('whether they are new', await b.add(...drafts), new Array(ODD.length).fill(true));
      const held = await b.only(ODD, { keyRate: { limit: 1, windowMs: HOUR } });
      held.forEach((job, at) => fits('a claimed job', job, drafts[at]!));
      const said = (id: string) => ({ progress: id, checkpoint: id, outcome: id });
      const settlements = held.map(({ id, claim }) => ({ id, claim, type: 'dead' as const, ...said(id) }));
      await b.engine.settle(b.queue, settlements);
      const listed = (await b.pages('dead', 5)).flat();
      same('the list', idsOf(listed).sort(), [...ODD].sort());
      for (const job of listed) fits('a listed job', job, { key: job.id, ...said(job.id) });
      await Promise.all(drafts.map((draft) => b.has(draft.id, draft)));
      const isEven = ODD.map((_, at) => at % 2 === 0);
      await b.engine.remove(
        b.queue,
        ODD.filter((_, at) => !isEven[at]),
      );
      same('which were still dead', await b.engine.retry(b.queue, ODD), isEven);
    }),
    test('keeps texts of 1 MiB, and ends an answer with the item that passes 2 MiB', async (b) => {
      const large = '😀"\\\n\''.repeat(MAX_TEXT_BYTES / 8);
      const isShort = (what: string, { length }: readonly unknown[]) =>
        holds(length <= 3, `${what} of at most 3 items of 1 MiB`, length);
      const ids = numbers(4);
      for (const id of ids) await b.add({ id, input: large });
      for (const page of await b.pages('waiting', 10)) isShort('a page', page);
      same('listed', idsOf((await b.pages('waiting', 10)).flat()).sort(), ids);
      const held = await b.take(4);
      for (const job of held)
        isShort(
          'a claim',
          held.filter(({ claim }) => claim === job.claim),
        );
      holds(
        held.every(({ input, attempts }) => input === large && attempts === 1),
        'large inputs to come back from one claim each',
      );
      await b.settle(held[0]!, { type: 'done', progress: large, checkpoint: large, outcome: large });
      const { progress, checkpoint, outcome } = await b.has(held[0]!.id, {});
      holds(
        [progress, checkpoint, outcome].every((text) => text === large),
        'large texts of a worker to come back',
      );
      const side = b.beside('x');
      await side.add(parent(side, 'p', ...ids));
      for (const child of await side.only(ids)) await side.settle(child, { type: 'done', outcome: large });
      await side.next('p');
      for (let from = 0; from < 4;) {
        const page = await b.engine.childOutcomes(side.queue, 'p', from);
        isShort('outcomes', page);
        holds(page.length > 0 && page.every((child) => child.outcome === large), 'large outcomes to come back');
        from += page.length;
      }
      await b.engine.remove(b.queue, ids);
      await b.engine.remove(side.queue, [...ids, 'p']);
    }),
  ];
}

/** A parent job with these children. The group's name includes the first child's id. */
export function parent(b: JobBench, id: string, ...drafts: Drafts): Pick<NewJob, 'id' | 'children'> {
  const jobs = b.jobs(...drafts);
  return { id, children: { group: `${b.queue}-${id}-${jobs[0]!.id}`, jobs } };
}

async function ended(b: JobBench, id: string, expected: readonly ChildOutcome[], from = 0): Promise<void> {
  const outcomes = await b.other.childOutcomes(b.queue, id, from);
  same(
    'how the children ended',
    outcomes.map(({ state, outcome }) => ({ state, outcome })),
    expected,
  );
}

function children(test: JobTest): ConformanceCase[] {
  return [
    test('starts a parent when each child has finished or was removed, and keeps how', async (b) => {
      const side = b.beside('x');
      same('the answer', await b.add(parent(b, 'p', ...side.jobs('z', 'y', 'x'))), [true]);
      await b.has('p', { state: 'waiting', runAt: null, children: 3 });
      fits('counts', await b.engine.counts(b.queue), { waiting: 1, delayed: 0, oldestMs: 0 });
      const [z, y] = await side.only(['z', 'y', 'x']);
      await b.engine.remove(side.queue, ['x']);
      for (const _ of [1, 2]) await side.settle(y!, { type: 'dead', outcome: 'bad' });
      await b.engine.remove(side.queue, ['y']);
      await side.settle(z!, { type: 'retry', delayMs: 0, outcome: 'not yet' });
      await b.none();
      await side.settle(await side.next('z'), { type: 'done', outcome: 'good' });
      await b.engine.sweep(side.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 });
      holds((await b.next('p')).runAt !== null, 'a parent that started to have runAt');
      const outcomes = [
        { state: 'done', outcome: 'good' },
        { state: 'dead', outcome: 'bad' },
        { state: 'removed', outcome: null },
      ] as const;
      for (const from of [0, 2, 3]) await ended(b, 'p', outcomes.slice(from), from);
    }),
    test('adds children before their parent, at any depth, and only with it', async (b) => {
      const key = 'k';
      await b.add(
        { ...parent(b, 'top', { ...parent(b, 'middle', { id: 'low', key }), key }), key },
        { id: 'last', key },
      );
      same('a parent again', await b.add(parent(b, 'top', 'stray')), [false]);
      same('its child', await b.engine.get(b.queue, 'stray'), null);
      for (const id of ['low', 'middle', 'top', 'last']) await b.finish(await b.only([id]));
      await ended(b, 'top', [{ state: 'done', outcome: null }]);
    }),
  ];
}

function formerChildren(test: JobTest): ConformanceCase[] {
  return [
    test('counts a child once that ends twice, and tells its last end', async (b) => {
      await b.add(parent(b, 'p', 'a', 'b'));
      const [first, second] = await b.only(['a', 'b']);
      await b.finish([first!], 'dead');
      await b.engine.retry(b.queue, ['a']);
      await b.settle(await b.next('a'), { type: 'done', outcome: 'mended' });
      await b.none();
      await b.finish([second!], 'dead');
      await b.finish([await b.next('p')], 'dead');
      await b.engine.retry(b.queue, ['b']);
      await b.settle(await b.next('b'), { type: 'done', outcome: 'late' });
      await b.has('p', { state: 'dead' });
      await b.engine.retry(b.queue, ['p']);
      await b.only(['p']);
      await ended(
        b,
        'p',
        ['mended', 'late'].map((outcome) => ({ state: 'done', outcome })),
      );
    }),
    test('leaves the children of a removed parent, and hides them from a later one with its id', async (b) => {
      await b.add(parent(b, 'p', 'early', 'late'));
      const [early, late] = await b.only(['early', 'late']);
      await b.finish([early!]);
      await b.engine.remove(b.queue, ['p']);
      await b.add(parent(b, 'p', 'new'));
      await b.finish([late!]);
      await b.finish(await b.only(['new']), 'dead');
      await b.only(['p']);
      await ended(b, 'p', [{ state: 'dead', outcome: null }]);
    }),
  ];
}
