import { expect, it, onTestFinished, vi } from 'vitest';
import { Jobs } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Queue } from '../../../src/services/jobs/queue.ts';
import { JOB_ENGINES } from '../../../src/tools/cli/jobs/connect.ts';
import { ModelEngine } from '../../services/jobs/model-engine.ts';
import { quorate } from './in-process.ts';
import { quiet } from './jobs-command-cases.ts';

/** Creates an in-memory queue and mocks the command's connection to use it. */
async function mailWith(ids: string) {
  const jobs = new Jobs(new ModelEngine(new VirtualClock()), quiet);
  jobs[Symbol.asyncDispose] = () => Promise.resolve(); // stay open for the next command
  const connect = vi.spyOn(JOB_ENGINES, 'members').mockResolvedValue(jobs);
  onTestFinished(() => {
    connect.mockRestore();
    return jobs.close();
  });
  const queue = jobs.queue('mail', { maxAttempts: 1 });
  await queue.addMany([...ids].map((id) => ({ id, input: id })));
  return queue;
}

const call = (line: string) => quorate('jobs', ...line.split(' '), '--member', 'a=mock');

it('`jobs add` applies the job options, and requires --create for an unknown queue', async () => {
  await mailWith('a');
  const add = 'add new 7 --id x --key k --priority 5';
  expect((await call(add)).code).toBe(1);
  expect((await call(`${add} --create`)).out).toBe('added x\n');
  expect((await call(add)).out).toContain('nothing was added');
  expect(JSON.parse((await call('show new x --json')).out)).toMatchObject({ input: 7, key: 'k', priority: 5 });
});

it('`quorate jobs` pauses and resumes a queue', async () => {
  const queue = await mailWith('abc');
  await call('pause mail');
  expect((await call('queues')).out).toMatch(/\nmail +3 +0 +0 +0 +0 .*paused\n$/);
  await call('resume mail');
  expect((await queue.counts()).isPaused).toBe(false);
});

it('`jobs retry` and `jobs remove` affect only the given jobs, and `jobs list` honours --limit', async () => {
  const queue = await mailWith('abcdefg');
  const worker = queue.work(() => Promise.reject(new Error('no address')));
  await Promise.allSettled([...'abcdefg'].map((id) => queue.result(id)));
  await worker.close();
  await call('retry mail a c e');
  await call('remove mail b d f');
  expect(await queue.counts()).toMatchObject({ waiting: 3, dead: 1 });
  const { out, error } = await call('list mail --limit 3');
  expect([out.match(/dead|waiting/g), error]).toEqual([
    ['dead', 'waiting', 'waiting'],
    expect.stringContaining('raise --limit'),
  ]);
  expect((await call('retry mail --all')).out).toBe('retried 1 job\n');
});

it('`jobs queues` shows all queues, or only the specified queue', async () => {
  await mailWith('abc');
  await call('add new 1 --create');
  expect((await call('queues')).out).toMatch(/oldest\nmail +3( +0){4}\nnew +1( +0){4}\n$/);
  expect(JSON.parse((await call('queues new --json')).out)).toMatchObject({ name: 'new', waiting: 1 });
});

it('`quorate jobs` shows the schedules of a queue', async () => {
  await (await mailWith('a')).schedule('digest', { everyMs: 60_000 });
  expect((await call('schedules')).out).toMatch(/\nmail +digest +every 60 s +\S+Z +0 +0\n$/);
});

it('`jobs list` fetches all pages, and does not warn when --limit is not reached', async () => {
  const queue = await mailWith('abc');
  const first = await queue.list('waiting', { limit: 2 });
  const list = vi.spyOn(Queue.prototype, 'list').mockResolvedValueOnce(first);
  onTestFinished(() => list.mockRestore());
  const { out, error } = await call('list mail --state waiting --limit 1001');
  expect([out.match(/^\w\b/gm)?.sort(), error]).toEqual([['a', 'b', 'c'], '']);
  expect(list.mock.calls.map(([, options]) => options?.limit)).toEqual([1000, 999]);
});

it('`jobs show` fails with `not-found` for an unknown job', async () => {
  await mailWith('a');
  const { code, out } = await call('show mail b --json');
  expect([code, JSON.parse(out)]).toMatchObject([1, { ok: false, code: 'not-found' }]);
});

it('`quorate jobs --json` prints a driver error as JSON and exits with 1', async () => {
  await mailWith('a');
  vi.mocked(JOB_ENGINES.members).mockRejectedValue(new Error('broken'));
  const { code, out } = await call('queues --json');
  expect([code, JSON.parse(out)]).toMatchObject([1, { code: 'error', message: 'broken' }]);
});
