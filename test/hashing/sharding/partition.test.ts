import { expect, it } from 'vitest';
import { HashPartition, RangePartition } from '../../../src/hashing/sharding/partition.ts';

it('a HashPartition contains only the integer ids below its shard count', () => {
  const partition = new HashPartition(3, 0);
  expect([-1, 0, 1.5, 2, 3].filter((id) => partition.indexOfId(id) !== undefined)).toEqual([0, 2]);
});

it('range partitions are equal only if their start keys and ids match', () => {
  const whole = new RangePartition([''], [0], 1);
  const halves = whole.split(0, 'm');
  const others = [halves.split(1, 't'), whole.split(0, 'n'), halves.merge(0).split(0, 'm'), new HashPartition(2, 0)];
  expect(halves.equals(whole.split(0, 'm'))).toBe(true);
  expect(others.filter((other) => halves.equals(other))).toEqual([]);
});
