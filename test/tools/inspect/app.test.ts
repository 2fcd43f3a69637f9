import { expect, it, onTestFinished } from 'vitest';
import { openApp } from 'quorate/app';
import { memoryStore, Mutex } from 'quorate/coordination';
import { inspect, type Inspected, type InspectOptions } from 'quorate/inspect';
import { openInspection } from 'quorate/inspect/node';
import { appMetrics, Metrics } from 'quorate/metrics';
import { openEntities } from 'quorate/shards';
import { MemoryNetwork } from 'quorate/transport/memory';
import { counter, defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';

async function open(options?: Parameters<typeof openApp>[1]) {
  const app = await openApp('memory:', options);
  onTestFinished(() => app.close());
  return app;
}

function reader(parts: Inspected, options?: InspectOptions) {
  const inspection = inspect(parts, { token: false, ...options });
  onTestFinished(() => inspection.close());
  return async (path: string) => (await inspection(new Request(`http://localhost/${path}`))).text();
}

const namesIn = (status: string): string => Object.keys((JSON.parse(status) as { parts: object }).parts).join(' ');

it('`inspect` shows each component of an app once, with its metrics', async () => {
  const app = await open({ state: defineState({ sold: counter() }, {}) });
  app.sagas.work([saga('order', async () => {})]);
  await app.jobs.queue('mails').add(1);
  const inspection = await openInspection(app);
  onTestFinished(() => inspection.close());
  const read = async (path: string) => (await fetch(inspection.url + path)).text();
  expect(namesIn(await read('status'))).toBe('member jobs streams sagas store limits process disks');
  for (const text of [
    'jobs{queue="mails",state="waiting"} 1',
    'streams_up 1',
    'transactions_running 0',
    'store_keys 0',
    'raft_',
    'sessions ',
    'metrics_errors_total 0',
  ])
    await expect.poll(() => read('metrics')).toContain(`\nquorate_${text}`);
});

it('distinguishes the parts and metrics of two apps by name', async () => {
  const read = reader({ a: await open(), own: { status: () => 1 }, b: await open() });
  expect(namesIn(await read('status'))).toBe('a.jobs a.streams a.store a.limits own b.jobs b.streams b.store b.limits');
  expect((await read('metrics')).match(/jobs_up\{.*\}/g)).toEqual(['jobs_up{app="a"}', 'jobs_up{app="b"}']);
});

it("an explicit `metrics` option replaces the app's own metrics at /metrics", async () => {
  expect(await reader(await open(), { metrics: new Metrics() })('metrics')).not.toContain('quorate_jobs');
});

it("exports metrics for an app's current workers, consumers and rate limiters", async () => {
  const app = await open();
  const read = reader(app);
  (await open()).jobs.queue('foreign').work(() => {});
  const workers = ['mails', 'prints', 'mails', 'ended'].map((name) => app.jobs.queue(name).work(() => {}));
  await workers[3]!.close();
  app.streams.stream('sales').consume('mail', () => {});
  await app.rateLimiter('orders', { limit: 5, windowMs: 1000 }).allow('ann');
  expect((await read('metrics')).match(/(?<=^quorate_)(worker_running|consumer_running|limit_allowed).*/gm)).toEqual([
    'worker_running{queue="mails",number="1"} 0',
    'worker_running{queue="prints",number="1"} 0',
    'worker_running{queue="mails",number="2"} 0',
    'consumer_running{stream="sales",group="mail",number="1"} 0',
    'limit_allowed_total{limit="orders",number="1"} 1',
  ]);
});

it('`appMetrics` rejects an app promise that was not awaited', () => {
  expect(() => appMetrics(Promise.resolve() as never)).toThrow('await openApp()');
});

it('/status lists the locks of a store that has no `status` method', async () => {
  const store = memoryStore();
  onTestFinished(() => store.close());
  await new Mutex(store, 'books').lock();
  expect(await reader({ store })('status')).toContain('locks/books');
});

it('exports saga metrics once the coordinator is first used', async () => {
  const app = await open();
  const metrics = new Metrics();
  metrics.add(appMetrics(app));
  expect(metrics.render().body).not.toContain('\nquorate_transactions_running');
  expect(app.sagas).toBeDefined();
  expect(metrics.render().body).toContain('\nquorate_transactions_running 0');
});

it("exports the metrics of the entities on the app's store until they close", async () => {
  const app = await open();
  const metrics = new Metrics();
  metrics.add(appMetrics(app));
  await using transport = new MemoryNetwork().transport('a');
  const rooms = await openEntities(app.store, { name: 'rooms', count: 1, transport, open: () => ({ say() {} }) });
  await rooms.get('lobby').say();
  await rooms.get('lobby').say();
  const lines = () => metrics.render().body.match(/^quorate_entities.*/gm);
  expect(lines()).toEqual(
    expect.arrayContaining([
      'quorate_entities_open{entities="rooms",number="1"} 1',
      'quorate_entities_calls_total{entities="rooms",number="1"} 2',
      'quorate_entities_closed_total{entities="rooms",number="1",reason="idle"} 0',
      'quorate_entities_shards_owned{entities="rooms",number="1"} 1',
    ]),
  );
  await rooms.close();
  expect(lines()).toBeNull();
});

it('/status lists a lock whose key has an invalid percent escape', async () => {
  await using store = memoryStore();
  await store.put('locks/100%/a', 'ann');
  expect(await reader({ store })('status')).toContain('locks/100%');
});

it('a promise of an app fails the probes, although an app has `status()`', async () => {
  const opening = open();
  const read = reader({ app: opening }, { onError() {} });
  await opening;
  expect(await read('status')).toContain('await openApp first');
});
