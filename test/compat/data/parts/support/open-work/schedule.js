// A schedule with a colon in its name, which a process has contested after a rollback.
import { holds, until } from '../tools.js';

const NAME = 'tenant:7';
const [ORIGINAL, CHANGED] = ['original', 'changed'].map((input) => ({ cron: '0 3 1 1 *', zone: 'UTC', input }));

/** Defines the schedule, which makes this process read it at once, and returns whether it is marked as contested. */
async function isContestedAfter(jobs, definition) {
  await jobs.queue('reports').schedule(NAME, definition);
  return JSON.stringify(await jobs.engine.schedules('reports', NAME, {})).includes('"contestedAt\\"');
}

export const stored = ['defended', 'contestedAt', /tenant:7/];

/** Runs in an earlier process than `make`. */
export async function prepare({ jobs }) {
  for (const definition of [ORIGINAL, CHANGED]) await jobs.queue('reports').schedule(NAME, definition);
}

export async function make({ jobs }) {
  await until('the schedule has contestedAt', () => isContestedAfter(jobs, ORIGINAL));
}

export async function check({ jobs }) {
  holds(await jobs.queue('reports').schedules(), [{ name: NAME, definition: { cron: CHANGED.cron } }], 'the schedule');
  await until('the stored definition is defended', async () => !(await isContestedAfter(jobs, CHANGED)));
}
