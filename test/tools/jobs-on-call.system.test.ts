import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspect, type JobsView } from '../../src/entries/inspect.ts';
import { jobMetrics, Metrics } from '../../src/entries/metrics.ts';
import { durationText, examineQueues, problemsOf, type QueueReport } from '../../src/services/jobs/problems.ts';
import { JOB_ENGINES } from '../../src/tools/cli/jobs/connect.ts';
import { quorate } from './cli/in-process.ts';
import { ask, bearer, command, TOKEN } from './inspect/ask.ts';
import { stalledQueues } from './queues.ts';

const blocked = (waitMs: number) => ({ blockedKey: { key: 'k', waitMs } });

it.each([
  [{ unattendedMs: 30_000, ...blocked(60_000), oldestDueMs: 600_000 }, []],
  [{ unattendedMs: 30_001, ...blocked(60_001) }, ['no-worker', 'blocked-key']],
  [{ oldestDueMs: 600_001 }, ['backlog']],
  [{ oldestDueMs: 600_001, ...blocked(600_001) }, ['blocked-key']],
  [{ isPaused: true, ...blocked(60_001), overdueSchedule: { name: 's', overdueMs: 1 } }, ['overdue-schedule']],
  [{ unattendedMs: 30_001, overdueSchedule: { name: 's', overdueMs: 1 } }, ['no-worker', 'overdue-schedule']],
])('a queue with %j has the problems %j', (found, reasons) => {
  const report = { blockedKey: null, overdueSchedule: null, ...found } as QueueReport;
  expect(problemsOf(report).map(({ reason }) => reason)).toEqual(reasons);
});

it('`durationText` switches to minutes at 2 min and to hours at 2 h', () => {
  expect([119_000, 120_000, 7_140_000, 7_200_000].map(durationText)).toEqual(['119 s', '2 min', '119 min', '2 h']);
});

it.each([
  ['is the 1,000th', 999, undefined],
  ['is beyond the first 1,000 but in the due-time index', 1000, 0],
])('`examineQueues` finds an overdue schedule that %s', async (_, before, dueAt) => {
  const { engine } = (await stalledQueues()).jobs;
  const [, late, punctual] = (await engine.schedules('reports', null)).schedules;
  const change = { expected: null, jobs: [] };
  for (let n = 0; n < before; n++) await engine.changeSchedule('big', { ...change, ...punctual!, name: `a${n}` });
  await engine.changeSchedule('big', { ...change, ...late!, dueAt });
  const [big] = await examineQueues(engine, new AbortController().signal);
  expect(big!.overdueSchedule).toEqual({ name: 'b', overdueMs: 80_000 });
});

it('exports a metric for an unattended queue, a blocked key and an overdue schedule', async () => {
  const { jobs, clock } = await stalledQueues();
  const metrics = new Metrics();
  metrics.add(jobMetrics(jobs, { clock }));
  await clock.run(0);
  expect(metrics.render().body.match(/^quorate_jobs_(unattended|blocked|schedule).* [1-9].*/gm)).toEqual([
    'quorate_jobs_unattended_seconds{queue="mail"} 90',
    'quorate_jobs_blocked_seconds{queue="hooks"} 90',
    'quorate_jobs_schedule_overdue_seconds{queue="reports"} 80',
  ]);
});

describe('stalled queues on the inspection page', () => {
  async function inspected() {
    const scene = await stalledQueues();
    const inspection = inspect({ jobs: scene.jobs }, { clock: scene.clock, token: TOKEN });
    onTestFinished(() => inspection.close());
    const look = async () =>
      (await ask(inspection, '/status', { headers: bearer })).json.parts.jobs as { status: JobsView; verdict: object };
    const give = async (name: string, args: object) => (await command(inspection, `jobs/${name}`, args)).json;
    return { ...scene, look, give };
  }

  it('reports the problems and lists the affected queues first', async () => {
    const { jobs, look } = await inspected();
    await jobs.queue('a').cancel((await jobs.queue('a').add(1)).id);
    const { status, verdict } = await look();
    expect(status.queues.map(({ name }) => name)).toEqual(['hooks', 'mail', 'reports', 'a']);
    expect(status.queues[2]!.schedules.map(({ overdueMs }) => overdueMs)).toEqual([70_000, 80_000, undefined]);
    const sentences = /mail has no worker.*hooks has a blocked key.*reports has an overdue schedule/;
    expect(verdict).toEqual({ level: 'warning', verdict: expect.stringMatching(sentences) });
  });

  it('lists jobs with their progress and what they wait for, but without their input', async () => {
    const { status } = await (await inspected()).look();
    expect(status.queues[0]!.jobs).toMatchObject([
      { id: 'slow', state: 'running', progress: '{"page":7}', waitsFor: '' },
      { id: 'failing', waitsFor: 'its next attempt', isDelayed: true, error: 'status 500' },
      { id: 'second', waitsFor: 'an earlier job of its key' },
      { id: 'third', isDelayed: false },
      { id: 'quick', state: 'done' },
    ]);
    expect(JSON.stringify(status)).not.toContain('private');
  });

  it('offers commands that resolve each kind of problem', async () => {
    const { clock, hooks, look, give } = await inspected();
    await give('run-now', { queue: 'hooks', id: 'failing' });
    await clock.run(100);
    await give('cancel', { queue: 'hooks', id: 'failing' });
    await clock.run(100);
    expect(await hooks.get('failing')).toMatchObject({ attempts: 2, error: { code: 'cancelled' } });
    await give('clear', { queue: 'hooks', state: 'dead' });
    expect((await give('clear', { queue: 'mail', state: 'waiting' })).result).toEqual({ removed: 3 });
    for (const name of 'ab') await give('unschedule', { queue: 'reports', name });
    expect((await look()).verdict).toMatchObject({ level: 'well' });
  });
});

describe('stalled queues in quorate jobs', () => {
  async function connected() {
    const scene = await stalledQueues();
    scene.jobs[Symbol.asyncDispose] = () => Promise.resolve(); // stay open for the next command
    const connect = vi.spyOn(JOB_ENGINES, 'members').mockResolvedValue(scene.jobs);
    onTestFinished(() => connect.mockRestore());
    return scene;
  }
  const call = (line: string) => quorate('jobs', ...line.split(' '), '--member', 'a=mock');

  it('reports the problems, but only `jobs check` exits with 1 for them', async () => {
    await connected();
    const problems = expect.stringMatching(
      /^blocked-key: .*90 s.* ann;.*\nno-worker: .*\noverdue-schedule: .* b .*\n$/,
    );
    expect(await call('check')).toEqual({ code: 1, out: problems, error: '' });
    expect(await call('queues')).toEqual({ code: 0, out: expect.stringMatching(/hooks.* 90 s/), error: problems });
    expect((await call('queues --json')).error).toBe('');
    expect((await call('schedules')).out.match(/overdue.*/g)).toEqual(['overdue by 70 s', 'overdue by 80 s']);
    await call('unschedule reports b');
    expect((await call('check reports')).code).toBe(1);
    await call('unschedule reports a');
    expect(await call('check reports')).toMatchObject({ code: 0, out: 'no queue is held up\n' });
  });

  it('shows progress, and what each job of a key waits for', async () => {
    await connected();
    expect((await call('list hooks --state running')).out).toContain('{"page":7}');
    expect((await call('list hooks --key ann')).out).toMatch(/^id.*\nfailing.*next attempt\n(.*of its key\n){2}$/);
    expect((await call('show mail a')).out).toMatch(/waits for +a free worker/);
  });

  it('shows the wait reason only for the first 1,000 listed jobs', async () => {
    await (await connected()).jobs.queue('mail').addMany(Array.from({ length: 998 }, (_, input) => ({ input })));
    expect((await call('list mail --limit 2000')).out.match(/a free worker/g)).toHaveLength(1000);
  });

  it('cancels a running job, and clears only the given state', async () => {
    const { jobs } = await connected();
    await jobs.engine.claim('mail', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 1000, limits: {} });
    expect((await call('cancel mail a b')).out).toBe('cancelled 2 jobs\n');
    expect((await call('show mail a')).out).toContain('its cancelled handler to stop');
    await call('clear mail --state dead');
    expect(await jobs.queue('mail').counts()).toMatchObject({ running: 1, dead: 0, waiting: 1 });
  });

  it.each([
    ['run-now hooks failing slow', 'no waiting job slow: that job is running'],
    ['cancel hooks failing quick', 'no waiting or running job quick: that job is done'],
    ['unschedule reports x', 'no schedule x; known names: a, b, c'],
  ])('refuses %s, and changes nothing', async (line, message) => {
    const { hooks } = await connected();
    const before = await hooks.get('failing');
    expect(await call(line)).toMatchObject({ code: 1, error: expect.stringContaining(message) });
    expect(await hooks.get('failing')).toEqual(before);
  });
});
