import { describe, expect, it } from 'vitest';
import { explore } from '../../../../src/tools/testing/explorer/explore.js';
import type { Model } from '../../../../src/tools/testing/explorer/model.js';

/** A model from the successors of each state. */
function graph(edges: readonly (readonly number[])[], initial = [0]): Model<number> {
  return {
    initial,
    next(state, to) {
      for (const next of edges[state] ?? []) to('step', next);
    },
  };
}

describe.each(['breadth-first', 'depth-first'] as const)('a %s search', (order) => {
  it('counts each state once while its tables grow', () => {
    const ring = Array.from({ length: 811 }, (_, at) => [(at + 1) % 811, at >> 1]);
    expect(explore(graph(ring), { order })).toMatchObject({ distinct: 811, complete: true });
  });

  it('judges each property, from each initial state', () => {
    const sometimes = Object.fromEntries([1, 3, 4].map((wanted) => [wanted, (at: number) => at === wanted]));
    const { properties } = explore({ ...graph([[1], [], [3]], [0, 2]), sometimes }, { order });
    expect(properties.map(({ outcome }) => outcome)).toEqual(['holds', 'holds', 'violated']);
  });

  it('stops at a violation, and leaves the rest undecided', () => {
    const end = { end: (at: number) => at === 9 };
    const result = explore(
      { ...graph([[1], [2], [3]]), always: { low: (at) => at < 2 }, sometimes: end, eventually: end },
      { order },
    );
    expect(result).toMatchObject({ complete: false, violation: { name: 'low' } });
    expect(result.properties.map(({ outcome }) => outcome)).toEqual(['violated', 'undecided', 'undecided']);
  });
});

it.each([
  ['paths that meet', [[1, 2], [3], [3], [9]], [0], 'holds', null],
  ['a dead end', [[1, 2], [9]], [0], 'violated', null],
  ['a loop after another branch', [[1, 2], [9], [3], [9, 2]], [0], 'violated', 1],
  ['a loop from the second initial state', [[9], [2], [1]], [0, 1], 'violated', 0],
])('eventually is judged with %s', (_, edges, initial, outcome, loopsTo) => {
  expect(explore({ ...graph(edges, initial), eventually: { end: (at) => at === 9 } }).properties).toMatchObject([
    { outcome, loopsTo },
  ]);
});
