import { expect, it } from 'vitest';
import { PointList } from '../../src/hashing/points.ts';

function nodesOf(points: readonly (readonly [hash: number, node: number])[]): number[] {
  const list = new PointList();
  for (const [hash, node] of points) list.add(hash, node);
  const sorted = list.sorted();
  return points.map((_, point) => sorted.node(point));
}

it('PointList distinguishes node indexes above 2^20', () => {
  expect(
    nodesOf([
      [2 ** 32 - 1, 2 ** 20 + 3],
      [7, 2 ** 31],
    ]),
  ).toEqual([2 ** 31, 2 ** 20 + 3]);
});

it('PointList orders equal hashes by node index, regardless of insertion order', () => {
  expect(
    nodesOf([
      [7, 3],
      [7, 1],
      [5, 2],
      [7, 2],
    ]),
  ).toEqual([2, 1, 2, 3]);
});
