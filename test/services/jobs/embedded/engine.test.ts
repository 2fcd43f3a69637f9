import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.ts';
import { MemoryAccess } from '../../../../src/services/jobs/embedded/memory.ts';
import { outcomesOf } from '../../../../src/services/jobs/embedded/read.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';
import { nextTurn } from '../../../support/next-turn.ts';
import { unavailable } from '../world.ts';
import { claimOf, newJobs } from './job-builders.ts';

/** Creates an engine with three jobs that together exceed the size limit for command results. */
async function open() {
  const clock = new VirtualClock(0, 1.8e12);
  const access = new MemoryAccess(jobsState(), clock);
  const engine = new EmbeddedEngine(access, clock);
  await engine.add(newJobs(3, () => ({ input: 'x'.repeat(6000) })));
  return { clock, access, engine, calls: access.with({}) };
}

it('`claim` omits large jobs that are removed or reclaimed before their data is fetched', async () => {
  const { clock, engine, calls } = await open();
  const { claimed } = calls;
  vi.spyOn(calls, 'claimed').mockImplementationOnce(async (...args) => {
    clock.advance(60_000);
    await engine.claim('q', claimOf('theirs'));
    await engine.remove('q', ['j2']);
    return claimed(...args);
  });
  expect((await engine.claim('q', claimOf('ours', { maxJobs: 3 }))).jobs).toMatchObject([{ id: 'j1' }]);
});

it('`claim` rejects with outcome `unknown` when the claimed jobs cannot be fetched', async () => {
  const { engine, calls } = await open();
  vi.spyOn(calls, 'claimed').mockRejectedValue(unavailable('failed'));
  await expect(engine.claim('q', claimOf('c', { maxJobs: 3 }))).rejects.toMatchObject({ outcome: 'unknown' });
});

it.each([
  ['wakes no workers if it claims as many jobs as it settles', 2, 2, false],
  ['wakes workers if it frees capacity for a waiting job', 2, 1, true],
  ['wakes no workers if no job is left waiting', 4, 1, false],
])('an exchange %s', async (_, ends, starts, wakes) => {
  const { engine, calls } = await open();
  await engine.add(newJobs(5));
  const { jobs } = await engine.claim('q', claimOf('a', { maxJobs: ends }));
  const before = await calls.news('q', 'ready');
  const endings = jobs.map(({ id }) => ({ id, claim: 'a', type: 'done' as const }));
  await engine.exchange('q', endings, claimOf('b', { maxJobs: starts }));
  expect((await calls.news('q', 'ready')) !== before).toBe(wakes);
});

it('`list` continues past an empty page that has a cursor', async () => {
  const { engine, calls } = await open();
  vi.spyOn(calls, 'page').mockResolvedValueOnce({ jobs: [], next: 'j1' });
  expect((await engine.list('q', { state: 'waiting', after: null, limit: 9 })).jobs).toMatchObject([{ id: 'j2' }]);
});

it("an aborted engine call rejects with the signal's reason unchanged", async () => {
  const { engine } = await open();
  const reason = new QuorateError('session-expired', 'of the caller');
  await expect(engine.queues({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
});

it('closing the engine aborts all watches, and prevents new watches', async () => {
  const { engine, access } = await open();
  const watch = vi.spyOn(access, 'watch');
  for (const queue of ['a', 'b', 'c']) engine.watch(queue, 'ready', () => {});
  await engine.close();
  engine.watch('d', 'ready', () => {});
  expect(watch.mock.calls.map(([, , { signal }]) => signal?.aborted)).toEqual([true, true, true]);
});

it('`watch` retries with exponential backoff, which resets after a response', async () => {
  const { access, clock } = await open();
  const times: number[] = [];
  vi.spyOn(access, 'watch').mockImplementation(async function* () {
    if (times.push(clock.now()) === 4) yield 1;
    throw unavailable('failed');
  });
  const stop = new EmbeddedEngine(access, clock, () => 0.5).watch('q', 'ready', () => {});
  await clock.run(500);
  stop();
  expect(times.slice(0, 5).map((time) => time / times[1]!)).toEqual([0, 1, 3, 7, 8]);
});

it("the engine's time does not decrease when the wall clock jumps back", async () => {
  const { engine, clock } = await open();
  vi.spyOn(clock, 'wall').mockReturnValue(1.7e12);
  expect((await engine.schedules('q', null)).now).toBe(1.8e12);
});

it.each([
  [1, 1],
  [13_000, 2],
])(
  'with a message budget of %i bytes, a page holds %i jobs and the next page has the rest',
  async (roomBytes, count) => {
    const { calls } = await open();
    const { jobs, next } = await calls.page('q', 'waiting', null, 9, roomBytes);
    expect(jobs).toHaveLength(count);
    expect((await calls.page('q', 'waiting', next, 9)).jobs).toHaveLength(3 - count);
  },
);

it('a page holds as many child outcomes as fit in a message, but at least one', () => {
  const children = [...'abc'].map((letter) => ({ outcome: letter.repeat(96) }));
  const state = { numbers: { get: () => 1 }, children: { values: () => children } };
  const pages = [1, 231, 232, undefined].map((roomBytes) => outcomesOf(state as never, 'q', 'j', 0, roomBytes));
  expect(pages.map(({ length }) => length)).toEqual([1, 1, 2, 3]);
});

it('a page holds as many schedules as fit in a message, but at least one', async () => {
  const { engine, calls } = await open();
  for (const name of 'abc') await engine.changeSchedule('q', { name, expected: null, text: 'x'.repeat(78), jobs: [] });
  const pages = await Promise.all([1, 199, 200, undefined].map((bytes) => calls.listSchedules('q', null, 9, bytes)));
  expect(pages.map(({ schedules }) => schedules.length)).toEqual([1, 1, 2, 3]);
});

it('a command in memory runs no query for the workers of other queues', async () => {
  const access = new MemoryAccess(jobsState(), new VirtualClock());
  const engine = new EmbeddedEngine(access, new VirtualClock());
  const woken: string[] = [];
  for (const queue of ['a', 'b']) engine.watch(queue, 'ready', () => woken.push(queue));
  await nextTurn();
  const query = vi.spyOn(access.store, 'query');
  await engine.setPaused('a', true);
  await nextTurn();
  expect([woken, new Set(query.mock.calls.map(([{ args }]) => args[0]))]).toEqual([['a', 'b', 'a'], new Set('a')]);
  await engine.close();
});
