import { expect, it } from 'vitest';
import { inspect, type InspectOptions } from 'quorate/inspect';
import { saga } from 'quorate/transaction';
import { TOKEN } from './ask.ts';
import { openIncident } from './incident.ts';

const DEAD = ['DEAD-DATA', 'DEAD-HEADER', 'DEAD-INPUT'];
const LIVE = ['JOB-INPUT', 'JOB-RESULT', 'SAGA-EVENT', 'SAGA-INPUT', 'SAGA-RESULT', 'SAGA-STEP', 'STUCK-DATA'];
const fail = () => Promise.reject(new Error('down'));

it.each<[InspectOptions, string[]]>([
  [{ token: TOKEN }, [...DEAD, ...LIVE]],
  [{ token: TOKEN, payloads: 'dead' }, DEAD],
  [{ token: TOKEN, payloads: 'none' }, []],
  [{ token: false }, []],
  [{ token: false, payloads: 'dead' }, DEAD],
])('with the options %j, the routes show the payloads %j', async (options, expected) => {
  const { app, get, runSeconds } = await openIncident(options);
  const mail = app.jobs.queue('mail', { maxAttempts: 1 });
  await mail.addMany([
    { id: 'done', input: 'JOB-INPUT' },
    { id: 'dead', input: 'DEAD-INPUT' },
  ]);
  mail.work(({ id }) => (id === 'dead' ? fail() : 'JOB-RESULT'));
  const order = saga('order', async (step, _: string) => {
    await step('reserve', () => 'SAGA-STEP');
    return step.event('paid').then(() => 'SAGA-RESULT');
  });
  app.sagas.work([order]);
  for (const id of ['open', 'ended']) await app.sagas.start(order, id, 'SAGA-INPUT');
  await app.sagas.send('ended', 'paid', 'SAGA-EVENT');
  await app.streams.stream('a').append({ id: 'r', data: 'DEAD-DATA', headers: { note: 'DEAD-HEADER' } });
  app.streams.stream('a').consume('g', fail, { from: 'start', maxAttempts: 1 });
  await app.streams.stream('b').append({ data: 'STUCK-DATA' });
  app.streams.stream('b').consume('g', fail, { from: 'start', maxAttempts: Infinity });
  await runSeconds(90);

  const views = [
    ...['jobs?queue=mail&state=dead', 'job?queue=mail&id=done', 'job?queue=mail&id=dead'].map((path) => `jobs/${path}`),
    ...['transactions?state=open', 'transaction?id=open', 'transaction?id=ended'].map((path) => `sagas/${path}`),
    ...['dead-letters?stream=a', 'dead-letter?id=r&stream=a', 'group?stream=b'].map(
      (path) => `streams/${path}&group=g`,
    ),
  ];
  const shown = new Set<string>();
  for (const path of ['/status', '/overview', ...views.map((view) => `/views/${view}`)]) {
    const { status, json } = await get(path);
    expect(status, path).toBe(200);
    for (const [payload] of JSON.stringify(json).matchAll(/[A-Z]+-[A-Z]+/g)) shown.add(payload);
  }
  expect([...shown].sort()).toEqual(expected);
});

it.each([
  ['all', 'unless you also set token'],
  ['some', "'all', 'dead' or 'none'"],
])('without a token, `payloads: %j` is refused', (payloads, message) => {
  expect(() => inspect({}, { payloads: payloads as never })).toThrow(message);
});
