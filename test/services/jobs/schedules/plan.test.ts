import { expect, it } from 'vitest';
import { checkDefinition } from '../../../../src/services/jobs/schedules/definition.ts';
import { advance, redefine } from '../../../../src/services/jobs/schedules/plan.ts';
import { timingOf } from '../../../../src/services/jobs/schedules/timing.ts';

const stored = redefine('s', null, checkDefinition({ everyMs: 100 }), 0).record!;

/** Redefines the stored schedule with a new interval, at time 950. */
const retime = (changes: object) =>
  redefine('s', JSON.stringify({ ...stored, ...changes }), checkDefinition({ everyMs: 400 }), 950);

it.each([
  ['has no next slot', { next: null }, { next: 1200, missed: 0 }],
  ['still has a slot from before its last change', { since: 750 }, { next: 900, missed: 2 }],
  ['has an unknown zone', { definition: { cron: '* * * * *', zone: 'Mars/Base' } }, { next: 100, missed: 0 }],
])('`redefine` changes the interval of a schedule that %s', (_, changes, record) => {
  expect(retime(changes).record).toMatchObject(record);
});

it.each([
  { format: 0 },
  { format: '2' },
  { next: 9e15 },
  { open: {} },
  { open: [[-1, 1]] },
  { open: [[1]] },
  { replaced: [1] },
])('a schedule record with %j is treated as corrupt and replaced', (damage) => {
  expect(retime(damage)).toMatchObject({ record: { next: 1200 }, warning: { code: 'malformed' } });
});

it('after the clock jumps back, `advance` plans no new runs earlier than the last redefinition', () => {
  const step = advance({ ...stored, since: 750 }, timingOf({ everyMs: 100 }), { now: 350, startedAt: 0, maxRuns: 9 });
  expect(step).toMatchObject({ slots: [100], record: { next: 800 } });
});
