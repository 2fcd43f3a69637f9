import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { Jobs } from '../../../../src/entries/jobs.ts';
import { openTestCluster, openTestState } from '../../../../src/entries/state/testing.ts';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { claimOf, newJob } from './job-builders.ts';

it.each(seedsFor(1, 10))(
  'loses no job and keeps each key in order through crashes and partitions: seed %d',
  async (seed) => {
    await using cluster = await openTestCluster(jobsState(), { seed, snapshotEveryEntries: 40, onError() {} });
    const { clock } = cluster;
    const open = (random: number) =>
      new Jobs(new EmbeddedEngine(cluster.client(), clock), {
        clock,
        random: () => random,
        timeoutMs: Infinity,
        onError() {},
      });
    const all = [open(0.25), open(0.5)];
    const queues = all.map((jobs) => jobs.queue<number, number>('q', { maxAttempts: 1000 }));
    const starts: number[][] = [[], [], []];
    const numbers = Array.from({ length: budget(15, 45) }, (_, n) => n);
    for (const queue of queues) {
      const handler = ({ input }: { input: number }) => (
        starts[input % 3]!.push(input),
        sleep(clock, 700).then(() => input)
      );
      queue.work(handler, { concurrency: 2, ttlMs: 2000 });
    }
    const workload = async () => {
      for (const n of numbers) await queues[0]!.add(n, { id: `j${n}`, key: `k${n % 3}` });
      return Promise.all(numbers.map((n) => queues[1]!.result(`j${n}`, { timeoutMs: 3_600_000 })));
    };
    const onFault = vi.fn();
    expect(await cluster.withFaults(() => cluster.run(workload), { onFault })).toEqual(numbers);
    expect(onFault.mock.calls.length).toBeGreaterThan(2);
    for (const ofKey of starts) expect(ofKey).toEqual([...ofKey].sort((a, b) => a - b));
    for (const id of cluster.ids)
      expect(cluster.member(id).local.counts('q')).toMatchObject({ done: numbers.length, running: 0 });
    await cluster.run(Promise.all(all.map((jobs) => jobs.close())));
  },
);

it('`claim` returns jobs whose size is near the limit for command results', async () => {
  await using member = await openTestState(jobsState());
  const engine = new EmbeddedEngine(member, member.clock);
  for (let bytes = 15_600; bytes < 16_600; bytes += 30) {
    const input = '€'.repeat(bytes / 3);
    await engine.add([newJob(`j${bytes}`, { input })]);
    expect((await engine.claim('q', claimOf(`c${bytes}`))).jobs).toMatchObject([{ input }]);
  }
});

it('an idle worker is still woken after the leader crashes', async () => {
  await using cluster = await openTestCluster(jobsState());
  const { clock } = cluster;
  const jobs = new Jobs(new EmbeddedEngine(cluster.client(), clock), { clock, pollMs: 3_600_000 });
  const handler = vi.fn();
  jobs.queue('q').work(handler);
  await cluster.advance(1000);
  await cluster.crash(await cluster.leader());
  await cluster.state.add([newJob('a')]);
  await cluster.advance(4000);
  expect(handler).toHaveBeenCalledOnce();
  await cluster.run(jobs.close());
});
