import { describe, expect, it, onTestFinished } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import {
  inspect,
  type Inspection,
  type InspectOptions,
  type JobsView,
  type QueueView,
} from '../../../src/entries/inspect.ts';
import { openJobsReplica } from '../../../src/entries/jobs/embedded.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { QueuesFixture } from '../queues.ts';
import { ask, bearer, command, TOKEN } from './ask.ts';

interface JobsPartStatus {
  readonly kind: string;
  readonly status: JobsView;
  readonly verdict: object;
}

class InspectedQueues extends QueuesFixture {
  readonly inspection: Inspection;

  constructor(options: InspectOptions = {}) {
    super();
    this.inspection = inspect({ jobs: this.jobs }, { token: false, payloads: 'dead', clock: this.clock, ...options });
    onTestFinished(() => this.inspection.close());
  }

  async readStatus(): Promise<JobsPartStatus> {
    return (await this.within(450, ask(this.inspection, '/status'))).json.parts.jobs as JobsPartStatus;
  }
}

describe('jobs status', () => {
  it('includes the counts and the dead letters of each queue', async () => {
    const scene = new InspectedQueues();
    expect(await scene.readStatus()).toMatchObject({
      kind: 'jobs',
      status: { queues: [] },
      verdict: { level: 'well' },
    });
    await scene.addDeadJobs('mail', [{ to: 'ann' }]);
    const images = scene.jobs.queue('images');
    await scene.within(1000, images.addMany([{ input: 1 }, { input: 2, delayMs: 60_000 }]));
    await images.pause();
    const { status, verdict } = await scene.readStatus();
    const letter = { id: '0', input: '{"to":"ann"}', attempts: 1, error: 'no such address' };
    expect(status.queues).toMatchObject([
      { name: 'mail', dead: 1, deadLetters: [{ ...letter, stack: expect.stringContaining('queues.ts') }] },
      { name: 'images', waiting: 2, delayed: 1, oldestMs: 1000, isPaused: true, deadLetters: [] },
    ]);
    const sentences = 'The queue mail has dead jobs. The queue images is paused.';
    expect(verdict).toEqual({ level: 'warning', verdict: sentences });
  });

  it('limits the number of queues and dead letters, and truncates long strings', async () => {
    const scene = new InspectedQueues();
    const inputs = Array.from({ length: 11 }, () => 'x'.repeat(3000));
    await scene.addDeadJobs('z0', inputs, new Error('y'.repeat(3000)));
    const [only] = (await scene.readStatus()).status.queues;
    expect(only!.deadLetters).toHaveLength(10);
    const { input, error, stack } = only!.deadLetters[0]!;
    expect([input.length, error.length, stack.length]).toEqual([2001, 2001, 2001]);
    for (let i = 1; i < 10; i++) await scene.addDeadJobs(`z${i}`, inputs);
    for (let i = 0; i < 41; i++) await scene.jobs.queue(`a${i}`).pause();
    const { queues, moreQueues } = (await scene.readStatus()).status;
    expect([queues.length, moreQueues, queues.flatMap(({ deadLetters }) => deadLetters).length]).toEqual([50, 1, 50]);
  });

  it('includes the first 10 schedules of a queue', async () => {
    const scene = new InspectedQueues();
    const mail = scene.jobs.queue('mail');
    const defined = Array.from({ length: 11 }, (_, i) => mail.schedule(`s${i}`, { cron: '0 9 * * *' }));
    await scene.within(1, Promise.all(defined));
    const [{ schedules, moreSchedules }] = (await scene.readStatus()).status.queues as [QueueView];
    expect([schedules.length, moreSchedules]).toEqual([10, 1]);
    expect(schedules[0]).toMatchObject({ name: 's0', when: '0 9 * * * (UTC)', next: Date.UTC(2027, 0, 15, 9) });
  });

  it.each(['as it is', 'as a promise', 'beside its member'])(
    'includes the embedded member when `jobs` is passed %s',
    async (how) => {
      const transport = new MemoryNetwork().transport('a');
      await using jobs = await openJobsReplica({ transport, journal: new MemoryJournal(), members: { a: null } });
      await jobs.member.ready();
      const parts = how === 'beside its member' ? { jobs, own: jobs.member } : { jobs };
      await using inspection = inspect(how === 'as a promise' ? { jobs: Promise.resolve(jobs) } : parts, {
        token: false,
      });
      await jobs.queue('mail').add(1);
      const { clusters } = (await ask(inspection, '/overview')).json;
      expect(clusters).toMatchObject([{ part: 'own' in parts ? 'own' : 'jobs.member', leader: 'a' }]);
      expect((await ask(inspection, '/readyz')).status).toBe(200);
    },
  );

  it('reports the age of the counts and polls less often when the engine is slow', async () => {
    const scene = new InspectedQueues();
    scene.before = () => sleep(scene.clock, 1000);
    const [first] = await Promise.all([scene.readStatus(), ask(scene.inspection, '/status')]);
    expect(first.status.problem).toBe('it has not answered yet');
    await scene.clock.run(1550);
    expect((await scene.readStatus()).status).toMatchObject({ problem: null, ageMs: 2000 });
    expect(scene.reads).toBe(1);
    await scene.clock.run(3000);
    await scene.readStatus();
    expect(scene.reads).toBe(2);
    await scene.clock.run(60_000);
    expect(await scene.readStatus()).toMatchObject({
      status: { problem: first.status.problem },
      verdict: { level: 'warning' },
    });
  });

  it.each([
    ['refuses', () => Promise.reject(new QuorateError('unavailable', 'connection refused')), 'connection refused'],
    ['hangs', () => new Promise(() => {}), '10000 ms'],
  ])('shows no counts and fails readiness while the engine %s', async (_, before, problem) => {
    const scene = new InspectedQueues();
    const probe = async (path: string): Promise<number> =>
      (await scene.within(1000, ask(scene.inspection, path))).status;
    await scene.jobs.queue('mail').pause();
    await scene.readStatus();
    const working = scene.before;
    scene.before = before;
    await scene.readStatus();
    await scene.clock.run(10_000);
    expect(await scene.readStatus()).toMatchObject({
      status: { queues: [], problem: expect.stringContaining(problem) },
      verdict: { level: 'down' },
    });
    expect([await probe('/readyz'), await probe('/livez')]).toEqual([503, 200]);
    scene.before = working;
    expect(await probe('/readyz')).toBe(200);
  });
});

describe('jobs commands', () => {
  it('pauses and resumes a queue, and retries and removes dead jobs', async () => {
    const scene = new InspectedQueues({ token: TOKEN });
    const mail = await scene.addDeadJobs('mail', [0, 1, 2, 3]);
    const give = async (name: string, id?: string): Promise<unknown> =>
      (await command(scene.inspection, `jobs/${name}`, { queue: 'mail', id })).json.result;
    await give('pause');
    expect(await give('remove', '0')).toEqual({ removed: 1 });
    expect(await give('retry', '1')).toEqual({ retried: 1 });
    expect(await mail.counts()).toMatchObject({ isPaused: true, waiting: 1, dead: 2 });
    expect(await give('retry-all')).toEqual({ retried: 2 });
    await give('resume');
    const order: string[] = [];
    mail.work(({ id }) => order.push(id));
    await scene.clock.run(10);
    expect(order).toEqual(['1', '2', '3']);
  });

  it.each([
    ['pause', { queue: 'mial' }, 'there is no queue mial; known names: mail'],
    ['remove', { queue: 'mail', id: 'b' }, 'has no job b'],
    ['retry', { queue: 'mail', id: 'a' }, 'that job is waiting'],
  ])('refuses to %s %j', async (name, args, message) => {
    const scene = new InspectedQueues({ token: TOKEN });
    await scene.within(1, scene.jobs.queue('mail').add(1, { id: 'a' }));
    const { json } = await command(scene.inspection, `jobs/${name}`, args);
    expect(json).toMatchObject({ outcome: 'failed', error: { message: expect.stringContaining(message) } });
    expect(await scene.jobs.queues()).toEqual(['mail']);
  });

  it('requires the token for commands and for reading dead letters', async () => {
    const [open, guarded] = [new InspectedQueues(), new InspectedQueues({ token: TOKEN })];
    expect((await command(open.inspection, 'jobs/pause', { queue: 'mail' })).json.error.code).toBe('read-only');
    expect((await ask(guarded.inspection, '/status/jobs')).status).toBe(401);
    expect((await ask(guarded.inspection, '/status/jobs', { headers: bearer })).status).toBe(200);
  });
});
