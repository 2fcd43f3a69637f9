import { describe, expect, it } from 'vitest';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { state } from './scheduler-setup.ts';
import { ids } from './cluster.ts';

describe('an entry with an expiry', () => {
  it('expires after a restart from a snapshot, and under another leader', async () => {
    await using cluster = await openTestCluster(state);
    await cluster.state.set('k', { ttlMs: 60_000 });
    await cluster.catchUp();
    for (const id of ids) await cluster.member(id).snapshot();
    for (const id of ids) await cluster.crash(id).then(() => cluster.restart(id));
    expect(await cluster.state.keys()).toEqual(['k']);
    await cluster.advance(60_000);
    for (const id of ids) expect(cluster.member(id).local.keys()).toEqual([]);
  });

  it('is hidden from commands and deleted with its related entries, even if thousands expire', async () => {
    await using cluster = await openTestCluster(state);
    const expiresAt = Math.floor(cluster.clock.wall()) + 20_000;
    await Promise.all(Array.from({ length: 1000 }, (_, at) => cluster.state.setBoth(`${at}`, expiresAt)));
    for (const id of ids) await cluster.crash(id);
    await cluster.advance(30_000);
    const seen: number[][] = [];
    const { replica } = await cluster.restart('a');
    replica.onApplied(() => seen.push(replica.local.sizes()));
    const [count] = await Promise.all([cluster.state.count(), cluster.restart('b')]);
    expect(count).toBe(0);
    expect(seen.filter(([values, index]) => index !== 2 * values!)).toEqual([]);
    expect(new Set(seen.map(([values]) => values))).toContain(0);
  });
});

describe('a scheduled command', () => {
  it('runs exactly once even if the leader is partitioned just before it is due', async () => {
    await using cluster = await openTestCluster(state);
    await cluster.state.later('note', ['once'], { delayMs: 100 });
    await cluster.advance(50);
    cluster.isolate(await cluster.leader());
    await cluster.advance(10_000);
    cluster.heal();
    await cluster.catchUp();
    for (const id of ids) expect(cluster.member(id).local.ran()).toEqual(['once']);
  });
});
