import { describe, expect, it, vi } from 'vitest';
import { QuorateError, type Clock } from '../../../../src/entries/core.ts';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { DAY, HOUR, MINUTE, SECOND, seconds, START, world } from './world.ts';

const inMemory = (clock: Clock) => memoryJobs({ clock }).engine;

const EACH_SECOND = { everyMs: SECOND, runBy: 'workers' } as const;
const DAILY = { everyMs: DAY, runBy: 'workers' } as const;

/** Creates a world with worker-run daily schedules: one named `s`, and `count` more from `n1000` upward. */
async function withManySchedules(count: number) {
  const fixture = world(inMemory);
  await fixture.replica().schedule('s', DAILY);
  const change = { expected: null, text: await fixture.text(), jobs: [], dueAt: START + DAY };
  for (let at = 0; at < count; at++) await fixture.engine.changeSchedule('q', { ...change, name: `n${1000 + at}` });
  return fixture;
}

describe('a worker-run schedule', () => {
  it('runs each slot once, with one write, as long as any worker remains', async () => {
    const { clock, replica, slots, changes, errors, slowDown } = world(inMemory);
    const workers = [1, 2, 3].map(() => replica().work(() => {}));
    await clock.run(100);
    await replica().schedule('s', EACH_SECOND);
    slowDown();
    await clock.run(905);
    expect(slots).toEqual([SECOND]);
    await clock.run(500);
    changes.mockClear();
    await clock.run(3000);
    expect(changes).toHaveBeenCalledTimes(3);
    for (const worker of workers) await Promise.all([worker.close(), clock.run(SECOND)]);
    expect([slots, errors]).toEqual([seconds(1, 6), []]);
  });

  it('is dispatched with a few reads, even when 70 schedules are due', async () => {
    const { clock, replica, slots, engine, jump } = await withManySchedules(69);
    const reads = vi.spyOn(engine, 'dueSchedules');
    await replica().pause();
    jump(DAY);
    replica().work(() => {});
    await clock.run(100);
    expect(slots).toEqual(Array(70).fill(DAY));
    expect(reads.mock.calls.length).toBeLessThan(7);
  });

  it('costs about one write per slot, even when eight workers find 70 schedules due', async () => {
    const { clock, replica, slots, changes, jump, slowDown } = await withManySchedules(69);
    await replica().pause();
    jump(DAY);
    slowDown();
    changes.mockClear();
    for (let count = 0; count < 8; count++) replica().work(() => {});
    await clock.run(2000);
    expect(slots).toHaveLength(70);
    expect(changes.mock.calls.length).toBeLessThan(100);
  });

  it.each([
    [3500, seconds(1, 3), []],
    [MINUTE, [MINUTE], ['slot-missed']],
  ])('catches up after %d ms without a worker', async (ms, expected, reported) => {
    const { clock, replica, slots, codes } = world(inMemory);
    await replica().schedule('s', EACH_SECOND);
    await clock.run(ms);
    replica().work(() => {});
    await clock.run(100);
    expect([slots, codes()]).toEqual([expected, reported]);
  });

  it('reports a full queue, and catches up one slot at a time', async () => {
    const { clock, replica, slots, codes } = world(inMemory);
    const queue = replica({ maxJobs: 1 });
    await queue.schedule('s', EACH_SECOND);
    await queue.pause();
    queue.work(() => {});
    await clock.run(4500);
    expect([slots, codes()]).toEqual([[SECOND], ['queue-full']]);
    await queue.resume();
    for (let step = 0; step < 100; step++) await clock.run(50);
    expect(slots).toEqual(seconds(1, 9));
  });

  it('uses the latest definition from any process, and rejects a lower version', async () => {
    const { replica, info } = world(inMemory);
    for (const input of 'aba') await replica().schedule('s', { ...DAILY, input, version: 1 });
    await expect(replica().schedule('s', DAILY)).rejects.toMatchObject({ code: 'conflict' });
    expect((await info()).definition).toMatchObject({ input: 'a', runBy: 'workers' });
  });

  it.each([
    ['damaged', '{', '', ['malformed']],
    ['in an unknown time zone', '"everyMs":1000', '"cron":"@daily","zone":"Mars/Olympus"', ['not-supported']],
    ['no longer run by workers', ',"runBy":"workers"', '', []],
    ['not due yet', `${START + SECOND}`, `${START + DAY}`, []],
  ])('is not blocked by another schedule that is %s', async (_, from, to, reported) => {
    const { clock, replica, slots, engine, text, errors, changes } = world(inMemory);
    await replica().schedule('s', { ...EACH_SECOND, overlap: 'skip' });
    const change = { name: 'a', expected: null, text: (await text()).replace(from, to), jobs: [] };
    await engine.changeSchedule('q', { ...change, dueAt: START + SECOND });
    replica().work(() => {});
    await clock.run(20_500);
    expect([slots, errors.map(({ code }) => code)]).toEqual([seconds(1, 20), reported]);
    expect(changes.mock.calls.filter(([, { name }]) => name === 'a')).toHaveLength(2 + reported.length);
  });

  it('keeps running after it is dropped from the due-time index', async () => {
    const { clock, replica, slots, engine, text } = world(inMemory);
    await replica().schedule('s', { ...DAILY, everyMs: MINUTE });
    await engine.changeSchedule('q', { name: 's', expected: await text(), text: await text(), jobs: [] });
    replica().work(() => {});
    await clock.run(2 * MINUTE);
    expect(slots).toEqual([MINUTE, 2 * MINUTE]);
  });

  it.each([
    ['unavailable', []],
    ['unauthorized', ['unauthorized']],
  ])('keeps running after `dueSchedules` fails with %s', async (code, reported) => {
    const { clock, replica, slots, engine, codes } = world(inMemory);
    await replica().schedule('s', EACH_SECOND);
    vi.spyOn(engine, 'dueSchedules').mockRejectedValueOnce(new QuorateError(code, ''));
    replica().work(() => {});
    await clock.run(16_500);
    expect([slots, codes()]).toEqual([seconds(1, 16), reported]);
  });

  it('reports once that its writes keep timing out', async () => {
    const { clock, replica, changes, errors } = world(inMemory);
    await replica().schedule('s', EACH_SECOND);
    changes.mockRejectedValue(new QuorateError('timeout', ''));
    replica().work(() => {});
    await clock.run(MINUTE);
    expect(errors).toMatchObject([{ code: 'timeout' }]);
  });

  it("does not busy-loop when the engine's clock is stalled", async () => {
    const { clock, replica, engine } = world(inMemory);
    const read = vi.spyOn(engine, 'dueSchedules').mockResolvedValue({ now: 0, schedules: [], nextAt: 1 });
    replica().work(() => {});
    await clock.run(5000);
    expect(read.mock.calls.length).toBeLessThan(20);
  });

  it('is rejected beyond 100,000 schedules, or if the engine lacks `dueSchedules`', async () => {
    const { replica, engine } = world(inMemory);
    const queue = replica();
    vi.spyOn(engine, 'listSchedules').mockImplementation(async () => {
      return { now: 0, schedules: [], count: 99_975 + (await engine.schedules('q', null)).schedules.length };
    });
    const results = await Promise.allSettled(seconds(1, 27).map((at) => queue.schedule(`n${at}`, DAILY)));
    const refused = { reason: { code: 'too-large' } };
    expect(results.slice(24)).toMatchObject([{ status: 'fulfilled' }, refused, refused]);
    Object.assign(engine, { dueSchedules: undefined });
    await expect(queue.schedule('s', DAILY)).rejects.toMatchObject({ code: 'not-supported' });
  });
});

describe('a schedule whose defining processes have all stopped', () => {
  it('is overdue after 30 seconds, and a worker reports that once', async () => {
    const { clock, replica, errors, info, changes } = world(inMemory);
    replica().work(() => {});
    await (await replica().schedule('s', { everyMs: 5000 })).close();
    await replica().schedule('t', { everyMs: 20_000 });
    await clock.run(35_000);
    expect([errors, (await info()).overdueMs]).toEqual([[], undefined]);
    await clock.run(SECOND);
    expect([errors.length, (await info()).overdueMs]).toEqual([1, 31_000]);
    await clock.run(2 * MINUTE);
    expect(errors).toMatchObject([{ code: 'slot-missed', message: expect.stringContaining('schedule s has been') }]);
    expect(changes.mock.calls.filter(([, change]) => 'dueAt' in change)).toEqual([]);
  });

  it('is reported even if a thousand other schedules precede it', async () => {
    const { clock, replica, codes, jump } = await withManySchedules(1000);
    await (await replica().schedule('z', { everyMs: HOUR })).close();
    jump(2 * HOUR);
    replica().work(() => {});
    await clock.run(MINUTE);
    expect(codes()).toEqual(['slot-missed']);
  });
});

it.each([
  ['supports pagination', {}],
  ['lacks pagination', { listSchedules: undefined }],
])('`schedules()` lists all schedules or one page if the engine %s', async (_, methods) => {
  const { replica, engine } = await withManySchedules(1002);
  Object.assign(engine, methods);
  expect(await replica().schedules()).toHaveLength(1003);
  expect(await replica().schedules({ after: 'n1003', limit: 2 })).toMatchObject([{ name: 'n1004' }, { name: 'n1005' }]);
});
