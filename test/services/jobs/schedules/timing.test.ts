import { expect, it, vi } from 'vitest';
import { cronTiming, timingOf } from '../../../../src/services/jobs/schedules/timing.ts';

const at = (time: string): number => Date.parse(`${time}Z`);
const NEW_YORK = 'America/New_York';

it.each([
  ['30 2 * * *', NEW_YORK, '2027-03-13T12:00', '2027-03-14T07:00 2027-03-15T06:30'],
  ['30 1 * * *', NEW_YORK, '2027-11-06T12:00', '2027-11-07T05:30 2027-11-08T06:30'],
  ['30 1 * * *', NEW_YORK, '2027-11-07T06:10', '2027-11-08T06:30'],
  [
    '*/30 * * * *',
    NEW_YORK,
    '2027-11-07T04:45',
    '2027-11-07T05:00 2027-11-07T05:30 2027-11-07T06:00 2027-11-07T06:30 2027-11-07T07:00',
  ],
  ['0 0 * * *', 'America/Santiago', '2027-09-04T12:00', '2027-09-05T04:00 2027-09-06T03:00'],
  ['15 2 * * *', 'Australia/Lord_Howe', '2027-10-02T00:00', '2027-10-02T15:30'],
  ['0 0 13 * 5', 'UTC', '2027-01-02T00:00', '2027-01-08T00:00 2027-01-13T00:00 2027-01-15T00:00'],
  ['0 0 29 2 *', 'UTC', '2027-01-02T00:00', '2028-02-29T00:00'],
  ['30 2,14 * * *', NEW_YORK, '2027-03-14T00:00', '2027-03-14T07:00 2027-03-14T18:30'],
  ['30 1,13 * * *', NEW_YORK, '2027-11-07T00:00', '2027-11-07T05:30 2027-11-07T18:30'],
  ['@daily', 'UTC', '2027-01-02T00:00', '2027-01-03T00:00'],
])('the next run times of the cron expression %s in %s after %s are correct', (cron, zone, from, expected) => {
  const timing = timingOf({ cron, zone });
  let time = at(from);
  for (const slot of expected.split(' ').map(at)) {
    // Any time before the slot gives the same result. Descending order avoids cache hits.
    for (const asked of [slot - 1, Math.floor((time + slot) / 2), time]) expect(timing.after(asked)).toBe(slot);
    time = slot;
  }
});

it('a cron expression for 30 February has no slots', () => {
  expect(timingOf({ cron: '0 0 30 2 *', zone: 'UTC' }).after(0)).toBeNull();
});

it.each([0, -1000, NaN])(
  '`cronTiming` throws if the cron library returns a next run only %d ms after the given time',
  (ms) => {
    const timing = cronTiming({ nextRun: (from) => new Date(Number(from) + ms), previousRuns: () => [] });
    expect(() => timing.after(5000)).toThrow('gives no later time');
  },
);

it('an interval schedule aligns its run times to the Unix epoch', () => {
  const timing = timingOf({ everyMs: 700 });
  expect([0, 699, 700].map((time) => timing.after(time))).toEqual([700, 700, 1400]);
  expect(timing.between(700, 7000, 2)).toEqual({ count: 9, slots: [6300, 7000] });
  expect(timing.between(7000, 700, 2)).toEqual({ count: 0, slots: [] });
});

it.each([999, 1000, 1001, 1002, 1004, 1e8])('`between` returns the last three of %d cron slots', (count) => {
  const timing = timingOf({ cron: '* * * * * *', zone: 'UTC' });
  for (const to of [count * 1000, count * 1000 + 999]) {
    const slots = [count - 2, count - 1, count].map((second) => second * 1000);
    expect(timing.between(0, to, 3)).toEqual({ count: Math.min(count, 1004), slots });
  }
});

it('`cronTiming` caches the next run time for repeated queries within the same interval', () => {
  const nextRun = vi.fn((from: unknown) => new Date(Math.floor(Number(from) / 10) * 10 + 10));
  const timing = cronTiming({ nextRun, previousRuns: () => [] });
  expect([10, 10, 19, 20, 19].map((time) => timing.after(time))).toEqual([20, 20, 20, 30, 20]);
  expect(nextRun).toHaveBeenCalledTimes(3);
  expect(timingOf({ cron: '@daily', zone: NEW_YORK })).toBe(timingOf({ cron: '@daily', zone: NEW_YORK }));
});
