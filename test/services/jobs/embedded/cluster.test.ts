import { expect, it } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { openJobsClient, openJobsReplica } from '../../../../src/entries/jobs/embedded.ts';
import { openReplica } from '../../../../src/entries/state.ts';
import { openTestState } from '../../../../src/entries/state/testing.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';
import { drive } from '../drive.ts';
import { claimOf, newJob, newJobs } from './job-builders.ts';

it.each(['log', 'snapshot'])(
  'the embedded engine keeps leases, key order and delays after a restart from the %s',
  async (source) => {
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
  },
);

it('`upsert` and `exchange` can return results above the size limit for command results', async () => {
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

it('uncommitted jobs are visible to later commands, but not to watchers', async () => {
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
] as const)('`EmbeddedEngine` maps the error %s with outcome %s to %s', async (given, outcome, code) => {
  const fail = (): never => {
    throw new QuorateError(given, 'as it happens', { outcome });
  };
  const engine = new EmbeddedEngine({ with: fail, watch: fail, close: fail }, new VirtualClock());
  await expect(engine.add([])).rejects.toMatchObject({ code, outcome });
});

it('workers get 2.5 s after an outage to renew leases that expired during the outage', async () => {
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
