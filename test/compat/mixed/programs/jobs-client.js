// A client of scenarios/jobs.mjs: adds jobs for the worker of the other version, and builds up a backlog that outlasts the
// upgrade.
import assert from 'node:assert/strict';
import { FinalError } from 'quorate/jobs';
import { connectJobs } from 'quorate/jobs/node';
import { until } from '../../lib/waiting.mjs';
import { app } from './app.js';
import { settings, timeoutMs } from './ipc.js';

const { id, members, secret } = settings;
const other = id === 'old' ? 'new' : 'old';
const jobs = app?.jobs ?? (await connectJobs({ members, secret, timeoutMs }));
const own = jobs.queue(`for-${id}`, { backoffMs: 1 });
const theirs = jobs.queue(`for-${other}`);
const ticks = jobs.queue('ticks');
const KEYS = 3;

const HANDLERS = {
  square: ({ input }) => input.number ** 2,
  parent: async (job) => (await job.children())[0].value,
  dead: () => Promise.reject(new FinalError('no')),
  async retried(job) {
    if (typeof job.lastCheckpoint === 'number') return job.lastCheckpoint;
    await job.checkpoint(job.input.number ** 2);
    throw new Error('once more');
  },
};
const KINDS = Object.keys(HANDLERS);

export async function round(number) {
  const kind = KINDS[number % KINDS.length];
  const options = kind === 'parent' ? { children: [own.child({ kind: 'square', number })] } : {};
  const [added] = await Promise.all([
    theirs.add({ kind, number }, options),
    jobs.queue(`backlog-${id}`).add(number, { id: `${number}`, key: `${number % KEYS}` }),
  ]);
  const result = await theirs.result(added.id).catch(({ code }) => code);
  assert.equal(result, kind === 'dead' ? 'job-failed' : number ** 2);
}

/**
 * Drains and verifies the other client's backlog.
 * @param rounds - the round count of each client, by id
 */
async function verify(rounds) {
  const backlog = jobs.queue(`backlog-${other}`);
  const numbers = Array.from({ length: rounds[other] }, (_, number) => number);
  assert.equal((await backlog.counts()).waiting, numbers.length, 'each job of the backlog is there');
  const begun = new Set();
  backlog.work(({ input }) => void begun.add(input), { concurrency: 2 * KEYS });
  await Promise.all(numbers.slice(-KEYS).map((number) => backlog.result(`${number}`)));
  const byKey = (all) => all.toSorted((a, b) => (a % KEYS) - (b % KEYS));
  assert.deepEqual(byKey([...begun]), byKey(numbers), 'the jobs of a key begin in order');
  const dead = numbers.filter((number) => KINDS[number % KINDS.length] === 'dead');
  assert.equal((await own.counts()).dead, dead.length, 'each dead job is kept');
  await until('the schedule has run', async () => (await ticks.counts()).waiting >= 3);
  const slots = (await ticks.list('waiting')).jobs.map((job) => Date.parse(job.id.split('@')[1])).sort();
  assert.deepEqual(
    slots,
    slots.map((_, at) => slots[0] + 2000 * at),
    'each slot has one job',
  );
}

own.work((job) => HANDLERS[job.input.kind](job), { onError: () => {} });
await ticks.schedule('tick', { everyMs: 2000, missed: 'all', overlap: 'allow' });
export const questions = { verify };
