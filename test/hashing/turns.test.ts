import { expect, it } from 'vitest';
import { TurnSchedule } from '../../src/hashing/maglev.ts';

it('`TurnSchedule.nodesAt` does not scan all node weights on every turn', () => {
  let reads = 0;
  const weights = new Proxy([1000, ...new Array<number>(999).fill(1)], {
    get: (target, name, receiver): unknown => {
      reads++;
      return Reflect.get(target, name, receiver);
    },
  });
  const turns = new TurnSchedule(weights, 100_000);
  turns.nodesAt(1);
  reads = 0;
  for (let turn = 2; turn < 1000; turn++) expect(turns.nodesAt(turn)).toEqual([0]);
  expect(reads).toBeLessThan(2000);
  expect(turns.nodesAt(1000)).toHaveLength(1000);
});

it.each([0.1, 0.3, 0.35, 0.7])('`TurnSchedule` matches a naive implementation for a node of weight %d', (weight) => {
  for (const highest of [0.9, 1, 2.1]) {
    const turns = new TurnSchedule([highest, weight], 200);
    let due = 0;
    for (let turn = 1; turn <= 100; turn++) {
      const isDue = turn * weight >= due;
      if (isDue) due += highest;
      expect(turns.nodesAt(turn).includes(1)).toBe(isDue);
    }
  }
});
