import { expect, it } from 'vitest';
import { PointList, Points } from '../../../src/base/hashing/points.ts';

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

it('Points accepts a hash and a node index packed into one number', () => {
  const points = new Points(Float64Array.of(5 * 2 ** 20 + 2, (2 ** 32 - 1) * 2 ** 20 + 7));
  expect([points.node(0), points.node(1), points.next(6), points.next(5)]).toEqual([2, 7, 1, 0]);
});
