import { describe, expect, it, vi } from 'vitest';
import { nextRandom, seedRandom } from '../../../../src/core/random.ts';
import type { JobEngine, JobLimits, Settlement } from '../../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { indexAfterRestore } from '../../../../src/host/log/restored-index.ts';
import { isEmpty } from '../../../../src/replication/state/store.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { KEPT_WHEN_FULL, keptWhenFull } from '../full-engine.ts';
import { ModelEngine } from '../model-engine.ts';
import { claimOf, newJob, newJobs } from './job-builders.ts';
import { open } from './open.ts';

it('`memoryJobs` runs a delayed job on a virtual clock', async () => {
  const [clock, handler] = [new VirtualClock(), vi.fn()];
  await using jobs = memoryJobs({ clock });
  jobs.queue('mail').work(handler);
  const added = jobs.queue('mail').add('hello', { delayMs: 60_000 });
  await clock.run(59_999);
  expect(handler).not.toHaveBeenCalled();
  await clock.run(1);
  expect(handler).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ id: (await added).id, input: 'hello' }));
  await Promise.all([jobs.close(), clock.run(0)]);
});

it('tokens issued after a restore exceed those the old cluster issued since the backup', async () => {
  const { engine, store, clock } = open();
  await engine.add([newJob('a')]);
  const index = indexAfterRestore(1, clock.wall());
  store.run({ name: 'claim', args: ['q', claimOf('c')] }, index, clock.wall());
  store.changes.keep();
  expect(await engine.get('q', 'a')).toMatchObject({ token: index, attempts: 1 });
});

it('jobs with the same key get distinct, higher tokens after a restore', async () => {
  const { engine, store, clock } = open();
  await engine.add(newJobs(2, () => ({ key: 'k' })));
  const index = indexAfterRestore(1, clock.wall());
  const claim = claimOf('c', { maxJobs: 2, limits: { keyConcurrency: 2 } });
  store.run({ name: 'claim', args: ['q', claim] }, index, clock.wall());
  store.changes.keep();
  const { token } = (await engine.get('q', 'j0'))!;
  expect(token).toBeGreaterThan(index);
  expect((await engine.get('q', 'j1'))!.token).toBeGreaterThan(token);
});

describe('maxBytes', () => {
  async function finish(engine: JobEngine, queue: string, id: string, type: 'done' | 'dead' = 'done', outcome = '') {
    await engine.add([newJob(id, { queue })]);
    await engine.claim(queue, claimOf('c'));
    await engine.settle(queue, [{ id, claim: 'c', type, outcome }]);
  }

  const full = { code: 'queue-full', outcome: 'failed', message: expect.stringContaining('maxBytes') };

  it('accepts jobs up to the limit, and rejects a whole batch that would exceed it', async () => {
    const { engine } = open(1000);
    await expect(engine.add([newJob('a'), newJob('b', { input: 'x'.repeat(399) })])).rejects.toMatchObject(full);
    expect(await engine.add([newJob('a'), newJob('b', { input: 'x'.repeat(398) })])).toEqual([true, true]);
    const change = { name: 's', expected: null, text: 't', jobs: [newJob('c')] };
    await expect(engine.changeSchedule('q', change)).rejects.toMatchObject(full);
  });

  it('evicts only as many completed jobs as needed, oldest first across all queues', async () => {
    const { engine } = open(5 * 301);
    await finish(engine, 'p', 'x', 'dead');
    for (const [queue, id] of ['ra', 'pb', 'rc', 'pd']) await finish(engine, queue!, id!);
    const states = async () => [...(await engine.states('r', [...'ac'])), ...(await engine.states('p', [...'bdx']))];
    await expect(engine.add([...'12345'].map((id) => newJob(id)))).rejects.toMatchObject(full);
    await engine.add([newJob('1')]);
    expect(await states()).toEqual([null, 'done', 'done', 'done', 'dead']);
    await engine.add([newJob('2'), newJob('3')]);
    expect(await states()).toEqual([null, null, null, 'done', 'dead']);
  });

  it.each(KEPT_WHEN_FULL)('does not evict done jobs that `keep: %j` protects', async (keep, count) => {
    await using jobs = memoryJobs({ maxBytes: 3000 });
    expect(await keptWhenFull(jobs, { keep })).toBe(count);
  });

  it('evicts a cancelled job even if over 1,000 failed jobs precede it', async () => {
    const { engine } = open(1003 * 304);
    for (let id = 1000; id < 2002; id++) await finish(engine, 'q', `${id}`, 'dead');
    await engine.add([newJob('a')]);
    await engine.cancel('q', ['a'], 'dead');
    await engine.claim('q', claimOf('c'));
    await engine.add([newJob('b')]);
    expect(await engine.states('q', ['1000', 'a'])).toEqual(['dead', null]);
  });

  it('evicts done jobs before an older cancelled one', async () => {
    const { engine } = open(800);
    await engine.add([newJob('a')]);
    await engine.cancel('q', ['a'], 'dead');
    await engine.claim('q', claimOf('c'));
    for (const id of 'bcd') await finish(engine, 'busy', id);
    expect(await engine.states('q', ['a'])).toEqual(['dead']);
  });

  it('keeps recent results while cancelled jobs fill the quota', async () => {
    const { engine } = open(8000);
    for (let id = 0; id < 30; id++) {
      await engine.add([newJob(`${id}`)]);
      await engine.cancel('q', [`${id}`], 'dead');
      await engine.claim('q', claimOf(`c${id}`));
    }
    for (const id of 'bcd') await finish(engine, 'busy', id);
    expect(await engine.states('busy', ['b', 'c'])).toEqual(['done', 'done']);
  });

  it.each([false, true])(
    'does not evict cancelled jobs unless a worker allows eviction (has a worker: %s)',
    async (hasWorker) => {
      const { engine } = open(400);
      await engine.add([newJob('a')]);
      await engine.cancel('q', ['a'], 'dead');
      if (hasWorker) await engine.claim('q', claimOf('c', { keepsDead: true }));
      await expect(engine.add([newJob('b')])).rejects.toMatchObject(full);
    },
  );

  it('reserves space for small queues that a full queue cannot use', async () => {
    const { engine } = open(32_000);
    await engine.add([newJob('a', { input: 'x'.repeat(31_600) })]);
    for (let id = 0; id < 50; id++) {
      await finish(engine, 'small', `${id}`);
      await engine.add([newJob(`${id}`)]).catch(() => {});
    }
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(full);
  });

  it('applies a changed `keep` setting in an idle queue', async () => {
    const { engine } = open(301);
    await finish(engine, 'q', 'a');
    await engine.claim('q', claimOf('d', { keepDone: { maxAgeMs: 1000, maxCount: 1 } }));
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(full);
    await engine.claim('q', claimOf('e'));
    expect(await engine.add([newJob('b')])).toEqual([true]);
  });

  it('frees only the space that new jobs need when results have exceeded the limit', async () => {
    const { engine } = open(602);
    await finish(engine, 'q', 'a');
    await finish(engine, 'q', 'b', 'done', 'x'.repeat(999));
    await engine.add([newJob('c')]);
    expect(await engine.states('q', [...'abc'])).toEqual([null, 'done', 'waiting']);
  });

  it('evicts completed jobs in batches whose size grows with the number of queues', async () => {
    const { engine } = open(48 * 301);
    for (let at = 0; at < 48; at++) await finish(engine, `q${at}`, 'a');
    await engine.add([newJob('a')]);
    expect(await engine.queues()).toHaveLength(48 - 3 + 1);
  });

  it('counts only the size increase when an input is replaced', async () => {
    const { engine } = open(400);
    const put = (length: number) =>
      engine.upsert('q', [{ ...newJob(`${length}`, { key: 'k', input: 'x'.repeat(length) }), ifWaiting: 'replace' }]);
    await put(50);
    expect(await put(96)).toEqual(['50']);
    await expect(put(97)).rejects.toMatchObject(full);
  });

  it('allows settlements and duplicate adds above the limit, and new jobs after a removal', async () => {
    const { engine } = open(400);
    await engine.add([newJob('a')]);
    await engine.claim('q', claimOf('c'));
    expect(await engine.settle('q', [{ id: 'a', claim: 'c', type: 'done', outcome: 'x'.repeat(999) }])).toEqual([true]);
    expect(await engine.add([newJob('a')])).toEqual([false]);
    await engine.remove('q', ['a']);
    expect(await engine.add([newJob('b')])).toEqual([true]);
  });

  it('completes jobs but drops their large results when far above the limit', async () => {
    const { engine } = open(10_000);
    const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
    await engine.add(ids.map((id) => newJob(id)));
    await engine.claim('q', claimOf('c', { maxJobs: 6 }));
    for (const id of ids)
      await engine.settle('q', [{ id, claim: 'c', type: 'done', outcome: 'x'.repeat(id === 'f' ? 1024 : 2 ** 20) }]);
    expect((await engine.get('q', 'd'))!.outcome).toHaveLength(2 ** 20);
    expect(await engine.get('q', 'e')).toMatchObject({ state: 'done', outcome: expect.stringContaining('maxBytes') });
    expect((await engine.get('q', 'f'))!.outcome).toHaveLength(1024);
  });

  it('counts rate limit buckets toward the limit until they refill', async () => {
    const { engine, clock } = open(400);
    await engine.add([newJob('a', { key: 'k' })]);
    await engine.claim('q', claimOf('c', { limits: { keyRate: { limit: 1, windowMs: 5000 } } }));
    await engine.remove('q', ['a']);
    await expect(engine.add([newJob('b')])).rejects.toMatchObject(full);
    clock.advance(6000);
    expect(await engine.add([newJob('b')])).toEqual([true]);
  });

  it.each([0, 2 * 1024 ** 3 + 1])('rejects the value %d', (maxBytes) => {
    expect(() => memoryJobs({ maxBytes })).toThrow(/maxBytes/);
  });
});

it.each([1, 2, 99])(
  '`list` returns each waiting job once and in per-key order, with a page size of %i',
  async (limit) => {
    const { engine } = open();
    await engine.add([...'zyx'].map((id) => newJob(id, { key: 'k' })));
    await engine.claim('q', claimOf('c'));
    await engine.settle('q', [{ id: 'z', claim: 'c', type: 'retry', delayMs: 9 }]);
    await engine.add([...'cba'].map((id) => newJob(id, { key: 'k~\n' })));
    await engine.add(['~', '~1~z', '~~'].map((id) => newJob(id)));
    const ids: string[] = [];
    let after: string | null = null;
    do {
      const page = await engine.list('q', { state: 'waiting', after, limit });
      ids.push(...page.jobs.map(({ id }) => id));
      after = page.next;
    } while (after !== null && ids.length < 99);
    expect(ids).toEqual(['z', '~', '~1~z', '~~', ...'yxcba']);
  },
);

it('a cancelled parent stays dead when its children finish, and waits for them if retried', async () => {
  const { engine } = open();
  await engine.add([newJob('parent', { key: 'k', children: { group: 'g', jobs: newJobs(2) } })]);
  await engine.cancel('q', ['parent', 'j0'], 'dead');
  await engine.retry('q', ['parent']);
  expect(await engine.get('q', 'parent')).toMatchObject({ state: 'waiting', runAt: null });
  await engine.cancel('q', ['parent', 'j1'], 'dead');
  expect((await engine.listKey('q', { key: 'k', after: null, limit: 9 })).jobs).toEqual([]);
  await engine.retry('q', ['parent']);
  expect((await engine.claim('q', claimOf('c'))).jobs).toMatchObject([{ id: 'parent' }]);
});

it('`dueSchedules` skips a stale index entry for a schedule that version 0.2 deleted', async () => {
  const { engine, store } = open();
  for (const name of 'abc') await engine.changeSchedule('q', { name, expected: null, text: 't', jobs: [], dueAt: 1 });
  store.collection('schedules', 'orderedMap').redo!('q\0a', undefined);
  expect(await engine.dueSchedules('q', 1)).toMatchObject({ schedules: [{ name: 'b' }], nextAt: 1 });
  for (const name of 'bc') await engine.changeSchedule('q', { name, expected: 't', text: null, jobs: [], dueAt: 1 });
  for (const name of ['due', 'dueTimes']) expect([...store.collection(name, 'orderedMap').records()]).toHaveLength(1);
});

it('`stalls` reports a queue as rate limited until its token bucket has a token again', async () => {
  const { engine, clock } = open();
  await engine.add(newJobs(3));
  await engine.claim('q', claimOf('c', { limits: { rate: { limit: 2, windowMs: 100 } } }));
  clock.advance(49);
  expect((await engine.stalls('q')).isRateLimited).toBe(true);
  clock.advance(1);
  expect((await engine.stalls('q')).isRateLimited).toBe(false);
});

it('`claim`, `sweep` and `exchange` write no commands when there is nothing to do', async () => {
  const { engine, store } = open();
  await engine.add([newJob('later', { delayMs: 500 })]);
  const run = vi.spyOn(store, 'run');
  expect(await engine.claim('q', claimOf('c'))).toEqual({ jobs: [], nextInMs: 500 });
  expect(await engine.sweep('q', { state: 'done', maxAgeMs: 0, maxCount: 0 })).toBe(0);
  expect((await engine.exchange('q', [], claimOf('d'))).claimed).toEqual({ jobs: [], nextInMs: 500 });
  expect(run).not.toHaveBeenCalled();
});

/** Each engine chooses its own tokens for jobs with a key. */
function withoutKeyTokens(answer: unknown): unknown {
  if (Array.isArray(answer)) return answer.map(withoutKeyTokens);
  return typeof Object(answer).key === 'string' ? { ...Object(answer), token: 0 } : answer;
}

it.each(seedsFor(1, 30))(
  'matches the model for random calls, and leaves no state after removing all jobs (seed %d)',
  async (seed) => {
    const { engine, clock, store } = open();
    const model = new ModelEngine(clock);
    const random = seedRandom(seed, 0);
    const pick = <Item>(...items: Item[]): Item => items[Math.floor(nextRandom(random) * items.length)]!;
    const ids = Array.from({ length: 12 }, (_, at) => `j${at}`);
    const limits: JobLimits = [{}, { concurrency: 3 }, { rate: { limit: 4, windowMs: 40 } }][seed % 3]!;
    const held: { id: string; claim: string }[] = [];
    const both = async <Answer>(call: (engine: JobEngine) => Promise<Answer>): Promise<Answer> => {
      const answer = await call(engine);
      expect(withoutKeyTokens(answer)).toEqual(withoutKeyTokens(await call(model)));
      return answer;
    };
    const draft = (id: string) =>
      newJob(id, { key: pick(null, 'a', 'b'), priority: pick(0, 0, 1), delayMs: pick(0, 0, 7) });
    for (let step = 0; step < budget(120, 300); step++) {
      const [id, claim] = [pick(...ids), `c${step}`];
      const children = { group: claim, jobs: [draft(`${claim}-0`), draft(`${claim}-1`)] };
      const job = pick(draft(id), draft(id), { ...draft(id), delayMs: 0, children });
      const ending = pick<object>(
        { type: 'done' },
        { type: 'dead' },
        { type: 'retry', delayMs: 5 },
        { type: 'renew', ttlMs: 1e6 },
      );
      const settlement = { id, claim, ...held.pop(), ...ending, outcome: claim } as Settlement;
      await pick<() => unknown>(
        () => both((engine) => engine.add([job])),
        () => both((engine) => engine.retry('q', [id])),
        () => both((engine) => engine.remove('q', [id])),
        () => clock.advance(pick(1, 4)),
      )();
      await both((engine) => engine.settle('q', [settlement]));
      const jobs = await both(async (engine) => (await engine.claim('q', claimOf(claim, { limits, ttlMs: 1e6 }))).jobs);
      held.unshift(
        ...jobs.map(({ id }) => ({ id, claim })),
        ...(settlement.type === 'renew' ? [settlement] : []).map(({ id, claim }) => ({ id, claim })),
      );
      await both((engine) => Promise.all([engine.counts('q'), engine.get('q', id)]));
    }
    clock.advance(2000);
    for (const state of ['running', 'waiting', 'dead', 'done'] as const) {
      const { jobs } = await engine.list('q', { state, after: null, limit: 1000 });
      await engine.remove(
        'q',
        jobs.map(({ id }) => id),
      );
    }
    const used = store.collections.filter(({ collection }) => !isEmpty(collection));
    expect(used.map(({ name }) => name)).toEqual(['sequence', 'forgotten']);
  },
);
