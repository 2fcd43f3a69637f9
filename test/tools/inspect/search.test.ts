import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspect } from 'quorate/inspect';
import { FinalError, saga } from 'quorate/transaction';
import { runRetriesNow } from '../../../src/services/jobs/operate.ts';
import { drive } from '../../services/jobs/drive.ts';
import { QueuesFixture } from '../queues.ts';
import { ask, command } from './ask.ts';
import { openIncident } from './incident.ts';
import { ORDER, startOrderIncident } from './order-incident.ts';

const HOUR_MS = 3_600_000;
const BACKOFF = { backoffMs: HOUR_MS, maxBackoffMs: HOUR_MS };
const fail = () => Promise.reject(new Error('down'));
const many = (length: number, options: object = {}) => Array.from({ length }, (_, input) => ({ input, ...options }));
const stack = expect.stringMatching(/Error: .*\n +at [^]*order-incident\.ts/);

describe('the search', () => {
  it('finds the five problems of an order by its key, with stacks and without payloads', async () => {
    const { app, view, runSeconds } = await openIncident();
    await startOrderIncident(app);
    await runSeconds(150);
    const results = await Promise.all(['jobs', 'streams', 'sagas'].map((part) => view(`${part}/find?id=${ORDER}`)));
    expect(results.flatMap(({ matches }) => matches)).toMatchObject([
      { query: { queue: 'mails' }, job: { state: 'dead', stack } },
      { query: { queue: 'invoices' }, job: { state: 'waiting', isDelayed: true, stack } },
      { query: { group: 'analytics' }, letter: { key: ORDER, stack } },
      { query: { group: 'shipping' }, stuck: { key: ORDER, stack } },
      { saga: { state: 'aborting', stack } },
    ]);
    expect(results.flatMap(({ unsearched }) => unsearched)).toEqual([]);
    expect(JSON.stringify(results)).not.toMatch(/"(input|data|headers|output)"/);
    for (const [part, { query }] of [
      ['streams', results[1].matches[0]],
      ['sagas', results[2].matches[0]],
    ])
      expect(await view(`${part}/${query.view}?${new URLSearchParams(query)}`)).toMatchObject({ stack });
    expect(await view('streams/group?stream=orders&group=shipping')).toMatchObject({ stuck: [{ stack }] });
  });

  it('finds the unstarted jobs of a key behind a long backlog, and says that it left the backlog out', async () => {
    const { app, view } = await openIncident();
    await app.jobs.queue('mail').addMany([...many(5100), { id: 'next', input: 0, key: 'ann' }]);
    expect(await view('jobs/find?id=ann')).toMatchObject({
      matches: [{ job: { id: 'next' } }],
      isComplete: false,
      unsearched: ['the waiting jobs of mail after the first 5,000'],
    });
  });

  it('bounds the scan of dead jobs, and says what it left out', async () => {
    const { app, view } = await openIncident();
    const mail = app.jobs.queue('mail');
    await mail.cancel((await mail.addMany([{ input: 0, key: 'old' }, ...many(5500)])).map(({ id }) => id));
    const list = vi.spyOn(app.jobs.engine, 'list');
    expect(await view('jobs/find?id=old')).toMatchObject({
      matches: [],
      unsearched: ['the dead jobs of mail after the newest 5,000'],
    });
    expect(list.mock.calls.filter(([, { state }]) => state === 'dead')).toHaveLength(5);
  });

  it('returns a partial result instead of a timeout if the engine is slow', async () => {
    const scene = new QueuesFixture();
    await scene.addDeadJobs('mail', [1]);
    scene.before = () => new Promise((resolve) => scene.clock.after(1500, () => resolve(null)));
    const inspection = inspect({ jobs: scene.jobs }, { token: false, clock: scene.clock });
    onTestFinished(() => inspection.close());
    const { json } = await drive(scene.clock, ask(inspection, '/views/jobs/find?id=0'), 10_000);
    expect(json).toMatchObject({ matches: [{ job: { id: '0' } }], unsearched: { length: 5 } });
  });

  it('finds the sagas whose id contains the key', async () => {
    const { app, view, runSeconds } = await openIncident();
    const refuse = () => Promise.reject(new FinalError('no'));
    const order = saga('order', async (step) => step('charge', () => {}, { undo: refuse }).then(refuse));
    app.sagas.work([order]);
    for (const id of ['ann/order-1', 'order-12', 'preorder-1']) await app.sagas.start(order, id);
    await runSeconds(1);
    expect((await view('sagas/find?id=order-1')).matches).toMatchObject([{ query: { id: 'ann/order-1' } }]);
    expect((await view('sagas/find?id=(order')).matches).toEqual([]);
  });
});

it('a saga shows the stack of a failing step until the step succeeds, and is listed as `active`', async () => {
  const { app, view, runSeconds } = await openIncident();
  let isFixed = false;
  const order = saga('order', async (step) => {
    await step('charge', () => (isFixed ? 1 : fail()));
    await step.event('paid');
  });
  app.sagas.work([order]);
  await app.sagas.start(order, 'a');
  await runSeconds(120);
  expect((await view('sagas/transaction?id=a')).stack).toMatch(/^Error: down\n.*search\.test\.ts/);
  isFixed = true;
  await runSeconds(180);
  expect(await view('sagas/transaction?id=a')).toMatchObject({ stack: '', waits: [{ name: 'paid' }] });
  expect((await view('sagas/transactions?state=active')).transactions).toMatchObject([{ id: 'a' }]);
});

describe('running all retries now', () => {
  it('works in batches with progress, and gives each job one attempt', async () => {
    const { app, clock, runSeconds } = await openIncident();
    const mail = app.jobs.queue('mail', BACKOFF);
    await mail.addMany([...many(1500), ...many(5, { delayMs: HOUR_MS })]);
    const handler = vi.fn(fail);
    mail.work(handler, { concurrency: 100 });
    await runSeconds(5);
    const onProgress = vi.fn();
    expect(await drive(clock, runRetriesNow(app.jobs, mail, { clock, onProgress }), 5000)).toBe(1500);
    await runSeconds(5);
    expect([handler.mock.calls.length, onProgress.mock.calls.length]).toEqual([3000, 2]);
  });

  it('is a command of the page', async () => {
    const { app, inspection, runSeconds } = await openIncident();
    await app.jobs.queue('mail', BACKOFF).addMany(many(2));
    app.jobs.queue('mail', BACKOFF).work(fail);
    await runSeconds(1);
    expect((await command(inspection, 'jobs/run-now-all', { queue: 'mail' })).json.result).toEqual({ advanced: 2 });
  });
});
