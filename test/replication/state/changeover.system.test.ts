import { describe, expect, it, vi } from 'vitest';
import { defineState, map, type AnyState } from '../../../src/entries/state.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { ids, loggingCalls, StateCluster } from './cluster.ts';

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

/** Starts a cluster whose log holds calls, and books one seat. */
async function withCalls(): Promise<Cluster> {
  const cluster = await StateCluster.start(loggingCalls(booking));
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
  it('switches to replicating updates only after no member has a custom collection', async () => {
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

  it('rejects entries with an expiry, and names the remedy', async () => {
    const cluster = await withCalls();
    const refusal = await cluster.rejection(cluster.client(booking).state.hold('1B'));
    expect(refusal).toMatchObject({ code: 'not-supported', message: expect.stringContaining('custom collections') });
  });
});

it('`stop()` takes a snapshot while the log holds calls, so that the next release re-executes none', async () => {
  const cluster = await withCalls();
  await restart(cluster, ['a'], booking);
  await cluster.settled(cluster.replicas.get('a')!.stop());
  await restart(cluster, ['a'], edited);
  expect(seats(cluster)[0]).toBe('1A');
});

it('a member rejects a `version` above 1 for a state with a custom collection', async () => {
  const state = loggingCalls(defineState({}, {}, {}, { version: 2 }));
  await expect(new StateCluster<AnyState>().open('a', state)).rejects.toMatchObject({
    code: 'invalid-option',
    option: 'version',
  });
});
