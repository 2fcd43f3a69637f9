import { describe, expect, it, vi } from 'vitest';
import { uncaughtDuring } from '../raft/node-cluster.ts';
import { defineState, map, type AnyState } from '../../../src/entries/state.ts';
import { CALLS, ids, StateCluster } from './cluster.ts';
import { restoredFrom } from './state-log.ts';

const collections = { seats: map<string, string>() };
const queries = { all: ({ seats }: { seats: { keys(): Iterable<string> } }) => [...seats.keys()] };
const booking = defineState(
  collections,
  {
    book({ seats, context }, seat: string) {
      seats.set(seat, 'ann');
      return context.index;
    },
    hold: ({ seats }, seat: string) => seats.set(seat, 'ann', { ttlMs: 60_000 }),
  },
  queries,
);
const edited = defineState(collections, { ...booking.commands, book: () => 0 }, queries);

type Cluster = StateCluster<typeof booking>;

/** Starts a cluster with `replicate: 'calls'`, and books one seat. */
async function withCalls(): Promise<Cluster> {
  const cluster = await StateCluster.start(booking, CALLS);
  await cluster.settled(cluster.client(booking).state.book('1A'));
  await cluster.clock.run(3000);
  return cluster;
}

async function restart(cluster: Cluster, members: readonly string[], state: AnyState, options = {}): Promise<void> {
  for (const id of members) {
    await cluster.crash(id);
    await cluster.open(id, state as typeof booking, options);
    await cluster.clock.run(5000);
  }
}

const statuses = (cluster: Cluster) => ids.map((id) => cluster.replicas.get(id)!.status());
const replicates = (cluster: Cluster) => [...new Set(statuses(cluster).map(({ state }) => state.replicates))].join();
const seats = (cluster: Cluster) => ids.map((id) => cluster.replicas.get(id)!.local.all().join());

describe('a cluster that replicates calls', () => {
  it('switches to replicating updates only after every member has been upgraded', async () => {
    const cluster = await withCalls();
    await restart(cluster, ['a', 'b'], booking);
    expect(replicates(cluster)).toBe('calls');
    await restart(cluster, ['c'], booking);
    expect(replicates(cluster)).toBe('updates');
    expect(statuses(cluster).flatMap(({ problems }) => problems)).toEqual([]);
  });

  it('does not re-execute old calls in a release deployed after the switch to updates', async () => {
    const cluster = await withCalls();
    await restart(cluster, ids, booking);
    await restart(cluster, ids, edited);
    expect(seats(cluster)).toEqual(['1A', '1A', '1A']);
  });

  it('reports `state-differs` for a member that diverged before the switch to replicating updates', async () => {
    const [cluster, onError] = [await withCalls(), vi.fn()];
    await restart(cluster, ['a', 'b'], booking, { onError });
    await restart(cluster, ['c', 'c'], edited, { onError() {} });
    const differing = statuses(cluster).map(({ problems }) =>
      problems.map(({ member, reason }) => `${reason} ${member}`).join(),
    );
    expect(differing).toEqual(['state-differs c', 'state-differs c', 'state-differs a,state-differs b']);
    expect(onError).toHaveBeenCalledTimes(2);
  });

  it('does not let a diverged member serve its own data or become ready', async () => {
    const cluster = await withCalls();
    await restart(cluster, ['a', 'b'], booking, { onError() {} });
    await restart(cluster, ['c'], edited, { onError() {} });
    const member = cluster.replicas.get('c')!;
    expect(await cluster.settled(member.state.all())).toEqual(['1A']);
    expect(await cluster.rejection(member.ready())).toMatchObject({ code: 'not-deterministic' });
  });

  it('delays the switch to updates while a member is down', async () => {
    const cluster = await withCalls();
    await restart(cluster, ['a', 'b'], booking);
    await cluster.crash('a');
    await restart(cluster, ['c'], booking);
    await cluster.settled(cluster.client(booking).state.book('1B'));
    expect(cluster.replicas.get('b')!.status().state.replicates).toBe('calls');
    await cluster.open('a', booking);
    await cluster.clock.run(5000);
    expect(replicates(cluster)).toBe('updates');
  });

  it("reports `replicates: 'updates'` only after taking a snapshot", async () => {
    const cluster = await withCalls();
    await restart(cluster, ['a', 'b'], booking);
    const member = cluster.replicas.get('a')!;
    const snapshots: number[] = [];
    member.onApplied(
      () => member.status().state.replicates === 'updates' && snapshots.push(member.status().snapshotIndex),
    );
    await restart(cluster, ['c'], booking);
    expect(Math.min(...snapshots)).toBeGreaterThan(0);
  });

  it('fails a member that starts with a later state version', async () => {
    const [cluster, onError] = [await withCalls(), vi.fn()];
    await uncaughtDuring(async () => {
      await restart(cluster, ['a'], defineState(collections, booking.commands, queries, { version: 2 }), { onError });
    });
    expect(cluster.replicas.get('a')!.status().failed?.message).toContain('keep the state at version 1');
  });

  it('rejects entries with an expiry, and suggests upgrading', async () => {
    const cluster = await withCalls();
    const refusal = await cluster.rejection(cluster.client(booking).state.hold('1B'));
    expect(refusal).toMatchObject({ code: 'not-supported', message: expect.stringContaining('upgrade quorate') });
  });

  it('reports no false divergence for a member restored from a snapshot', async () => {
    const state = defineState(
      collections,
      { ...booking.commands, free: ({ seats }, seat: string) => seats.delete(seat) },
      queries,
    );
    const options = { ...CALLS, onWarning: vi.fn() };
    const cluster = await StateCluster.start(state, options);
    const calls = cluster.client(state).state;
    await cluster.settled(Promise.all([calls.book('1A'), calls.book('1B'), calls.free('1A')]));
    await cluster.clock.run(1000);
    await cluster.settled(cluster.replicas.get('c')!.node.snapshot());
    await restart(cluster, ['c'], state, options);
    await cluster.settled(calls.book('1C'));
    await cluster.clock.run(5000);
    expect(options.onWarning).not.toHaveBeenCalled();
  });
});

it('a new log replicates calls if a connected member does not support updates', async () => {
  const cluster = new StateCluster<typeof booking>();
  for (const id of ['a', 'b']) await cluster.open(id, booking, { electionTimeoutMs: 500 });
  const transport = cluster.network.transport('c', { features: ['first-command'] });
  const log = await cluster.open('c', booking, { ...CALLS, electionTimeoutMs: 5000 }, transport);
  const seen = new Set<string>();
  log.onApplied(() => seen.add(log.status().state.replicates));
  await cluster.settled(cluster.client(booking).state.book('1A'));
  await cluster.clock.run(3000);
  expect([...seen]).toEqual(['calls']);
});

describe("the option replicate: 'calls'", () => {
  it('has no effect until every member sets it', async () => {
    const cluster = await StateCluster.start(booking);
    await cluster.settled(cluster.client(booking).state.book('1A'));
    await restart(cluster, ['a', 'b'], booking, CALLS);
    expect(replicates(cluster)).toBe('updates');
  });

  it('makes `stop()` take a snapshot, so that the next release re-executes no calls', async () => {
    const cluster = await withCalls();
    await cluster.settled(cluster.replicas.get('a')!.stop());
    await restart(cluster, ['a'], edited, CALLS);
    expect(seats(cluster)[0]).toBe('1A');
  });

  it('switches a cluster back from replicating updates without losing data', async () => {
    const cluster = await StateCluster.start(booking);
    const { state } = cluster.client(booking);
    const before = await cluster.settled(Promise.all(Array.from({ length: 50 }, () => state.book('1A'))));
    await restart(cluster, ids, booking, CALLS);
    expect(replicates(cluster)).toBe('calls');
    expect(await cluster.settled(state.book('1B'))).toBeGreaterThan(Math.max(...before));
    for (const { journal } of cluster.replicas.values()) {
      const restored = await restoredFrom(journal, booking);
      expect([restored.machine.contents.chain, restored.query('all')]).toEqual([null, ['1A']]);
    }
  });

  it('does not take effect while any entry has an expiry, and reports why', async () => {
    const cluster = await StateCluster.start(booking);
    await cluster.settled(cluster.client(booking).state.hold('1A'));
    await restart(cluster, ids, booking, { ...CALLS, onError() {} });
    expect(replicates(cluster)).toBe('updates');
    expect(statuses(cluster)[0]!.problems).toMatchObject([
      { message: expect.stringContaining('cannot go back to calls') },
    ]);
    await cluster.clock.run(60_000);
    expect(replicates(cluster)).toBe('calls');
  });
});

it.each([
  ['replicate', booking, { replicate: 'effects' }],
  ['version', defineState({}, {}, {}, { version: 2 }), CALLS],
])('a member rejects an invalid `%s` option', async (option, state, options) => {
  await expect(new StateCluster<AnyState>().open('a', state, options)).rejects.toMatchObject({
    code: 'invalid-option',
    option,
  });
});
