// Jobs in each state, a key with a backlog, a parent, a paused queue and a schedule, on any engine.
import { FinalError } from 'quorate/jobs';
import { holds, KEEP_MS, MAX_DELAY_MS, never, plain, same, until } from './tools.js';

const keep = { done: { maxAgeMs: KEEP_MS }, dead: { maxAgeMs: KEEP_MS } };
const IDS = ['done', 'dead', 'running', 'second', 'third', 'later', 'parent'];
const NIGHTLY = { cron: '0 3 * * *', zone: 'Europe/Berlin' };
const DEBOUNCED = { key: 'bob', delayMs: MAX_DELAY_MS, ifWaiting: 'replace' };

/** Leaves a handler running, to simulate a killed process. */
export async function makeJobs(jobs, halfWay = () => {}) {
  const mails = jobs.queue('mails', { keep });
  const parts = jobs.queue('parts', { keep });
  await parts.pause();
  for (const id of ['done', 'dead']) await mails.add({ to: 'Kovač 😀' }, { id });
  for (const id of ['running', 'second', 'third']) await mails.add(id, { id, key: 'ann' });
  await mails.add(null, { id: 'later', delayMs: MAX_DELAY_MS, priority: 5 });
  await mails.add(null, { id: 'parent', children: [parts.child(2), parts.child(3)] });
  const handler = async (job) => {
    if (job.id === 'dead') throw Object.assign(new FinalError('no such address'), { stack: 'at send (mails.js:1:1)' });
    return job.id === 'done'
      ? { sent: true }
      : job
          .checkpoint({ page: 7 })
          .then(() => job.progress(0.5))
          .then(never);
  };
  mails.work(handler, { ttlMs: 10_000, onError: () => {} });
  await until('a job runs', async () => (await mails.get('running')).progress === 0.5);
  await halfWay();
  await jobs.queue('reports').schedule('nightly', NIGHTLY);
  return plain({ jobs: await Promise.all(IDS.map((id) => mails.get(id))) });
}

export async function checkJobs(jobs, expected) {
  const mails = jobs.queue('mails', { keep });
  const parts = jobs.queue('parts', { keep });
  holds(await Promise.all(IDS.map((id) => mails.get(id))), expected.jobs, 'the jobs');
  holds(await parts.counts(), { waiting: 2, isPaused: true }, 'the paused queue');
  holds(await jobs.queue('reports').schedules(), [{ name: 'nightly', definition: NIGHTLY }], 'the schedule');
  same((await mails.add(null, { id: 'done' })).isNew, false, 'a repeated id');

  const order = [];
  const handler = async (job) => (order.push(job.id), job.lastCheckpoint ?? (await job.children()));
  mails.work(handler, { onError: () => {} });
  same(await mails.result('running'), { page: 7 }, 'the checkpoint');
  await mails.result('third');
  same(order, ['running', 'second', 'third'], 'the order of a key');
  parts.work(({ input }) => input ** 2);
  await parts.resume();
  holds(await mails.result('parent'), [{ value: 4 }, { value: 9 }], 'the results of the children');
}

/**
 * Since 0.3.0: jobs cancelled while waiting and while running, a debounced job, and a schedule that any worker runs.
 */
export async function makeJobControls(jobs, name) {
  const queue = jobs.queue(name, { keep });
  await queue.add('running', { id: 'running', key: 'ann' });
  let token;
  queue.work((job) => ((token = String(job.token)), never()), { ttlMs: 5000, onError: () => {} });
  await until('a job runs', () => token);
  for (const id of ['waiting', 'next']) await queue.add(id, { id, key: 'ann' });
  await queue.cancel(['running', 'waiting']);
  await queue.add('first', DEBOUNCED);
  const { id } = await queue.add('second', DEBOUNCED);
  await jobs.queue(`${name}-ticks`).schedule('tick', { everyMs: 1000, input: 'tick', runBy: 'workers' });
  return plain({ name, token, jobs: await Promise.all([id, 'waiting'].map((one) => queue.get(one))) });
}

export async function checkJobControls(jobs, { name, token, jobs: [debounced, cancelled] }) {
  const queue = jobs.queue(name, { keep });
  holds(await queue.get('waiting'), cancelled, 'the cancelled job');
  holds(await queue.get(debounced.id), debounced, 'the debounced job');
  const { id } = await queue.add('third', { ...DEBOUNCED, delayMs: 0 });
  const ran = [];
  queue.work((job) => (ran.push(job.input), job.token > BigInt(token)), { onError: () => {} });
  await queue.result(id);
  same(await queue.result('next'), true, 'whether the tokens of a key keep rising');
  same(ran.sort(), ['next', 'third'], 'the jobs that were neither cancelled nor replaced');
  jobs.queue(`${name}-ticks`).work(({ input }) => void ran.push(input));
  await until('a worker runs the stored schedule', () => ran.includes('tick'));
}
