import { expect, it, vi } from 'vitest';
import { pause } from '../../../../src/base/waiting/index.js';
import { QuorateError } from '../../../../src/entries/core.js';
import { Jobs } from '../../../../src/entries/jobs.js';
import { openJobsClient, openJobsReplica } from '../../../../src/entries/jobs/embedded.js';
import { openReplica } from '../../../../src/entries/state.js';
import { openTestCluster, openTestState } from '../../../../src/entries/state/testing.js';
import { MemoryJournal } from '../../../../src/entries/storage/memory.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.js';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.js';
import { jobsState } from '../../../../src/services/jobs/embedded/state.js';
import { budget, seedsFor } from '../../../budget.js';
import { drive } from '../drive.js';
import { claimOf, newJob, newJobs } from './drafts.js';

it.each(['log', 'snapshot'])('goes on with leases, keys and delays after a restart from its %s', async (source) => {
  await using before = await openTestState(jobsState());
  await before.state.add([...newJobs(2, () => ({ key: 'k' })), newJob('later', { delayMs: 3_600_000 })]);
  await before.state.claim('q', claimOf('c'));
  if (source === 'snapshot') await before.snapshot();
  const after = await before.restart();
  const engine = new EmbeddedEngine(after, after.clock);
  expect(await engine.counts('q')).toMatchObject({ waiting: 2, running: 1, delayed: 1 });
  expect((await engine.claim('q', claimOf('d'))).jobs).toEqual([]);
  expect(await engine.settle('q', [{ id: 'j0', claim: 'c', type: 'done' }])).toEqual([true]);
  expect((await engine.claim('q', claimOf('e'))).jobs).toMatchObject([{ id: 'j1' }]);
});

it('answers upserts and exchanges that do not fit into the result of a command', async () => {
  await using member = await openTestState(jobsState());
  const engine = new EmbeddedEngine(member, member.clock);
  const id = 'x'.repeat(255);
  const jobs = [newJob(id, { input: 'x'.repeat(15_600) }), ...newJobs(70)];
  const ids = await engine.upsert(
    'q',
    jobs.map((job) => ({ ...job, key: 'k', ifWaiting: 'keep' })),
  );
  expect(ids).toEqual(jobs.map(() => id));
  const late = newJobs(600).map(({ id }) => ({ id, claim: 'old', type: 'done' as const }));
  expect((await engine.exchange('q', late, claimOf('c'))).claimed!.jobs).toMatchObject([{ id }]);
});

it('shows watchers no uncommitted change, and keeps that change for the next command', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const options = { members: { a: null, b: null }, state: jobsState(), clock };
  const open = (id: string) =>
    openReplica({ ...options, transport: network.transport(id), journal: new MemoryJournal() });
  const all = await drive(clock, Promise.all([open('a'), open('b')]), 10);
  for (const member of all) await drive(clock, member.state.add([newJob('first')]), 10);
  const leader = all.find(({ node }) => node.status().role === 'leader')!;
  const before = leader.local.news('q', 'ready');
  network.disconnect('a', 'b');
  const adds = [];
  for (const job of newJobs(3)) {
    adds.push(leader.state.add([job]));
    await clock.run(1);
    expect(leader.local.news('q', 'ready')).toBe(before);
  }
  for (let round = 0; round < 2; round++) {
    expect(leader.local.counts('q').waiting).toBe(1);
    expect(leader.local.news('q', 'ready')).toBe(before);
  }
  adds.push(leader.state.add([newJob('last')]));
  await clock.run(1);
  expect(leader.local.news('q', 'ready')).toBe(before);
  network.connect('a', 'b');
  await drive(clock, Promise.all(adds), 10);
  expect(leader.local.news('q', 'ready')).toBeGreaterThan(before);
  expect(leader.local.counts('q').waiting).toBe(5);
  for (const member of all) await drive(clock, member.close(), 100);
});

it.each([
  ['overloaded', 'failed', 'unavailable'],
  ['session-expired', 'unknown', 'unavailable'],
  ['timeout', 'unknown', 'timeout'],
  ['version-differs', 'failed', 'version-differs'],
] as const)('passes on %s with the outcome %s as %s', async (given, outcome, code) => {
  const fail = (): never => {
    throw new QuorateError(given, 'as it happens', { outcome });
  };
  const engine = new EmbeddedEngine({ with: fail, watch: fail, close: fail }, new VirtualClock());
  await expect(engine.add([])).rejects.toMatchObject({ code, outcome });
});

it('keeps the jobs whose leases ended in an outage for their workers, for 2.5 s', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const members = { a: null, b: null };
  const open = (id: string) =>
    openJobsReplica({ transport: network.transport(id), journal: new MemoryJournal(), members, clock });
  const all = await drive(clock, Promise.all([open('a'), open('b')]), 10);
  const client = openJobsClient({ transport: network.transport('client'), members: ['a'], clock });
  const { engine } = client;
  await drive(clock, engine.add(newJobs(2)), 10);
  await drive(clock, engine.claim('q', claimOf('first', { maxJobs: 2, ttlMs: 1000 })));
  network.disconnect('a', 'b');
  await clock.run(10_000);
  network.connect('a', 'b');
  const early = await drive(clock, engine.claim('q', claimOf('early', { isRepeat: true })), 10);
  expect(early.jobs).toEqual([]);
  expect(early.nextInMs).toBeLessThanOrEqual(2500);
  await drive(clock, engine.settle('q', [{ id: 'j0', claim: 'first', type: 'renew', ttlMs: 60_000 }]));
  await clock.run(early.nextInMs! + 10);
  const late = await drive(clock, engine.claim('q', claimOf('late', { maxJobs: 2 })));
  expect(late.jobs).toMatchObject([{ id: 'j1', wasLost: true }]);
  for (const jobs of [client, ...all]) await drive(clock, jobs.close(), 100);
});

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
        pause(clock, 700).then(() => input)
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
