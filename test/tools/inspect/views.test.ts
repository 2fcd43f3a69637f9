import { describe, expect, it, onTestFinished } from 'vitest';
import { inspect } from 'quorate/inspect';
import { FinalError, saga } from 'quorate/transaction';
import { INTERNALS } from '../../../src/core/copies.ts';
import { partsOf } from '../../../src/services/app/create-app.ts';
import { QueuesFixture } from '../queues.ts';
import { ask } from './ask.ts';
import { openIncident } from './incident.ts';

const ids = Array.from({ length: 30 }, (_, index) => `id/${index + 10}`);
const fail = (message = 'down') => Promise.reject(new Error(message));

describe('job views', () => {
  it('page through all dead jobs', async () => {
    const { app, pages, runSeconds } = await openIncident();
    const mail = app.jobs.queue('mail', { maxAttempts: 1 });
    await mail.addMany(ids.map((id) => ({ id, input: 1 })));
    mail.work(() => fail());
    await runSeconds(2);
    const found = await pages('jobs/jobs?queue=mail&state=dead', 'jobs');
    expect([found.length, found.flat().sort()]).toEqual([2, ids]);
  });

  it('list only the jobs that are not due as delayed', async () => {
    const { app, pages } = await openIncident();
    await app.jobs.queue('mail').addMany([
      { id: 'now', input: 1 },
      { id: 'later', input: 1, delayMs: 5000 },
    ]);
    expect(await pages('jobs/jobs?queue=mail&state=delayed', 'jobs')).toEqual([['later']]);
  });

  it('show the input, error and wait reason of a retrying job', async () => {
    const { app, view, runSeconds } = await openIncident();
    const mail = app.jobs.queue('mail', { backoffMs: 600_000 });
    await mail.add('ann', { id: 'a' });
    mail.work(() => fail('x'.repeat(900)));
    await runSeconds(1);
    const expected = { input: '"ann"', attempts: 1, error: 'x'.repeat(900), waitsFor: 'its next attempt' };
    expect(await view('jobs/job?queue=mail&id=a')).toMatchObject(expected);
  });

  it('hide the input and result without a token', async () => {
    const { app, view, runSeconds } = await openIncident({ token: false, payloads: 'dead' });
    await app.jobs.queue('mail').add('private', { id: 'a' });
    app.jobs.queue('mail').work(() => 'private');
    await runSeconds(1);
    expect(await view('jobs/job?queue=mail&id=a')).toMatchObject({ state: 'done', input: null, result: null });
  });

  it('find an id in every queue that has it', async () => {
    const { app, view } = await openIncident();
    for (const queue of 'abc') await app.jobs.queue(queue).add(1, { id: queue === 'b' ? 'other' : 'wanted' });
    expect((await view('jobs/find?id=wanted')).matches).toMatchObject([
      { query: { queue: 'a' } },
      { query: { queue: 'c' } },
    ]);
  });
});

describe('saga views', () => {
  const order = saga('order', async (step, problem: string) => {
    await step('reserve', () => 'private', { undo: () => (problem === 'undo' ? fail('no stock service') : undefined) });
    await step('charge', () => (problem === 'charge' ? fail('no bank') : 7), { undo() {} });
    await step.sleep('cool', 1000);
    await step.event('paid');
    await step('ship', () => Promise.reject(new FinalError('no address', { outcome: 'failed' })));
  });

  async function timelineAfter(problem: string, events: string[] = []) {
    const { app, view, runSeconds } = await openIncident();
    app.sagas.work([order]);
    await app.sagas.start(order, 'o', problem);
    for (const event of events) await app.sagas.send('o', event, 5);
    await runSeconds(120);
    const { timeline } = await view('sagas/transaction?id=o');
    return timeline.map(({ type, name, status, error, value }: Record<string, string>) =>
      `${type} ${name} ${status} ${error}${value}`.trim(),
    );
  }

  it('show the steps, sleeps and open waits in order', async () => {
    expect(await timelineAfter('')).toEqual([
      'step reserve done "private"',
      'step charge done 7',
      'sleep cool done',
      'wait paid pending',
    ]);
  });

  it('show the error of a retrying step, and an event that is not read yet', async () => {
    expect((await timelineAfter('charge', ['paid'])).slice(1)).toEqual([
      expect.stringMatching(/^step charge retrying .*no bank/),
      'event paid unread 5',
    ]);
  });

  it('show which compensation keeps failing', async () => {
    expect((await timelineAfter('undo', ['paid'])).slice(3)).toEqual([
      'wait paid done',
      'event paid read 5',
      'step ship failed no address',
      'compensation charge done',
      'compensation reserve retrying',
    ]);
  });

  it('show the compensations of an aborted saga', async () => {
    expect((await timelineAfter('', ['paid'])).slice(6)).toEqual([
      'compensation charge done or settled',
      'compensation reserve done or settled',
    ]);
  });

  it('show each event after the wait that read it, in whatever order the store returns records', async () => {
    const { app, view, runSeconds } = await openIncident();
    const cart = saga('cart', async (step) => {
      await step.event('item');
      await step.event('item');
      await step.select({ events: ['pay', 'cancel'] });
    });
    app.sagas.work([cart]);
    await app.sagas.start(cart, 'c', undefined);
    for (const [index, name] of ['item', 'item', 'pay'].entries())
      await app.sagas.send('c', name, index, { id: `${index}` });
    await runSeconds(5);
    const store = app.sagas.operator[INTERNALS]!.store;
    const stored = (await store.get('c'))!;
    store.get = async () => ({ ...stored, steps: [...stored.steps].reverse() });
    const { timeline } = await view('sagas/transaction?id=c');
    expect(
      timeline.map(({ name, status, value }: Record<string, string>) => (value ? `${status} ${value}` : name)),
    ).toEqual(['item', 'read 0', 'item', 'read 1', 'pay or cancel', 'read 2']);
  });

  it('link a parent and its child', async () => {
    const { app, view, runSeconds } = await openIncident();
    const ship = saga('ship', (step) => step.select({ events: ['collected'] }));
    const parent = saga('parent', (step) => step.child('ship', ship));
    app.sagas.work([parent, ship]);
    await app.sagas.start(parent, 'p');
    await runSeconds(3);
    expect(await view('sagas/transaction?id=p')).toMatchObject({ openChildren: 1, timeline: [{ child: 'p/ship' }] });
    expect(await view('sagas/transaction?id=p/ship')).toMatchObject({ parent: { id: 'p' } });
  });

  it('hide inputs and step results without a token', async () => {
    const { app, get, runSeconds } = await openIncident({ token: false, payloads: 'dead' });
    app.sagas.work([order]);
    await app.sagas.start(order, 'o', 'private');
    await runSeconds(5);
    for (const path of ['transaction?id=o', 'transactions?state=open']) {
      const { text } = await get(`/views/sagas/${path}`);
      expect([text.includes('paid'), text.includes('private')]).toEqual([true, false]);
    }
  });

  it('page through the sagas in a process without a coordinator', async () => {
    const { app, pages, get } = await openIncident();
    for (const id of ids) await partsOf(app)!.engine.transactions!.create({ id, name: 'order', input: '', dueInMs: 0 });
    expect(await pages('sagas/transactions?state=open', 'transactions')).toEqual([ids.slice(0, 25), ids.slice(25)]);
    expect((await get('/overview')).json.status.parts.sagas.status.store.counts).toMatchObject([{ open: 30 }]);
    expect(partsOf(app)!.coordinator).toBeUndefined();
  });
});

describe('stream views', () => {
  it('page through dead letters, and find one by its id', async () => {
    const { app, view, pages, runSeconds } = await openIncident();
    const orders = app.streams.stream('orders');
    await orders.append(ids.map((id) => ({ id, key: 'k', data: id })));
    orders.consume('mail', () => fail(), { maxAttempts: 1 });
    await runSeconds(5);
    expect(await pages('streams/dead-letters?stream=orders&group=mail', 'letters')).toEqual([
      ids.slice(0, 25),
      ids.slice(25),
    ]);
    const [{ query }] = (await view('streams/find?id=id/39')).matches;
    expect(await view(`streams/${query.view}?${new URLSearchParams(query)}`)).toMatchObject({
      data: '"id/39"',
      error: 'down',
    });
  });

  it.each([
    ['with its data', undefined, '7'],
    ['without its data if no token is set', { token: false } as const, null],
  ])('show a stuck record %s', async (_, options, data) => {
    const { app, view, runSeconds } = await openIncident(options);
    await app.streams.stream('orders').append({ id: 'a', data: 7 });
    app.streams.stream('orders').consume('mail', () => fail());
    await runSeconds(120);
    expect((await view('streams/group?stream=orders&group=mail')).stuck).toMatchObject([
      { id: 'a', error: 'down', data },
    ]);
  });
});

it.each([
  ['jobs/constructor', 404],
  ['limits/find?id=1', 404],
  ['jobs/job?queue=typo&id=1', 404],
  ['sagas/transaction?id=1', 404],
  ['jobs/jobs?queue=mail&state=lost', 400],
  ['sagas/transactions?state=open&after=x', 400],
  ['jobs/find', 400],
])('a request for /views/%s fails with HTTP status %i', async (path, status) => {
  expect((await (await openIncident()).get(`/views/${path}`)).status).toBe(status);
});

it('a view request requires the token', async () => {
  expect((await ask((await openIncident()).inspection, '/views/jobs/find?id=1')).status).toBe(401);
});

it('finished view requests do not count towards the concurrency limit', async () => {
  const { get } = await openIncident();
  for (let count = 0; count < 20; count++) expect((await get('/views/jobs/find?id=1')).status).toBe(200);
});

it('view requests beyond 16 are rejected as `overloaded` while the engine hangs', async () => {
  const scene = new QueuesFixture();
  scene.before = () => new Promise(() => {});
  const inspection = inspect({ jobs: scene.jobs }, { token: false, clock: scene.clock });
  onTestFinished(() => inspection.close());
  const replies = Promise.all(Array.from({ length: 17 }, () => ask(inspection, '/views/jobs/find?id=1')));
  const codes = (await scene.within(5000, replies)).map(({ json }) => json.error.code);
  expect(codes).toEqual([...Array(16).fill('timeout'), 'overloaded']);
});
