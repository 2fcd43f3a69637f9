import { describe, expect, it, vi } from 'vitest';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { z } from 'zod';
import { QuorateError, seededRandom, type Clock } from '../../../../src/entries/core.ts';
import type { ScheduleDefinition } from '../../../../src/entries/jobs.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { ModelEngine } from '../model-engine.ts';
import { DAY, HOUR, idOf, MINUTE, SECOND, seconds, START, world } from './world.ts';

describe('schedule slots', () => {
  it('runs one job per slot across three replicas, with the right id, slot and input', async () => {
    const { clock, replica, errors, info } = world();
    const handler = vi.fn();
    for (const queue of [replica(), replica(), replica()]) {
      await queue.schedule('s', { cron: '*/2 * * * * *', input: { a: 1 } });
      queue.work(({ id, slot, input }) => void handler(id, slot, input));
    }
    await clock.run(5000);
    expect(handler.mock.calls).toEqual([
      ['s@2027-01-01T00:00:02.000Z', START + 2000, { a: 1 }],
      ['s@2027-01-01T00:00:04.000Z', START + 4000, { a: 1 }],
    ]);
    const rules = { missed: 'latest', overlap: 'wait', maxBacklog: 100, version: 0 };
    const definition = { cron: '*/2 * * * * *', zone: 'UTC', input: { a: 1 }, ...rules };
    expect(await info()).toEqual({
      name: 's',
      definition,
      next: START + 6000,
      last: START + 4000,
      missed: 0,
      skipped: 0,
    });
    expect(errors).toEqual([]);
  });

  it('writes once per slot, and fails over when a replica stops', async () => {
    const { clock, replica, changes, slots, slowDown } = world();
    const queues = Array.from({ length: 5 }, () => replica());
    for (const queue of queues) await queue.schedule('s', { everyMs: SECOND });
    slowDown();
    await clock.run(1500);
    changes.mockClear();
    await clock.run(5000);
    expect(changes).toHaveBeenCalledTimes(5);
    for (const queue of queues) await queue.stop().then(() => clock.run(SECOND));
    expect(slots).toEqual(seconds(1, 10));
  });

  it('adds no job early or twice despite early timers, removed jobs and a wrong local clock', async () => {
    const { clock, replica, slots, engine } = world();
    const own: Partial<Clock> = { after: (ms, call) => clock.after(ms > 5 ? ms - 5 : ms, call), wall: () => 0 };
    await replica({}, own).schedule('s', { cron: '* * * * * *' });
    for (const slot of seconds(1, 3)) {
      await clock.run(slot - 1 - clock.now());
      expect(slots).not.toContain(slot);
      await clock.run(1);
      expect(await engine.remove('q', [idOf(slot)])).toEqual([true]);
    }
    expect(slots).toEqual(seconds(1, 3));
  });

  it('adds a slot once and still reports missed slots when the response is lost', async () => {
    const { clock, replica, slots, changes, jump, codes } = world();
    await replica().schedule('s', { everyMs: SECOND });
    await clock.run(0);
    const change = changes.getMockImplementation()!;
    changes.mockImplementationOnce((...all) =>
      change(...all).then(() => Promise.reject(new QuorateError('timeout', ''))),
    );
    jump(MINUTE);
    await clock.run(2500);
    expect(slots).toEqual(seconds(61, 62));
    expect(codes()).toEqual(['timeout', 'slot-missed']);
  });

  it('no slot runs twice when the clock jumps back', async () => {
    const { clock, replica, slots, jump, errors } = world();
    await replica().schedule('s', { everyMs: 2 * SECOND });
    await clock.run(4500);
    jump(-MINUTE);
    await clock.run(5000);
    await replica().schedule('s', { everyMs: SECOND });
    await clock.run(MINUTE - 3000);
    expect(slots).toEqual([2000, 4000, 5000, 6000]);
    expect(errors.map(({ code }) => code)).toEqual(['clock-offset', 'clock-offset']);
  });

  it('notices within 15 seconds that the machine was suspended', async () => {
    const { clock, replica, slots, jump } = world();
    await replica().schedule('s', { cron: '0 0 1 6 *' });
    await clock.run(SECOND);
    jump(200 * DAY);
    await clock.run(15_000);
    expect(slots).toEqual([151 * DAY]);
  });

  it("does not busy-loop when the engine's clock is stalled", async () => {
    const { clock, replica, engine } = world();
    await replica().schedule('s', { everyMs: SECOND });
    const { schedules } = await engine.schedules('q', 's');
    const read = vi.spyOn(engine, 'schedules').mockResolvedValue({ now: START + 999, schedules });
    await clock.run(10_000);
    expect(read.mock.calls.length).toBeLessThan(25);
  });

  it('keeps adding slots when every run fails', async () => {
    const { clock, replica, slots } = world();
    const queue = replica({ maxAttempts: 1 });
    await queue.schedule('s', { everyMs: SECOND, overlap: 'skip' });
    queue.work(() => Promise.reject(new Error('always')));
    await clock.run(3500);
    expect(slots).toEqual(seconds(1, 3));
  });

  it("stops after a cron expression's last slot, and still accepts the same definition", async () => {
    const { clock, replica, slots, info } = world();
    await replica().schedule('s', { cron: '1 0 0 1 1 * 2027' });
    await clock.run(MINUTE);
    await replica().schedule('s', { cron: '1 0 0 1 1 * 2027' });
    expect([slots, (await info()).next]).toEqual([[SECOND], null]);
  });
});

describe('missed slots', () => {
  it.each([
    [{}, [4], 4],
    [{ missed: 'skip' }, [], 5],
    [{ missed: 'all' }, [0, 1, 2, 3, 4], 0],
    [{ missed: 'all', maxBacklog: 2 }, [3, 4], 3],
  ] as const)(
    'applies the policy %j after five daily slots pass with no replica running',
    async (rules, days, missed) => {
      const { clock, replica, slots, jump, info, codes } = world();
      const definition = { cron: '0 3 * * *', ...rules };
      await (await replica().schedule('s', definition)).close();
      jump(4 * DAY + 3 * HOUR + SECOND);
      for (const queue of [replica(), replica()]) await queue.schedule('s', definition);
      await clock.run(MINUTE);
      expect(slots).toEqual(days.map((day) => day * DAY + 3 * HOUR));
      expect(await info()).toMatchObject({ missed, next: START + 5 * DAY + 3 * HOUR });
      expect(codes()).toEqual(missed > 0 ? ['slot-missed'] : []);
    },
  );

  it.each([
    [30_000, seconds(1, 31)],
    [30_001, [31_000]],
  ])('are still run if the replica is at most 30 s late (late by %d ms)', async (lateMs, expected) => {
    const { clock, replica, slots, jump } = world();
    await replica().schedule('s', { everyMs: SECOND, missed: 'skip' });
    await clock.run(0);
    jump(lateMs);
    await clock.run(SECOND);
    expect(slots).toEqual(expected);
  });

  it('misses no slots while a slow write stores the definition', async () => {
    const { clock, replica, slots, jump, changes } = world();
    const change = changes.getMockImplementation()!;
    changes.mockImplementationOnce((...all) => (jump(2500), change(...all)));
    await replica().schedule('s', { everyMs: SECOND, missed: 'skip' });
    await clock.run(300);
    expect(slots).toEqual(seconds(1, 2));
  });

  it.each(seedsFor(1, 30))('runs or counts each slot exactly once under random faults (seed %d)', async (seed) => {
    const { clock, replica, slots, jump, changes, info, engine } = world();
    const random = seededRandom(seed);
    const missed = (['skip', 'latest', 'all'] as const)[seed % 3]!;
    const definition = {
      everyMs: 2 * SECOND,
      missed,
      overlap: seed % 2 === 0 ? 'wait' : 'skip',
      maxBacklog: 9,
    } as const;
    const queues = [0, 1, 2].map(() => replica({ maxJobs: 5 }));
    const handles = await Promise.all(queues.map((queue) => queue.schedule('s', definition)));
    const change = changes.getMockImplementation()!;
    changes.mockImplementation(async (...all) => {
      await new Promise<void>((arrive) => clock.after(random() ** 8 * 20_000, arrive));
      const isStored = await change(...all);
      if (random() < 0.2) throw new QuorateError('unavailable', 'the answer was lost');
      return isStored;
    });
    for (let round = 0; round < 60; round++) {
      const [dice, at] = [random(), round % 3];
      if (dice < 0.1) jump((random() - 0.3) * MINUTE);
      else if (dice < 0.3) handles[at] = await handles[at]!.close().then(() => queues[at]!.schedule('s', definition));
      else if (dice < 0.8) await engine.remove('q', slots.slice(-9).map(idOf));
      await clock.run(3 * SECOND);
    }
    const counts = await info();
    expect(slots.length).toBeGreaterThan(budget(9, 0));
    expect(slots).toEqual([...new Set(slots)].sort((a, b) => a - b));
    expect(slots.length + counts.missed + counts.skipped).toBe((counts.next! - START) / definition.everyMs - 1);
  });

  it('a new replica leaves late slots for an already running replica to catch up', async () => {
    const { clock, replica, slots, jump } = world();
    await replica().schedule('s', { everyMs: SECOND });
    await clock.run(950);
    jump(3000);
    await replica().schedule('s', { everyMs: SECOND });
    await clock.run(500);
    expect(slots).toEqual(seconds(1, 4));
  });

  it('reports `queue-full`, and catches up even if the queue cannot hold the whole backlog', async () => {
    const { clock, replica, slots, errors, info } = world();
    const queue = replica({ maxJobs: 1 });
    await queue.schedule('s', { everyMs: SECOND });
    await clock.run(5500);
    expect(slots).toEqual([SECOND]);
    expect(errors[0]).toMatchObject({
      code: 'queue-full',
      message: expect.stringContaining('00:00:02.000Z of the schedule s'),
    });
    queue.work(() => {});
    await clock.run(5000);
    expect(slots).toEqual(seconds(1, 10));
    expect(await info()).toMatchObject({ missed: 0, skipped: 0 });
  });
});

describe('overlap', () => {
  it.each([
    ['skip', [1000, 4000], 4],
    ['wait', [1000, 3500, 6000], 0],
    ['allow', seconds(1, 6), 0],
  ] as const)('applies `overlap: %s` when each run lasts 2.5 intervals', async (overlap, expected, skipped) => {
    const { clock, replica, info, codes } = world();
    const [queue, starts] = [replica(), [] as number[]];
    await queue.schedule('s', { everyMs: SECOND, overlap });
    queue.work(() => new Promise<void>((end) => (starts.push(clock.now()), clock.after(2500, end))), {
      concurrency: 9,
    });
    await clock.run(6400);
    expect(starts).toEqual(expected);
    expect((await info()).skipped).toBe(skipped);
    expect(codes()).toEqual(skipped > 0 ? ['slot-skipped'] : []);
  });

  it.each([1, 3, 100])(
    'skips slots while %d runs are waiting, and resumes when the backlog clears',
    async (maxBacklog) => {
      const { clock, replica, slots, info } = world();
      const queue = replica();
      await queue.schedule('s', { everyMs: SECOND, maxBacklog });
      await clock.run((maxBacklog + 2.5) * SECOND);
      expect([slots.length, (await info()).skipped]).toEqual([maxBacklog, 2]);
      await queue.remove((await queue.list('waiting')).jobs.map(({ id }) => id));
      await clock.run(SECOND);
      expect(slots.at(-1)).toBe((maxBacklog + 3) * SECOND);
    },
  );
});

describe('schedule definitions', () => {
  it('writes nothing for an identical definition, even with explicit defaults', async () => {
    const { replica, changes, jump, warnings } = world();
    await replica().schedule('s', { cron: '0 3 * * *' });
    jump(DAY);
    await replica().schedule('s', { overlap: 'wait', zone: 'UTC', cron: '0 3 * * *' });
    expect(changes).toHaveBeenCalledOnce();
    expect(warnings).toEqual([]);
  });

  it('running replicas adopt a changed stored definition', async () => {
    const { clock, replica, slots } = world();
    await replica().schedule('s', { cron: '@yearly' });
    await clock.run(0);
    await (await replica().schedule('s', { everyMs: 20_000 })).close();
    await clock.run(41_000);
    expect(slots).toEqual([20_000, 40_000]);
  });

  it('redefining keeps an overdue slot, but does not backfill slots for the new times', async () => {
    const { clock, replica, slots, jump } = world();
    await (await replica().schedule('s', { cron: '0 3 * * *' })).close();
    jump(10 * HOUR);
    await replica().schedule('s', { cron: '@hourly', missed: 'all' });
    await clock.run(SECOND);
    expect(slots).toEqual([3 * HOUR]);
  });

  it('redefining keeps only the latest overdue slot, and warns about the rest', async () => {
    const { clock, replica, slots, jump, info, warnings } = world();
    await (await replica().schedule('s', { cron: '0 3 * * *' })).close();
    jump(4 * DAY + 10 * HOUR);
    await replica().schedule('s', { cron: '0 4 * * *' });
    await clock.run(SECOND);
    expect(slots).toEqual([4 * DAY + 3 * HOUR]);
    expect(await info()).toMatchObject({ missed: 4, next: START + 5 * DAY + 4 * HOUR });
    expect(warnings).toEqual([expect.stringContaining('missed 4 of its former slots')]);
  });

  it('a replaced definition cannot return within a day unless its version is higher', async () => {
    const { replica, info, jump, warnings } = world();
    const define = async (input: string, version = 0) => {
      await (await replica().schedule('s', { cron: '@yearly', input, version })).close();
      return (await info()).definition!.input;
    };
    expect([await define('a'), await define('b'), await define('c')]).toEqual(['a', 'b', 'c']);
    jump(DAY - 1);
    expect([await define('a'), await define('b')]).toEqual(['c', 'c']);
    expect(warnings[0]).toContain('to use the given definition anyway, set version: 1');
    jump(1);
    expect([await define('a'), await define('c', 1)]).toEqual(['a', 'c']);
    jump(9 * DAY);
    expect(await define('d')).toBe('c');
    expect(warnings.at(-1)).toContain('has the higher version 1');
  });

  it('running replicas do not revert a change made by a script that has exited', async () => {
    const { replica, info, clock } = world();
    for (const _ of 'ab') await replica().schedule('s', { cron: '@yearly', input: 'code' });
    await clock.run(1000);
    await (await replica().schedule('s', { cron: '@yearly', input: 'script' })).close();
    await clock.run(600_000);
    expect((await info()).definition!.input).toBe('script');
  });

  it('a definition stored by version 0.3.0 is protected from being reverted for one day', async () => {
    const { replica, info, jump, clock, engine, text } = world();
    await replica().schedule('s', { cron: '@yearly', input: 'a' });
    await (await replica().schedule('s', { cron: '@yearly', input: 'b' })).close();
    const expected = await text();
    await engine.changeSchedule('q', { name: 's', expected, text: expected.replace(/,"defended":\d+/, ''), jobs: [] });
    await replica().schedule('s', { cron: '@yearly', input: 'a' });
    for (const input of 'ba') {
      await clock.run(200_000);
      expect((await info()).definition!.input).toBe(input);
      jump(DAY);
    }
  });

  it.each(['definers', 'workers'] as const)("with missed: 'skip' adds no jobs to a paused queue: %s", async (runBy) => {
    const { replica, clock, slots } = world((clock) => memoryJobs({ clock }).engine);
    const queue = replica();
    queue.work(() => {});
    await queue.schedule('user:42', { everyMs: 20_000, missed: 'skip', runBy });
    for (const change of ['resume', 'pause', 'resume'] as const) await queue[change]().then(() => clock.run(41_000));
    expect(slots).toEqual([20_000, 40_000, 100_000, 120_000]);
  });

  it('only the process that set the current definition can immediately revert it', async () => {
    const { replica, info } = world();
    const old = replica();
    const current = replica();
    const define = async (queue: typeof old, input: string) => {
      await queue.schedule('s', { cron: '@yearly', input });
      return (await info()).definition!.input;
    };
    expect([await define(old, 'a'), await define(current, 'b'), await define(old, 'a')]).toEqual(['a', 'b', 'b']);
    expect(await define(current, 'a')).toBe('a');
  });

  it('refuses a definition with an unknown key', async () => {
    const bounded = { cron: '0 9 * * *', endDate: '2030-01-01' };
    await expect(world().replica().schedule('s', bounded)).rejects.toThrow('endDate is not an option of a schedule');
  });

  it.each([
    [{ zone: 'EST' }, 14],
    [{ zone: 'Etc/GMT+2' }, 11],
    [{ zone: 'CET' }, 8],
    [{ cron: '0 0 9 ? * 5' }, 9],
    [{ cron: '0 0 9 ? * FRI' }, 9],
    [{ cron: '0 0 9 * ? FRI' }, 9],
    [{ cron: '0 30 9 * ? *' }, 9.5],
    [{ cron: '0 15 0 * ? *' }, 0.25],
    [{ cron: '0 30 ? * * *' }, 0.5],
    [{ cron: '0 0 9 * * 5' }, 9],
    [{ cron: '0 9 * * ?' }, 9],
    [{ cron: '0 0/5 * * *' }, 5],
  ])('schedules the first run of %j at hour %d UTC', async (given, hour) => {
    const { replica, info, warnings } = world();
    await replica().schedule('s', { cron: '0 9 * * *', ...given });
    expect((await info()).next).toBe(START + hour * HOUR);
    expect(warnings).toEqual([]);
  });

  it.each(['tz', 'timezone', 'timeZone'])('refuses `%s`, which would leave the schedule in UTC', async (key) => {
    const defining = world()
      .replica()
      .schedule('s', { cron: '0 9 * * *', [key]: 'Europe/Berlin' });
    await expect(defining).rejects.toMatchObject({ code: 'unknown-option' });
  });

  it('a running replica does not recreate a removed schedule, but resumes if it is redefined', async () => {
    const { clock, replica, slots } = world();
    await replica().schedule('s', { everyMs: 20_000 });
    expect([await replica().unschedule('s'), await replica().unschedule('s')]).toEqual([true, false]);
    await clock.run(MINUTE);
    expect([slots, await replica().schedules()]).toEqual([[], []]);
    await (await replica().schedule('s', { everyMs: 20_000 })).close();
    await clock.run(21_000);
    expect(slots).toEqual([80_000]);
  });

  it('reports `not-found` once each time the stored schedule disappears', async () => {
    const { clock, replica, errors } = world();
    await replica().schedule('s', { everyMs: HOUR });
    for (const times of [1, 2]) {
      await replica().unschedule('s');
      await clock.run(MINUTE);
      expect(errors.map(({ code }) => code)).toEqual(Array(times).fill('not-found'));
      await (await replica().schedule('s', { everyMs: HOUR })).close();
      await clock.run(MINUTE);
    }
  });

  it('runs one loop per name, until its last handle closes or `unschedule` is called locally', async () => {
    const { clock, replica, slots, engine } = world();
    const queue = replica();
    const handles = [await queue.schedule('s', { everyMs: HOUR }), await queue.schedule('s', { everyMs: SECOND })];
    for (const handle of [handles[0]!, ...handles]) await handle.close().then(() => clock.run(SECOND));
    expect(slots).toEqual(seconds(1, 2));
    await queue.schedule('t', { everyMs: SECOND });
    await queue.unschedule('t');
    const read = vi.spyOn(engine, 'schedules');
    await clock.run(MINUTE);
    expect(read).not.toHaveBeenCalled();
    await queue.stop();
    await expect(queue.schedule('s', { everyMs: SECOND })).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('schedule validation and limits', () => {
  it.each([
    [{ cron: '0 0 30 2 *' }, 'never fires'],
    [{ cron: '0 0 0 1 1 * 2020' }, 'never fires'],
    [{ cron: '61 * * * *' }, 'Invalid value for minute: 61'],
    [{ cron: '* * *' }, 'a cron expression'],
    [{ cron: '' }, 'a cron expression'],
    [{ cron: '2030-01-01T00:00:00' }, 'a cron expression'],
    [{ cron: '@daily', zone: 'Mars/Olympus' }, 'zone is "Mars/Olympus"'],
    [{ cron: '@daily', zone: '' }, 'zone is ""'],
    [{ cron: '@daily', everyMs: SECOND }, 'left out with everyMs'],
    [{ everyMs: SECOND, zone: 'UTC' }, 'left out with everyMs'],
    [{}, 'unless everyMs is given'],
    [{ cron: '@daily', zone: 'bst' }, 'Europe/London, since bst would be read as Asia/Dhaka'],
    [{ cron: '0 12 * * ? *' }, 'five fields such as "0 12 * * ?"'],
    [{ cron: ' 0  12 ? * 2 *' }, 'five fields such as "0 12 ? * 2"'],
    [{ everyMs: SECOND, runBy: 'queue' }, 'definers or workers'],
    [{ everyMs: 9 }, 'everyMs is 9'],
    [{ everyMs: SECOND, missed: 'none' }, 'skip, latest or all'],
    [{ everyMs: SECOND, overlap: true }, 'skip, wait or allow'],
    [{ everyMs: SECOND, maxBacklog: 1001 }, 'from 1 to 1000'],
    [{ everyMs: SECOND, version: 1.5 }, 'version is 1.5'],
    [{ everyMs: SECOND, input: 5 }, 'the input of the job, read as JSON, fails the schema'],
    [{ everyMs: SECOND, input: 'é'.repeat(700) }, 'store the input elsewhere'],
  ])('rejects an invalid definition and stores nothing (%#)', async (definition, message) => {
    const queue = world().replica({ input: z.string().optional() });
    await expect(queue.schedule('s', definition as ScheduleDefinition)).rejects.toThrow(message);
    expect(await queue.schedules()).toEqual([]);
  });

  it('keeps the largest record within 2 KiB', async () => {
    const { clock, replica, jump, text, changes, engine } = world();
    const queue = replica();
    const define = (input: string) => queue.schedule('s', { everyMs: 10, missed: 'all', maxBacklog: 1000, input });
    changes.mockImplementation((name, change) =>
      ModelEngine.prototype.changeSchedule.call(engine, name, { ...change, jobs: [] }),
    );
    await expect(define('x'.repeat(1350))).rejects.toMatchObject({ code: 'too-large' });
    for (const letter of 'abcdefghijkl') await define(letter.repeat(1349));
    await clock.run(0);
    jump(36_500 * DAY);
    await clock.run(10);
    const { open, replaced } = JSON.parse(await text());
    expect([open.length, replaced.length]).toEqual([8, 8]);
    expect((await text()).length).toBeLessThanOrEqual(2048);
  });

  it('lists all schedules only once when many new schedules are defined', async () => {
    const { replica, engine } = world();
    Object.assign(engine, { listSchedules: undefined });
    const [queue, schedules] = [replica(), vi.spyOn(engine, 'schedules')];
    for (let at = 0; at < 20; at++) await queue.schedule(`n${at}`, { everyMs: DAY });
    expect(schedules.mock.calls.filter(([, name]) => name === null)).toHaveLength(1);
  });

  it('rejects the 1,001st schedule, even among concurrent calls', async () => {
    const { replica, engine } = world();
    for (let at = 0; at < 999; at++)
      await engine.changeSchedule('q', { name: `n${at}`, expected: null, text: '', jobs: [] });
    const queue = replica();
    const results = await Promise.allSettled(['a', 'a', 'b'].map((name) => queue.schedule(name, { everyMs: DAY })));
    expect(results).toMatchObject([
      { status: 'fulfilled' },
      { status: 'fulfilled' },
      { reason: { code: 'too-large' } },
    ]);
  });
});

describe('a stored schedule record', () => {
  const FIRST =
    '{"format":1,"definition":{"everyMs":1000,"missed":"latest","overlap":"wait","maxBacklog":100,"version":0},' +
    '"since":1798761600000,"next":1798761601000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[]}';

  async function withStoredRecord(text: string) {
    const fixture = world();
    await fixture.replica().schedule('s', { everyMs: SECOND });
    await fixture.engine.changeSchedule('q', { name: 's', expected: FIRST, text, jobs: [] });
    await fixture.clock.run(MINUTE);
    return fixture;
  }

  it('keeps unknown fields when it is rewritten', async () => {
    const { text } = await withStoredRecord(FIRST.replace('{', '{"more":1,'));
    expect(JSON.parse(await text())).toMatchObject({ more: 1, last: START + MINUTE });
  });

  it.each(['', 'null', '{"format":1}', FIRST.slice(0, 50), FIRST.replace('1000', '0'), FIRST.replace('[]', '[1]')])(
    'is reported once if corrupt, and replaced by the next definition (%#)',
    async (text) => {
      const { replica, errors, info, warnings, clock, slots } = await withStoredRecord(text);
      expect(errors).toMatchObject([{ code: 'malformed' }]);
      expect(await info()).toMatchObject({ definition: null, problem: expect.stringContaining('damaged') });
      await replica().schedule('s', { everyMs: SECOND });
      await clock.run(SECOND);
      expect([warnings.length, slots]).toEqual([1, [61_000]]);
    },
  );

  it('is not overwritten if it has a newer format, but can be removed', async () => {
    const { replica, text, codes, warnings } = await withStoredRecord('{"format":2}');
    await replica().schedule('s', { everyMs: SECOND });
    expect([await text(), codes()]).toEqual(['{"format":2}', ['unknown-format']]);
    expect(warnings[0]).toContain('upgrade quorate');
    expect(await replica().unschedule('s')).toBe(true);
  });
});

it('`unschedule` succeeds even if another replica changes the schedule concurrently', async () => {
  const { replica, changes } = world();
  const queue = replica();
  await queue.schedule('s', { everyMs: HOUR });
  changes.mockResolvedValueOnce(false);
  expect(await queue.unschedule('s')).toBe(true);
  expect(await queue.schedules()).toEqual([]);
});

it('an ambiguous time zone is rejected, unless already stored with the same cron expression', async () => {
  const { replica, engine, text, warnings } = world();
  await replica().schedule('s', { cron: '@daily', zone: 'Asia/Dhaka' });
  const expected = await text();
  await engine.changeSchedule('q', { name: 's', expected, text: expected.replace('Asia/Dhaka', 'BST'), jobs: [] });
  for (const more of [{}, { input: 1 }]) await replica().schedule('s', { cron: '@daily', zone: 'BST', ...more });
  expect(warnings.join()).toContain('Europe/London');
  await expect(replica().schedule('s', { cron: '@weekly', zone: 'BST' })).rejects.toThrow('Europe/London');
});

it.each([
  ['latest', [1000, 2000, 3000]],
  ['skip', []],
] as const)('a frequent schedule with `missed: %j` adds the slots %j to a paused queue', async (missed, expected) => {
  const { replica, clock, slots } = world();
  const queue = replica();
  await queue.pause();
  await queue.schedule('s', { everyMs: SECOND, missed, overlap: 'allow' });
  await clock.run(3500);
  expect(slots).toEqual(expected);
});

it('a process that redefines its schedule keeps an older replica from reverting the new definition', async () => {
  const { replica, info, clock, errors } = world();
  const queue = replica();
  for (const each of [replica(), queue]) await each.schedule('s', { cron: '@yearly', input: 'old' });
  await queue.schedule('s', { cron: '@yearly', input: 'new' });
  await replica().schedule('s', { cron: '@yearly', input: 'old' });
  await clock.run(5 * MINUTE);
  expect([(await info()).definition!.input, errors]).toEqual(['new', []]);
});

it('an outage does not count toward the time limit for confirming a contested definition', async () => {
  const { replica, info, clock, engine } = world();
  for (const input of ['old', 'new']) await (await replica().schedule('s', { cron: '@yearly', input })).close();
  await replica().schedule('s', { cron: '@yearly', input: 'old' });
  await clock.run(MINUTE);
  const read = vi.spyOn(engine, 'schedules').mockRejectedValue(new QuorateError('unavailable', 'no route'));
  await clock.run(2 * MINUTE);
  read.mockRestore();
  for (const input of ['new', 'old']) {
    await clock.run(1.5 * MINUTE);
    expect((await info()).definition!.input).toBe(input);
  }
});

describe('`status()` of a schedule', () => {
  it('shows an outage until a poll succeeds', async () => {
    const { replica, clock, engine } = world();
    const schedule = await replica().schedule('s', { cron: '@yearly' });
    await clock.run(MINUTE);
    expect(schedule.status()).toEqual({ state: 'scheduling', problems: [] });
    const read = vi.spyOn(engine, 'schedules').mockRejectedValue(new QuorateError('unavailable', 'no route'));
    await clock.run(MINUTE);
    expect(schedule.status()).toEqual({ state: 'scheduling', problems: ['no route'] });
    read.mockRestore();
    await clock.run(5 * SECOND);
    expect(schedule.status().problems).toEqual([]);
  });

  it('shows that another process removed the schedule, until it is defined again', async () => {
    const { replica, clock } = world();
    const schedule = await replica().schedule('s', { cron: '@yearly' });
    await replica().unschedule('s');
    await clock.run(MINUTE);
    expect(schedule.status().problems).toEqual([expect.stringContaining('is no longer stored')]);
    await replica().schedule('s', { cron: '@yearly' });
    await clock.run(MINUTE);
    expect(schedule.status().problems).toEqual([]);
  });

  it('lists missed slots until the next slot', async () => {
    const { replica, clock, jump, errors } = world();
    const schedule = await replica().schedule('s', { everyMs: MINUTE });
    await clock.run(0);
    jump(HOUR);
    await clock.run(45 * SECOND);
    expect([errors.length, schedule.status().problems]).toEqual([1, [errors[0]!.message]]);
    await clock.run(30 * SECOND);
    expect(schedule.status().problems).toEqual([]);
  });

  it.each([
    ['definers', 'scheduling'],
    ['workers', 'delegated'],
  ] as const)('with `runBy: %s` is %s until that handle or the engine closes', async (runBy, state) => {
    const queue = world((clock) => memoryJobs({ clock }).engine).replica();
    const define = () => queue.schedule('s', { cron: '@yearly', runBy });
    const [first, second] = [await define(), await define()];
    await first.close();
    expect([first.status().state, second.status().state]).toEqual(['closed', state]);
    await queue.stop();
    expect(second.status()).toEqual({ state: 'closed', problems: [] });
  });
});
