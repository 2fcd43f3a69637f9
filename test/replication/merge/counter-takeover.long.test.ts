import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { MergeState } from '../../../src/entries/merge.ts';
import { checkHistory, current, RestartingGroup } from './restarting-group.ts';
import { checkAllOrders } from './takeover-model.ts';

/** Set `DEPLOYS=365` for a year of daily deploys. Each takes several seconds. */
const DEPLOYS = Number(process.env['DEPLOYS'] ?? 30);

it('a counter is exact in every order of six steps on a journal that was restored twice', () => {
  expect(checkAllOrders(6)).toBe(6 ** 6);
}, 1_200_000);

it('a counter is exact in 300 random histories', async () => {
  for (let seed = 1; seed <= 300; seed++) await expect(checkHistory(seed)).resolves.toBeUndefined();
}, 600_000);

it(
  '1,000 counters on ten replicas stay exact, in at most twice the memory, through deploys',
  async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    function memory(): number {
      collect();
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      return heapUsed + arrayBuffers;
    }
    const [group, empty, sizes] = [new RestartingGroup('abcdefghij'), memory(), [] as number[]];
    const keys = Array.from({ length: 1000 }, (_, n) => `product-${n}`);
    await group.restartAll();
    for (let deploy = 1; deploy <= DEPLOYS; deploy++) {
      for (const id of group.ids) {
        await group.stop(id);
        // Compact the journal, which is in memory here.
        const state = new MergeState(current.shape, { id });
        for (const { data } of group.records.get(id)!) state.merge(data);
        await group.restart(id, [{ group: 'merge', index: 0, data: state.encode() }]);
        for (const key of keys) group.counts(id).get(key).add(1);
        await group.clock.run(200);
      }
      await group.clock.run(3000);
      expect(group.replicas.get('a')!.status().entries).toBe(10_000);
      if (deploy === 1 || deploy === DEPLOYS) sizes.push(memory() - empty);
    }
    for (const id of group.ids)
      expect(new Set(keys.map((key) => group.counts(id).get(key).value))).toEqual(new Set([10 * DEPLOYS]));
    expect(sizes[1]).toBeLessThan(2 * sizes[0]!);
  },
  DEPLOYS * 60_000,
);
