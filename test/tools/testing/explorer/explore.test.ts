import { describe, expect, it, vi } from 'vitest';
import { explore } from '../../../../src/tools/testing/explorer/explore.ts';
import { formatPath } from '../../../../src/tools/testing/explorer/format-path.ts';
import { always, eventually, type Model } from '../../../../src/tools/testing/explorer/model.ts';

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

  it.each([
    [{ maxStates: 4 }, { distinct: 4, stopped: 'maxStates' }],
    [{ maxStates: 5 }, { distinct: 5, stopped: null }],
    [{ maxDepth: 3 }, { distinct: 3, depth: 3, stopped: 'maxDepth' }],
    [{ maxDepth: 6 }, { distinct: 5, depth: 5, stopped: null }],
    [{ maxDepth: Infinity }, { generated: 6, stopped: null }],
  ])('respects the limit %o in a ring of five states', (limit, result) => {
    expect(explore(graph([[1], [2], [3], [4], [0]]), { order, ...limit })).toMatchObject(result);
  });

  it('excludes initial and successor states outside `within`', () => {
    const model = { ...graph([[1, 7], [2]], [8, 0]), within: (at: number) => at < 7 };
    const properties = [eventually<number>('end', (at) => at === 2)];
    expect(explore({ ...model, properties }, { order })).toMatchObject({ distinct: 3, violation: null });
  });

  it('follows more than a thousand steps from one state', () => {
    expect(explore(graph([Array.from({ length: 1030 }, (_, at) => at + 1)]), { order }).distinct).toBe(1031);
  });

  it('accepts states with thousands of fields', () => {
    const wide = Object.fromEntries(Array.from({ length: 2049 }, (_, at) => [`f${at}`, 0]));
    expect(explore({ initial: [wide], next: (state, to) => to('set', { ...state, f0: 1 }) }, { order }).distinct).toBe(
      2,
    );
  });

  it('reports its progress, and the time and memory used since it began', () => {
    let used = 500;
    const model: Model<number> = {
      initial: [0],
      next(at, to) {
        used += 10;
        if (at < 2) to('step', at + 1);
      },
    };
    const onProgress = vi.fn();
    const result = explore(model, { order, now: () => used, memory: () => 3 * used, onProgress });
    expect(result).toMatchObject({ elapsedMs: 30, memoryBytes: 90 });
    expect(onProgress).toHaveBeenCalledWith(expect.objectContaining({ depth: 1, elapsedMs: 10 }));
  });

  it('checks every property from every initial state', () => {
    const sometimes = Object.fromEntries([1, 3, 4].map((wanted) => [wanted, (at: number) => at === wanted]));
    const { properties } = explore({ ...graph([[1], [], [3]], [0, 2]), sometimes }, { order });
    expect(properties.map(({ outcome }) => outcome)).toEqual(['holds', 'holds', 'violated']);
  });

  it('stops at a violation, and leaves the other properties undecided', () => {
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
  ['converging paths', [[1, 2], [3], [3], [9]], [0], 'holds', null],
  [
    'self-loops',
    [
      [0, 1],
      [1, 9],
    ],
    [0],
    'holds',
    null,
  ],
  ['a dead end', [[1, 2], [9]], [0], 'violated', null],
  ['a loop after another branch', [[1, 2], [9], [3], [9, 2]], [0], 'violated', 1],
  ['a loop from the second initial state', [[9], [2], [1]], [0, 1], 'violated', 0],
])('`explore` evaluates an `eventually` property on a graph with %s', (_, edges, initial, outcome, loopsTo) => {
  expect(explore({ ...graph(edges, initial), eventually: { end: (at) => at === 9 } }).properties).toMatchObject([
    { outcome, loopsTo },
  ]);
});

it('`formatPath` prints the steps of a looping counterexample and where the loop restarts', () => {
  const { violation } = explore<number, number>({
    initial: [0],
    next: (at, to) => [1, 3].forEach((by) => to(by, (at + by) % 2)),
    describe: (by) => `add ${by}`,
    eventually: { never: () => false },
  });
  expect(formatPath(violation!.path!, violation!.loopsTo)).toBe(
    '1. start\n   0\n2. add 1\n   1\nthen back to step 1, in an endless loop',
  );
});

it.each([
  [new Set([1, 2]), '[1,2]'],
  [new Map([[1, 2]]), '[[1,2]]'],
  [Uint8Array.of(1, 2), '"2 bytes"'],
  [[7n, Infinity], '["7","Infinity"]'],
])('`formatPath` prints the state %o', (state, text) => {
  expect(formatPath([{ action: 'start', state }])).toBe(`1. start\n   ${text}`);
});

describe('input validation', () => {
  it.each([
    [{ maxStates: 0 }, /maxStates is 0; it must be a whole number from 1/],
    [{ maxDepth: 0.5 }, /maxDepth is 0.5; it must be a whole number at least 1/],
    [{ maxMs: 10 }, /now is undefined; it must be a clock when maxMs is set/],
  ])('refuses options %j', (options, message) => {
    expect(() => explore(graph([]), options)).toThrow(message);
  });

  it('refuses a model without initial state', () => {
    expect(() => explore({ initial: [], next: () => {} })).toThrow(
      /initial is an array; it must be at least one state/,
    );
  });

  it.each([
    ['a function', { f: () => 1 }, /a function/],
    ['a class instance', { d: new Date(0) }, /an instance of a class/],
    ['a cycle', { list: cyclic() }, /nested deeper than 64/],
  ])('refuses a state with %s', (_, state, message) => {
    expect(() => explore<unknown, string>({ initial: [state], next: () => {} })).toThrow(message);
  });

  it('rejects a property that returns undefined instead of a boolean', () => {
    const model: Model<number> = { initial: [0], next: () => {}, properties: [always('mutex', (() => {}) as never)] };
    expect(() => explore(model)).toThrow('the result of the property mutex is undefined; it must be true or false');
  });

  it('rejects an async `next` function', () => {
    const next = (async () => {}) as never;
    expect(() => explore({ initial: [0], next })).toThrow(
      'next is a function; it must be a function that is not async',
    );
  });

  it('refuses states whose fields differ', () => {
    const model: Model<object> = { initial: [{ a: 1 }], next: (_, to) => to('step', { a: 1, b: 2 }) };
    expect(() => explore(model)).toThrow(/one has a, b instead of a/);
  });

  it.each([{ a: 1 }, { a: 1, c: 2 }])('refuses the state %o, which lacks a field', (state) => {
    expect(() => explore<object, string>({ initial: [{ a: 1, b: 2 }, state], next() {} })).toThrow('instead of a, b');
  });

  it('rejects a nondeterministic model', () => {
    let calls = 0;
    const model: Model<number> = {
      initial: [0],
      next: (_, to) => to('step', ++calls),
      always: { zero: (at) => at === 0 },
    };
    expect(() => explore(model)).toThrow('must be deterministic');
  });

  it('throws with `freeze` when a model mutates a state', () => {
    const model: Model<{ list: number[] }> = {
      initial: [{ list: [] }],
      next: (state, to) => {
        state.list.push(1);
        to('push', state);
      },
    };
    expect(() => explore(model, { freeze: true })).toThrow(TypeError);
  });
});

function cyclic(): unknown[] {
  const list: unknown[] = [];
  list.push(list);
  return list;
}
