import { expect, it, onTestFinished, vi } from 'vitest';
import { deferred } from '../../../../src/base/waiting/index.js';
import { Jobs } from '../../../../src/entries/jobs.js';
import { RedisConnections } from '../../../../src/io/redis/connections.js';
import { checkScriptOptions } from '../../../../src/io/redis/script-client.js';
import { RedisJobEngine } from '../../../../src/services/jobs/redis/engine.js';
import { nextTurn } from '../../../support/next-turn.js';
import { spinUntil } from '../../../support/until.js';

const ROW = ['a', null, 0, 'running', 1, 1, 0, 0, 0, null, 0, '1', '{}', null, null, null, null];
const NO_JOBS = [[], [[], null]];
const IDLE_REPLIES = { exchange: NO_JOBS, sweep: 0, due_schedules: [0, [], null] };

/** Starts an idle worker. From then on, adds and claims stay unanswered until `answer` is called. */
async function openIdleWorker(handler = () => {}) {
  const held: { name: string; resolve: (reply: unknown) => void }[] = [];
  let isHolding = false;
  vi.spyOn(RedisConnections.prototype, 'listen').mockReturnValue();
  vi.spyOn(RedisConnections.prototype, 'run').mockImplementation(async ([name]) => {
    if (!isHolding || (name !== 'add' && name !== 'exchange')) return IDLE_REPLIES[name as string];
    const { promise, resolve } = deferred<unknown>();
    held.push({ name, resolve });
    return promise;
  });
  const engine = new RedisJobEngine(class {} as never, checkScriptOptions({ url: 'redis://unused.invalid' }));
  const jobs = new Jobs(engine, { log: () => {} });
  jobs.queue('q').work(handler);
  const settle = async () => {
    for (let turn = 0; turn < 10; turn++) await nextTurn();
  };
  await settle();
  isHolding = true;
  function answer(claimed: unknown = NO_JOBS) {
    isHolding = false;
    for (const { name, resolve } of held) resolve(name === 'add' ? [1] : claimed);
  }
  onTestFinished(async () => {
    answer();
    await jobs.close();
    vi.restoreAllMocks();
  });
  return { jobs, answer, sent: () => settle().then(() => held.map(({ name }) => name)) };
}

it('an idle worker sends its claim behind an add of its own client, without waiting for the reply', async () => {
  const { jobs, sent } = await openIdleWorker();
  void jobs.queue('q').add(1);
  expect(await sent()).toEqual(['add', 'exchange']);
});

it.each([
  ['is delayed', 'q', { delayMs: 60_000 }],
  ['has a start time', 'q', { runAt: Date.now() + 60_000 }],
  ['is for another queue', 'other', {}],
])('an idle worker sends no claim if the added job %s', async (_, queue, options) => {
  const { jobs, sent } = await openIdleWorker();
  void jobs.queue(queue).add(1, options);
  expect(await sent()).toEqual(['add']);
});

it('`add` resolves before the handler starts, even if both replies arrive together', async () => {
  const events: string[] = [];
  const { jobs, sent, answer } = await openIdleWorker(() => void events.push('handler'));
  void jobs
    .queue('q')
    .add(1)
    .then(() => events.push('added'));
  await sent();
  answer([[], [[ROW], null]]);
  await spinUntil(() => events.length === 2);
  expect(events).toEqual(['added', 'handler']);
});
