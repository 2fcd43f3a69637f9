import { describe, expect, it } from 'vitest';
import { openTestCluster } from '../../../src/entries/state/testing.js';
import { ids } from './cluster.js';
import { state } from './agenda-setup.js';

describe('an entry with a time', () => {
  it('is seen by no command after that, however many expire at once; queries see them go together', async () => {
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
