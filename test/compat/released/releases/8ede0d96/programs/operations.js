// Metrics with the names that alerts and dashboards ask for, and the probes, status and commands of an inspection.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Cache } from 'quorate/cache';
import { openStore } from 'quorate/coordination/node';
import { openInspection } from 'quorate/inspect/node';
import {
  cacheMetrics,
  collector,
  countLines,
  gauge,
  logMetrics,
  Metrics,
  raftMetrics,
  sessionMetrics,
  storeMetrics,
} from 'quorate/metrics';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, fails, folder, hasFields, until } from '../../../program-support/tools.js';

const store = await openStore({ id: 'a', members: await freeAddresses('a'), directory: folder() });
await store.ready();
await store.put('greeting', 'hello');
const metrics = new Metrics({ onError: assert.ifError });
for (const collect of [raftMetrics, storeMetrics, sessionMetrics]) metrics.add(collect(store));
metrics.add(cacheMetrics(new Cache({ ttlMs: 60_000 })), { cache: 'users' });
metrics.add(
  collector(() => ['mail', 'print'], [gauge('jobs_waiting', 'Jobs that wait for a worker.', (all) => all.length)]),
);
const log = countLines(() => {});
metrics.add(logMetrics(log));
log('info', 'started', { port: 8080 });
assert.match(metrics.render().contentType, /^text\/plain/);
assert.match(metrics.render('application/openmetrics-text;version=1.0.0').body, /# EOF\n$/);

const token = 'at-least-sixteen-characters';
let isPaused = false;
const importer = {
  status: () => ({ isPaused, big: 7n }),
  commands: { pause: { description: 'Stops the import.', run: () => void (isPaused = true) } },
};
const records = [];
await fails(() => openInspection({ store }, { port: 0, tokenn: token }), 'unknown-option');
const inspection = await openInspection(
  { store, importer },
  { port: 0, token: { ann: token }, metrics, onCommand: (record) => records.push(record) },
);
const { origin } = new URL(inspection.url);
const ask = (path, init) =>
  fetch(`${origin}${path}`, {
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    ...init,
  });
const statusOf = async (response) => (await response.arrayBuffer(), response.status);
for (const path of ['/livez', '/readyz', '/startupz'])
  await until(path, async () => (await statusOf(await fetch(origin + path))) === 200);
assert.equal(await statusOf(await fetch(`${origin}/status`)), 401);
for (const path of ['/', '/cluster', '/overview', '/status', '/events'])
  assert.equal(await statusOf(await ask(path)), 200, path);
hasFields(await (await ask('/status/store')).json(), { role: 'string', leader: 'string', commitIndex: 'number' });
for (const path of ['importer/pause', 'store/snapshot'])
  assert.equal(await statusOf(await ask(`/commands/${path}`, { method: 'POST', body: '{}' })), 200);
assert.deepEqual(await (await ask('/status/importer')).json(), { isPaused: true, big: '7' });
assert.deepEqual([records[0].who, records[0].outcome], ['ann', 'done']);

const scraped = await (await fetch(`${origin}/metrics`)).text();
assert.match(scraped, /^jobs_waiting 2$/m);
const lines = new Set(scraped.split('\n'));
const types = readFileSync(new URL('metric-names.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n');
assert.deepEqual(
  types.filter((type) => !lines.has(`# TYPE ${type}`)),
  [],
  'no metric is gone',
);
await inspection.close();
await store.close();
done();
