// Only on SQL: jobs that were added in transactions with `ifWaiting`, and that no worker has merged yet.
import { MAX_DELAY_MS, same, until } from '../tools.js';

export const stored = ['ifWaiting', 'maxDelayMs'];

export async function make({ jobs, database }) {
  const add = (input, options) =>
    database.transaction((query) => jobs.queue('index').add(input, { ...options, query }));
  for (const number of [1, 2, 3]) {
    await add(`replaced ${number}`, {
      key: 'post',
      ifWaiting: 'replace',
      delayMs: number === 3 ? MAX_DELAY_MS : 0,
      maxDelayMs: 1,
    });
    await add(`kept ${number}`, { key: 'page', ifWaiting: 'keep' });
  }
}

export async function check({ jobs }) {
  const queue = jobs.queue('index');
  const inputs = [];
  queue.work(({ input }) => void inputs.push(input));
  await until('all jobs have run', async () => {
    const { waiting, delayed, running } = await queue.counts();
    return inputs.length > 0 && waiting + delayed + running === 0;
  });
  same(inputs.sort(), ['kept 1', 'replaced 3'], 'the jobs that are left after the merge');
}
