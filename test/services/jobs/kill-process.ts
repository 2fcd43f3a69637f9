/*
 * A replica that adds, runs and schedules jobs until it is killed: `kill-process.ts ID SETUP`. All replicas append
 * their events to one history file.
 */
import { appendFileSync } from 'node:fs';
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import type { KillSetup } from '../../e2e/process/replicas.ts';
import { openReplica, QUEUE, SLOT_MS } from './kill-setup.ts';

const [id, setup] = [process.argv[2]!, JSON.parse(process.argv[3]!) as KillSetup];
const record = (...words: unknown[]): void => appendFileSync(setup.history, `${words.join(' ')}\n`);
const jobs = await openReplica(setup, id);
const [orders, ticks] = [jobs.queue('orders', QUEUE), jobs.queue('ticks', QUEUE)];

for (const queue of [orders, ticks]) {
  queue.work(
    async (job) => {
      record('started', job.id, job.token);
      await sleep(systemClock, 40 * Math.random());
      if (Math.random() < 0.05) throw new Error('by chance');
      record('returned', job.id, job.token);
      return job.token;
    },
    { concurrency: 8, ttlMs: 500 },
  );
}
await ticks.schedule('tick', { everyMs: SLOT_MS, missed: 'all', maxBacklog: 1000, overlap: 'allow' });

const name = crypto.randomUUID().slice(0, 8);
for (let n = 0; n < 60; n++) {
  const key = `${name}-${n % 3}`;
  const added = await orders.add(null, { id: `${key}/${n}`, key });
  record('added', added.id);
  if (n === 0) console.log('ready');
  await sleep(systemClock, 20);
}
