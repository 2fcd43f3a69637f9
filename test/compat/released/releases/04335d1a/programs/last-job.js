// A stop function can wait for a job after an earlier one has closed a store.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { memoryStore } from 'quorate/coordination';
import { stopOnSignals } from 'quorate/http/node';
import { memoryJobs } from 'quorate/jobs/embedded';

if (process.argv.includes('service')) {
  const jobs = memoryJobs();
  const store = memoryStore();
  const queue = jobs.queue('reports');
  stopOnSignals(() => jobs.close());
  stopOnSignals(async () => console.log(await queue.result((await queue.add('last')).id)));
  stopOnSignals(() => store.close());
  queue.work(({ input }) => {
    if (input === 'first') process.kill(process.pid, 'SIGTERM');
    return setTimeout(100, input);
  });
  await queue.add('first');
} else {
  const limit = { timeout: 25_000, killSignal: 'SIGKILL' };
  const { stdout } = spawnSync(process.execPath, [fileURLToPath(import.meta.url), 'service'], limit);
  assert.equal(String(stdout).trim(), 'last');
}
