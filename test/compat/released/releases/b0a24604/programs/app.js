// An embedded app: a command adds a job, a saga waits across a restart, and scripts and dashboards read the app.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { openApp } from 'quorate/app';
import { appMetrics, Metrics } from 'quorate/metrics';
import { defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';
import { commandLine } from '../../../program-support/command-line.js';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder, until } from '../../../program-support/tools.js';

const state = defineState({}, { mail: ({ context }, id) => void context.addJob('mails', id, { id, delayMs: 1e9 }) });
const order = saga('order', async (step) => [
  await step.event('coupon', { timeoutMs: 1 }).catch(({ code }) => code),
  await step.event('paid'),
]);
const url = `quorate://a=${(await freeAddresses('a')).a}`;
const options = { id: 'a', directory: folder(), state, sagas: [order] };

const first = await openApp(url, options);
for (const id of ['ann', 'bob']) await first.state.mail(id);
await first.sagas.start(order, 'one');
await first.close();

const app = await openApp(url, options);
const mails = app.jobs.queue('mails');
mails.work(({ input }) => `sent to ${input}`);
const { output, json } = commandLine({ QUORATE_URL: url });
await output('jobs', 'run-now', 'mails', 'ann');
assert.equal(await mails.result('ann'), 'sent to ann');
await output('jobs', 'cancel', 'mails', 'bob');
assert.equal((await json('jobs', 'show', 'mails', 'bob'))[0].state, 'dead');

const metrics = new Metrics({ onError: assert.ifError });
metrics.add(appMetrics(app));
const types = readFileSync(new URL('metric-names.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n');
for (const type of types) await until(`the metric ${type}`, () => metrics.render().body.includes(`# TYPE ${type}\n`));

await app.sagas.send('one', 'paid', 20);
assert.deepEqual(await app.sagas.result('one'), ['timeout', 20]);
await app.close();
done();
