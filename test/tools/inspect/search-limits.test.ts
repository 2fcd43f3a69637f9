import { describe, expect, it, vi } from 'vitest';
import { FinalError, saga } from 'quorate/transaction';
import { runRetriesNow } from '../../../src/services/jobs/operate.ts';
import { drive } from '../../services/jobs/drive.ts';
import { openIncident } from './incident.ts';

const BACKOFF = { backoffMs: 3_600_000, maxBackoffMs: 3_600_000 };
const fail = () => Promise.reject(new Error('down'));
const many = (length: number, options: object = {}) => Array.from({ length }, (_, input) => ({ input, ...options }));

/** Creates the job `retried` of the key `k`, which waits for a retry. */
async function withRetry() {
  const incident = await openIncident();
  const mail = incident.app.jobs.queue('mail', BACKOFF);
  await mail.add(0, { id: 'retried', key: 'k' });
  const worker = mail.work(fail);
  await incident.runSeconds(1);
  await worker.close();
  return { ...incident, mail };
}

describe('a search for the jobs of a key', () => {
  it('does not miss a job silently that dies during the search', async () => {
    const { app, mail, view } = await withRetry();
    const list = app.jobs.engine.list.bind(app.jobs.engine);
    vi.spyOn(app.jobs.engine, 'list').mockImplementationOnce(async (...args) => {
      const page = await list(...args);
      await mail.cancel(['retried']);
      return page;
    });
    expect(await view('jobs/find?id=k')).toMatchObject({
      matches: [],
      unsearched: ["the key's jobs in mail that changed state meanwhile"],
    });
  });

  it('finds a retry that starts during the search', async () => {
    const { app, mail, view, runSeconds } = await withRetry();
    const list = app.jobs.engine.list.bind(app.jobs.engine);
    const spy = vi.spyOn(app.jobs.engine, 'list').mockImplementation(async (queue, range, options) => {
      const page = await list(queue, range, options);
      if (range.state !== 'running') return page;
      spy.mockRestore();
      await mail.runNow(['retried']);
      mail.work(({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
      await runSeconds(1);
      return page;
    });
    expect(await view('jobs/find?id=k')).toMatchObject({
      matches: [{ job: { state: 'running' } }],
      unsearched: [],
    });
  });

  it('finds a retry that is due, behind the unstarted jobs of its key', async () => {
    const { mail, view } = await withRetry();
    await mail.addMany(many(40, { key: 'k' }));
    await mail.runNow(['retried']);
    const { matches, unsearched } = await view('jobs/find?id=k');
    expect([matches.length, matches.at(-1).job.id]).toEqual([26, 'retried']);
    expect(unsearched).toEqual(["the key's waiting jobs in mail after the first 25"]);
  });

  it('says so if a retry is beyond the scan', async () => {
    const { mail, view } = await withRetry();
    await mail.addMany(many(5001, { delayMs: 60_000 }));
    expect((await view('jobs/find?id=k')).unsearched).toContain('the delayed jobs of mail after the first 5,000');
  });

  it('says so if there are too many matches, and keeps equal ids of different queues', async () => {
    const { app, view } = await openIncident();
    const mail = app.jobs.queue('mail');
    await mail.cancel((await mail.addMany(many(30, { key: 'k' }))).map(({ id }) => id));
    for (const name of ['a', 'b']) await app.jobs.queue(name).add(0, { id: 'same', key: 'k' });
    expect(await view('jobs/find?id=k')).toMatchObject({
      matches: { length: 27 },
      unsearched: ['the dead jobs of mail after the newest 25'],
    });
  });
});

it('an engine without indexes finds a key, and runs only the retries that are not due', async () => {
  const { app, clock, mail, view, runSeconds } = await withRetry();
  await mail.add(0, { id: 'due' });
  const worker = mail.work(fail);
  await runSeconds(1);
  await worker.close();
  await mail.runNow(['due']);
  Object.assign(app.jobs.engine, { listKey: undefined, browse: undefined });
  expect(await view('jobs/find?id=k')).toMatchObject({
    matches: [{ job: { id: 'retried' } }],
    unsearched: [],
  });
  const runNow = vi.spyOn(mail, 'runNow');
  await drive(clock, runRetriesNow(app.jobs, mail, { clock }), 1000);
  expect(runNow.mock.calls.map(([ids]) => ids)).toEqual([['retried']]);
});

it('a search says which dead letters and sagas it left out', async () => {
  const { app, view, runSeconds } = await openIncident();
  const refuse = () => Promise.reject(new FinalError('no'));
  const order = saga('order', async (step) => step('charge', () => {}, { undo: refuse }).then(refuse));
  app.sagas.work([order]);
  const orders = app.streams.stream('orders', { partitions: 1 });
  orders.consume('g', fail, { from: 'start', maxAttempts: 1 });
  for (let data = 0; data < 30; data++)
    await Promise.all([orders.append({ key: 'ann', data }), app.sagas.start(order, `ann/${data}`)]);
  await runSeconds(5);
  expect(await view('streams/find?id=ann')).toMatchObject({
    matches: { length: 25 },
    isComplete: false,
    unsearched: ['the dead letters of g of orders after the oldest 25'],
  });
  for (let id = 30; id < 60; id++) await app.sagas.start(order, `ann/${id}`);
  await runSeconds(5);
  expect((await view('sagas/find?id=ann')).unsearched).toContain('the stuck sagas with a longer id, after 25 matches');
});

it('a search reads one page after the position of a group, and says that there are more', async () => {
  const { app, view, runSeconds } = await openIncident();
  const orders = app.streams.stream('orders', { partitions: 1 });
  const consumer = orders.consume('g', () => {}, { from: 'start' });
  await runSeconds(1);
  await consumer.close();
  for (const name of ['order', 'refund'])
    await orders.append(Array.from({ length: 800 }, (_, data) => ({ id: `${name}-${data}`, data })));
  const unsearched = ['the later records that g of orders has yet to handle'];
  expect(await view('streams/find?id=order-7')).toMatchObject({ matches: [{ pending: { offset: 7 } }], unsearched });
  expect(await view('streams/find?id=refund-700')).toEqual({ matches: [], isComplete: false, unsearched });
});

it('a search finds a stuck record whose key was shortened, and a saga with its latest stack', async () => {
  const { app, view, runSeconds } = await openIncident();
  const [key, orders] = ['k'.repeat(200), app.streams.stream('orders', { partitions: 1 })];
  await orders.append({ key, id: '"'.repeat(200), data: 0 });
  orders.consume('g', () => Promise.reject(new Error('"'.repeat(900))), { from: 'start', maxAttempts: Infinity });
  let message = 'first';
  const order = saga('order', (step) => step('charge', () => Promise.reject(new Error(message)), { pivot: true }));
  app.sagas.work([order]);
  await app.sagas.start(order, 'a');
  await runSeconds(120);
  expect((await view(`streams/find?id=${key}`)).matches).toMatchObject([
    { stuck: { key: expect.stringMatching(/…$/) } },
  ]);
  message = 'second';
  await runSeconds(180);
  expect((await view('sagas/transaction?id=a')).stack).toMatch(/^Error: second/);
});
