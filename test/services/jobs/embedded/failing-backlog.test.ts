import { expect, it, onTestFinished } from 'vitest';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { range, World } from '../world.ts';

const FULL = { code: 'queue-full' };

/** The jobs of one queue fill about two thirds of the quota. Their errors take several times as much. */
async function setUp(count: number) {
  const world = new World();
  const jobs = memoryJobs({ clock: world.clock, maxBytes: count * 500, onError() {}, log() {} });
  onTestFinished(() => world.end(jobs.close()));
  await jobs.queue('imports').addMany(range(count).map((input) => ({ input })));
  const claim = { id: 'c', isRepeat: false, maxJobs: count, ttlMs: 1000, limits: {} };
  const failure = { claim: 'c', type: 'retry', delayMs: 60_000, outcome: `"${'x'.repeat(8000)}"` } as const;
  for (const { id } of (await jobs.engine.claim('imports', claim)).jobs)
    await jobs.engine.settle('imports', [{ ...failure, id }]);
  return { world, jobs };
}

it('other queues can use the reserved space, but no more, while failing jobs fill the quota', async () => {
  const { jobs } = await setUp(200);
  await expect(jobs.queue('imports').add(1)).rejects.toMatchObject(FULL);
  const add = (name: number) => jobs.queue(`q${name}`).add('x'.repeat(4700));
  for (const name of range(8)) await add(name);
  await expect(add(8).then(() => add(9))).rejects.toMatchObject(FULL);
});

it("a queue keeps its results while another queue's failing jobs fill the quota", async () => {
  const { world, jobs } = await setUp(700);
  const reports = jobs.queue('reports');
  reports.work(() => 'x'.repeat(2000));
  expect(await world.end(reports.result((await reports.add(1)).id))).toHaveLength(2000);
});

it('another queue can use the reserved space if only jobs in the middle of a backlog have failed', async () => {
  const world = new World();
  const jobs = memoryJobs({ clock: world.clock, maxBytes: 250_000, onError() {}, log() {} });
  onTestFinished(() => world.end(jobs.close()));
  const imports = jobs.queue('imports');
  await imports.addMany(range(600).map((input) => ({ input, delayMs: input >= 300 && input < 400 ? 0 : 60_000 })));
  imports.work(() => Promise.reject(new Error('x'.repeat(2000))), { concurrency: 100 });
  await world.run(100);
  await expect(imports.add(1)).rejects.toMatchObject(FULL);
  expect(await jobs.queue('mails').add(1)).toMatchObject({ isNew: true });
});

/** Opens an engine of 400 kB. `fail` adds a job for each length, and stores a text of that length in `field`. */
function open(field: 'outcome' | 'checkpoint') {
  const world = new World();
  const jobs = memoryJobs({ clock: world.clock, maxBytes: 400_000, onError() {}, log() {} });
  onTestFinished(() => world.end(jobs.close()));
  async function fail(queue: string, lengths: readonly number[]): Promise<void> {
    const added = await jobs.queue(queue).addMany(lengths.map((input, index) => ({ input, id: `${1000 + index}` })));
    await jobs.engine.claim(queue, { id: 'c', isRepeat: false, maxJobs: 1000, ttlMs: 1000, limits: {} });
    const retry = { claim: 'c', type: 'retry', delayMs: 60_000 } as const;
    await jobs.engine.settle(
      queue,
      added.map(({ id }, index) => ({ ...retry, id, [field]: '1'.repeat(lengths[index]!) })),
    );
  }
  return { jobs, fail };
}

it.each([
  ['large checkpoints', 'checkpoint', range(100).map(() => 8000)],
  ['large errors after many small ones', 'outcome', range(600).map((index) => (index < 300 ? 1 : 2000))],
] as const)(
  'a queue can use the reserved space while another queue has a backlog with %s',
  async (_, field, lengths) => {
    const { jobs, fail } = open(field);
    await fail('imports', lengths);
    expect(await jobs.queue('mails').add(1)).toMatchObject({ isNew: true });
  },
);

it('the checkpoints of small queues count against the reserve', async () => {
  const { jobs, fail } = open('checkpoint');
  for (const name of range(23)) await fail(`q${name}`, [20_000]);
  await expect(jobs.queue('mails').add(1)).rejects.toMatchObject(FULL);
});

it('the reserved space is still limited if the first jobs of a backlog are much smaller than the rest', async () => {
  const { jobs, fail } = open('outcome');
  await fail(
    'imports',
    range(200).map(() => 5),
  );
  await jobs.queue('imports').add('x'.repeat(330_000), { id: 'last' });
  for (const name of range(3)) await fail(`q${name}`, [20_000]);
  await expect(jobs.queue('mails').add(1)).rejects.toMatchObject(FULL);
});
