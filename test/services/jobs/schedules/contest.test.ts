import { expect, it } from 'vitest';
import { DefinitionContest } from '../../../../src/services/jobs/schedules/contest.ts';
import { checkDefinition, type Definition } from '../../../../src/services/jobs/schedules/definition.ts';
import { redefine, REMEMBER_MS } from '../../../../src/services/jobs/schedules/plan.ts';
import type { ScheduleRecord } from '../../../../src/services/jobs/schedules/record.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const [START, DEFENSE_MS] = [10 * REMEMBER_MS, 120_000];
const own = checkDefinition({ everyMs: 1000 });
const original = redefine('s', null, own, START).record!;
const replacedWith = (changes: Partial<Pick<Definition, 'maxBacklog' | 'version' | 'runBy'>>) =>
  redefine('s', JSON.stringify(original), { ...own, ...changes }, START).record!;
const foreign = replacedWith({ maxBacklog: 5 });
const challenged = { ...foreign, contestedAt: START };

function setup(first: ScheduleRecord) {
  const clock = new VirtualClock();
  const contest = new DefinitionContest('s', own, clock);
  contest.begin(first);
  /** Reads a record after a delay, and returns the record to write. */
  function step(record: ScheduleRecord, delayMs = 0) {
    clock.advance(delayMs);
    return contest.step(record, START + clock.now()).record;
  }
  return { contest, step };
}

it('a process rewrites its own stored schedule definition only to clear `contestedAt`', () => {
  const { step } = setup(original);
  expect([step(original), step({ ...original, contestedAt: START })]).toEqual([undefined, original]);
});

it('a different stored definition is marked as contested, and replaced if no process confirms it within two minutes', () => {
  const { step } = setup(foreign);
  expect(step(foreign)).toEqual(challenged);
  expect([step(challenged, 500), step(challenged, DEFENSE_MS - 1)]).toEqual([undefined, undefined]);
  expect(step(challenged, 1)?.definition).toEqual(own);
});

it('`isOpen` becomes false once another process clears `contestedAt` on the stored definition', () => {
  const { contest, step } = setup(foreign);
  step(challenged);
  expect(contest.isOpen).toBe(true);
  step(foreign);
  expect(contest.isOpen).toBe(false);
});

it.each(['failure', 'new challenge'])(
  'the wait for another process to confirm the stored definition restarts after a %s',
  (event) => {
    const { contest, step } = setup(foreign);
    step(challenged);
    if (event === 'failure') contest.reset();
    const record = event === 'failure' ? challenged : { ...foreign, contestedAt: START + 1 };
    expect(step(record, DEFENSE_MS)).toBeUndefined();
    expect(step(record, DEFENSE_MS)?.definition).toEqual(own);
  },
);

it.each([{ version: 1 }, { runBy: 'workers' }] as const)(
  'a stored definition with %j is never marked as contested',
  (changes) => {
    const record = replacedWith(changes);
    expect(setup(record).step(record)).toBeUndefined();
  },
);

it.each([
  ['created', { since: START, replaced: [] }],
  ['last replaced', { since: 0, replaced: [0, 1, START].map((at) => [7, at] as const) }],
])('a definition that release 0.3.0 may have stored is not contested until a day after it was %s', (_, changes) => {
  const record = { ...original, definition: foreign.definition, ...changes };
  const { step } = setup(record);
  expect(step(record, REMEMBER_MS - 1)).toBeUndefined();
  expect(step(record, 1)?.contestedAt).toBe(START + REMEMBER_MS);
});

it('a definition stored after this process started is replaced only if another process has ever confirmed it', () => {
  const { contest, step } = setup(original);
  contest.begin(foreign);
  step({ ...replacedWith({ maxBacklog: 6 }), contestedAt: START - 1 });
  step(foreign);
  for (let poll = 0; poll < 3; poll++) expect(step(challenged, DEFENSE_MS)).toBeUndefined();
  const again = step(foreign)!;
  step(again);
  expect(step(again, DEFENSE_MS)?.definition).toEqual(own);
});

it('a process does not rewrite a stored definition that already has its dates', () => {
  const dated = checkDefinition({ everyMs: 1000, input: new Date(0) });
  const { record } = redefine('s', null, dated, START);
  const contest = new DefinitionContest('s', dated, new VirtualClock());
  contest.begin(record!);
  expect(contest.step(record!, START).record).toBeUndefined();
});
