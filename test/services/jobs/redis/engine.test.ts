import { expect, it, onTestFinished, vi } from 'vitest';
import { RedisJobEngine } from '../../../../src/services/jobs/redis/engine.ts';
import { mockEvictionPolicy, mockScript } from '../../engine-client/mocked-script.ts';

function open() {
  const script = mockScript();
  const engine = new RedisJobEngine(script.Redis, script.settings);
  onTestFinished(() => engine.close());
  return { ...script, engine, sent: () => script.run.mock.lastCall![0].join() };
}

const JOB = { queue: 'q', id: 'a', key: 'k', priority: 2, input: 'in', meta: 'meta' };

it('`add` sends each job before its children, at any depth', async () => {
  const { run, engine, sent, options } = open();
  const leaf = { ...JOB, delayMs: 3, runAt: 4, maxJobs: 5, children: null };
  const middle = { ...leaf, id: 'b', children: { group: 'h', jobs: [{ ...leaf, id: 'c' }] } };
  const root = { ...leaf, children: { group: 'g', jobs: [middle, { ...leaf, id: 'd' }] } };
  run.mockResolvedValue([1, null]);
  expect(await engine.add([root, { ...leaf, id: 'e' }], options)).toEqual([true, false]);
  expect(sent().replaceAll('k,2,in,meta,3,4,5', '*')).toBe('add,q,a,*,g,2,q,b,*,h,1,q,c,*,,0,q,d,*,,0,q,e,*,,0');
  expect(run.mock.lastCall![1]).toBe(options.signal);
});

it.each([
  [{}, ',,,1,,'],
  [
    { concurrency: 2, rate: { limit: 3, windowMs: 4 }, keyConcurrency: 5, keyRate: { limit: 6, windowMs: 7 } },
    '2,3,4,5,6,7',
  ],
])('`claim` encodes the limits %j as script arguments', async (limits, text) => {
  const { run, engine, sent } = open();
  run.mockResolvedValue([[], null]);
  await engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 8, ttlMs: 9, limits });
  expect(sent()).toBe(`exchange,q,0,c,8,9,${text}`);
});

it('`claim` parses every field of the claimed jobs', async () => {
  const { run, engine } = open();
  run.mockResolvedValue([
    [],
    [[0, 1].map((lost) => ['a', 'k', 2, 'running', 3, 4, 5, 6, 7, 8, lost, 'in', 'meta', 'p', 'c', 'o']), 40],
  ]);
  const job = { ...JOB, state: 'running', attempts: 3, token: 4, children: 5, addedAt: 6, runAt: 7, finishedAt: 8 };
  const jobs = [false, true].map((wasLost) => ({ ...job, progress: 'p', checkpoint: 'c', outcome: 'o', wasLost }));
  expect(await engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 8, ttlMs: 9, limits: {} })).toEqual({
    jobs,
    nextInMs: 40,
  });
});

it("`settle` encodes each job's duration, progress, checkpoint and outcome separately", async () => {
  const { run, engine, sent } = open();
  run.mockResolvedValue([[1, 'dead', null], null]);
  const answers = await engine.settle('q', [
    { id: 'a', claim: 'x', type: 'renew', ttlMs: 30, progress: 'p' },
    { id: 'b', claim: 'y', type: 'retry', delayMs: 7, isUncounted: true, checkpoint: 'c' },
    { id: 'c', claim: 'z', type: 'done', outcome: 'o' },
  ]);
  expect(answers).toEqual([true, true, false]);
  expect(sent()).toBe('exchange,q,3,a,x,renew,30,0,p,,,b,y,retry,7,1,,c,,c,z,done,0,0,,,o');
});

it.each([0, 1])('`counts` parses a reply with the pause flag %i', async (paused) => {
  const { run, engine } = open();
  run.mockResolvedValue([2, 3, 4, 5, 6, 7, paused]);
  expect(await engine.counts('q')).toEqual({
    waiting: 2,
    running: 3,
    done: 4,
    dead: 5,
    delayed: 6,
    oldestMs: 7,
    isPaused: paused === 1,
  });
});

it('`sweep` sends `maxAgeMs` and `maxCount` to the script', async () => {
  const { engine, sent } = open();
  await engine.sweep('q', { state: 'dead', maxAgeMs: 70, maxCount: 3 });
  expect(sent()).toBe('sweep,q,dead,70,3');
});

it.each([1, null])('`changeSchedule` converts the reply %s to a boolean', async (answer) => {
  const { run, engine, sent } = open();
  run.mockResolvedValue(answer);
  expect(await engine.changeSchedule('q', { name: 'n', expected: 'old', text: 'new', dueAt: 5, jobs: [] })).toBe(
    answer === 1,
  );
  expect(sent()).toBe('change_schedule,q,n,old,new,5');
});

it.each([
  ['ready q', 1],
  [null, 1],
  ['ready q2', 0],
  ['finished q', 0],
])('the message %s wakes a worker %i times', (message, times) => {
  const { publish, engine } = open();
  const wake = vi.fn();
  engine.watch('q', 'ready', wake);
  publish(message);
  expect(wake).toHaveBeenCalledTimes(times);
});

it.each([
  ['QUEUEFULL 25 a.b', 'queue-full'],
  ['OOM command', 'queue-full'],
  ['KEYSLOST k', 'wrong-server'],
  ['OTHERFORMAT k', 'wrong-server'],
])('the Redis engine maps the script error %s to %s', async (words, code) => {
  const { run, engine } = open();
  run.mockRejectedValueOnce(new Error(words));
  await expect(engine.add([])).rejects.toMatchObject({ code });
});

it('`add` evicts completed jobs in growing batches while Redis is out of memory', async () => {
  const { run, engine } = open();
  for (let round = 0; round < 7; round++) run.mockRejectedValueOnce(new Error('OOM command')).mockResolvedValueOnce(1);
  await engine.add([]);
  const rounds = [8, 16, 32, 64, 128, 256, 256].flatMap((count) => ['add', `make_room,${count}`]);
  expect(run.mock.calls.map(([args]) => args.join())).toEqual([...rounds, 'add']);
});

it('`add` evicts no completed jobs when the queue has reached `maxJobs`', async () => {
  const { run, engine } = open();
  run.mockRejectedValueOnce(new Error('QUEUEFULL 2 q'));
  await expect(engine.add([])).rejects.toThrow('2 unfinished');
  expect(run).toHaveBeenCalledOnce();
});

it('a watcher for cancellations is woken only by `cancelled` messages', () => {
  const { publish, engine } = open();
  const wake = vi.fn();
  engine.watchControl('q', 'cancelled', wake);
  for (const message of ['cancelled q', 'schedules q', 'cancelled q', 'ready q']) publish(message);
  expect(wake).toHaveBeenCalledTimes(2);
});

const UPSERTED = { ...JOB, delayMs: 3, runAt: 4, maxJobs: 5, children: null, ifWaiting: 'keep' } as const;
const ROW = ['a', 'k', 2, 'dead', 3, 4, 5, 6, 7, 8, 0, 'in', 'meta'];
const READ = expect.objectContaining(JOB);

it.each<[string, (engine: RedisJobEngine, options: { signal: AbortSignal }) => Promise<unknown>, unknown, unknown]>([
  ['get,q,a', (engine, options) => engine.get('q', 'a', options), ROW, READ],
  ['get,q,b', (engine, options) => engine.get('q', 'b', options), null, null],
  [
    'list,q,dead,x,7',
    (engine, options) => engine.list('q', { state: 'dead', after: 'x', limit: 7 }, options),
    [[ROW], 'y'],
    { jobs: [READ], next: 'y' },
  ],
  [
    'child_outcomes,q,a,3',
    (engine, options) => engine.childOutcomes('q', 'a', 3, options),
    [['dead', 'o']],
    [{ state: 'dead', outcome: 'o' }],
  ],
  [
    'get,q,c',
    (engine, options) => engine.get('q', 'c', options),
    [...ROW, null, null, 'o', 'removed'],
    expect.objectContaining({ cancelled: 'removed' }),
  ],
  ['upsert,keep,q,a,k,2,in,meta,3,4,5,,0', (engine, options) => engine.upsert('q', [UPSERTED], options), ['b'], ['b']],
  [
    'exchange,q,0',
    (engine, options) => engine.exchange('q', [], null, options),
    [[1, 'dead', null], null],
    { answers: [true, 'dead', false], claimed: null },
  ],
  [
    'cancel,q,dead,a,b,c',
    (engine, options) => engine.cancel('q', ['a', 'b', 'c'], 'dead', options),
    [1, 'marked', null],
    [true, 'marked', false],
  ],
  ['run_now,q,b,a', (engine, options) => engine.runNow('q', ['b', 'a'], options), [null, 1], [false, true]],
  [
    'list_key,q,k,x,7',
    (engine, options) => engine.listKey('q', { key: 'k', after: 'x', limit: 7 }, options),
    [2, [ROW], 'y'],
    { started: 2, jobs: [READ], next: 'y' },
  ],
  [
    'stalls,q',
    (engine, options) => engine.stalls('q', options),
    [9, 8, 1, ['k', 7]],
    { now: 9, firstLeaseEndsAt: 8, isRateLimited: true, blocked: { key: 'k', dueAt: 7 } },
  ],
  [
    'list_schedules,q,m,7',
    (engine, options) => engine.listSchedules('q', { after: 'm', limit: 7 }, options),
    [9, [['n', 't']], 3],
    { now: 9, schedules: [{ name: 'n', text: 't' }], count: 3 },
  ],
  [
    'due_schedules,q,7',
    (engine, options) => engine.dueSchedules('q', 7, options),
    [9, [['n', 't']], 12],
    { now: 9, schedules: [{ name: 'n', text: 't' }], nextAt: 12 },
  ],
  ['queues', (engine, options) => engine.queues(options), ['q'], ['q']],
  ['set_paused,q,1', (engine, options) => engine.setPaused('q', true, options), null, undefined],
  ['set_paused,q,0', (engine, options) => engine.setPaused('q', false, options), null, undefined],
  ['retry,q,b,a', (engine, options) => engine.retry('q', ['b', 'a'], options), [null, 1], [false, true]],
  ['remove,q,b,a', (engine, options) => engine.remove('q', ['b', 'a'], options), [1, null], [true, false]],
  [
    'schedules,q,n',
    (engine, options) => engine.schedules('q', 'n', options),
    [9, [['n', 't']]],
    { now: 9, schedules: [{ name: 'n', text: 't' }] },
  ],
])(
  "the Redis engine sends the command %s with the caller's signal, and parses the reply",
  async (text, call, reply, result) => {
    const { run, engine, sent, options } = open();
    run.mockResolvedValue(reply);
    expect(await call(engine, options)).toEqual(result);
    expect(sent()).toBe(text);
    expect(run.mock.lastCall![1]).toBe(options.signal);
  },
);

it.each(['add', 'upsert'] as const)('`%s` sends no job to a Redis that may evict it', async (method) => {
  const { run, engine } = open();
  mockEvictionPolicy();
  await engine.findRisks();
  run.mockClear();
  const job = { ...JOB, delayMs: 0, runAt: 0, maxJobs: 5, children: null };
  const write = () => (method === 'add' ? engine.add([job]) : engine.upsert('q', [{ ...job, ifWaiting: 'keep' }]));
  await expect(write()).rejects.toMatchObject({ code: 'wrong-server' });
  await expect(write()).rejects.toMatchObject({ code: 'wrong-server' });
  expect(run).not.toHaveBeenCalled();
});
