/*
 * A replica that appends and consumes until it is killed: `kill-process.ts ID SETUP`. All replicas log their actions to
 * one shared history file.
 */
import { appendFileSync } from 'node:fs';
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import type { KillSetup } from '../../e2e/process/replicas.ts';
import { GROUPS, LAYOUT, openReplica } from './kill-setup.ts';

const [id, setup] = [process.argv[2]!, JSON.parse(process.argv[3]!) as KillSetup];
const logEvent = (...words: unknown[]): void => appendFileSync(setup.history, `${words.join(' ')}\n`);
const stream = (await openReplica(setup, id)).stream('orders', LAYOUT);

for (const group of GROUPS) {
  stream.consume(
    group,
    async (record) => {
      logEvent('started', record.id, group);
      await sleep(systemClock, 40 * Math.random());
      if (Math.random() < 0.05) throw new Error('by chance');
      logEvent('finished', record.id, group);
    },
    { ttlMs: 1000, drainMs: 500, maxAttempts: Infinity, backoffMs: 10, maxBackoffMs: 50 },
  );
}

const name = crypto.randomUUID().slice(0, 8);
for (let n = 0; n < 60; n++) {
  const key = `${name}-${n % 3}`;
  logEvent('appended', `${key}/${n}`, (await stream.append({ id: `${key}/${n}`, key, data: n })).position);
  if (n === 0) console.log('ready');
  await sleep(systemClock, 20);
}
