import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  addDots,
  copyContext,
  decodeContext,
  emptyContext,
  encodeContext,
  hasDot,
  isCausalContext,
  mergeContext,
  newestCount,
  type CausalContext,
} from 'quorate/clock';
import { MalformedError } from 'quorate/core';
import { budget } from '../support/budget.ts';

const MAX = 12;
const nodes = ['a', 'b'];
const runs = fc.array(
  fc.record({ node: fc.constantFrom(...nodes), first: fc.integer({ min: 1, max: MAX }), more: fc.nat(3) }),
  {
    maxLength: 10,
  },
);
type Runs = typeof runs extends fc.Arbitrary<infer Value> ? Value : never;

function contextOf(added: Runs): CausalContext {
  const context = emptyContext();
  for (const { node, first, more } of added) addDots(context, node, first, first + more);
  return context;
}

/** The reference model: every dot as a string in a set. */
const dotsOf = (added: Runs): Set<string> =>
  new Set(added.flatMap(({ node, first, more }) => Array.from({ length: more + 1 }, (_, i) => `${node}${first + i}`)));

function expectDots(context: CausalContext, dots: ReadonlySet<string>): void {
  expect(isCausalContext(context)).toBe(true); // checks that the ranges are ascending and not adjacent
  for (const node of nodes) {
    const counts = Array.from({ length: MAX + 5 }, (_, i) => i + 1);
    const there = counts.filter((count) => dots.has(`${node}${count}`));
    expect(counts.filter((count) => hasDot(context, node, count))).toEqual(there);
    expect(newestCount(context, node)).toBe(there.at(-1) ?? 0);
  }
}

describe('a causal context', () => {
  it('contains exactly the added events, in whatever order they were added', async () => {
    await fc.assert(
      fc.property(runs, (added) => expectDots(contextOf(added), dotsOf(added))),
      { numRuns: budget(120, 500) },
    );
  });

  it('contains the union after a merge, and leaves the other context unchanged', async () => {
    await fc.assert(
      fc.property(runs, runs, (one, two) => {
        const [context, other] = [contextOf(one), contextOf(two)];
        mergeContext(context, other);
        expectDots(context, dotsOf([...one, ...two]));
        expect(other).toEqual(contextOf(two));
      }),
      { numRuns: budget(120, 500) },
    );
  });

  it('stores only one count per node when there are no gaps', () => {
    const context = emptyContext();
    for (const count of [2, 4, 3, 6, 1, 5]) addDots(context, 'a', count);
    expect(context).toEqual({ vector: { a: 6 }, beyond: {} });
  });

  it('`hasDot` returns false for events that the context does not contain', () => {
    const context = { vector: { a: 4, b: 1, c: 1, d: 14, e: 5, f: 2 }, beyond: {} };
    const dots = Object.entries({ a: 3, b: 2, d: 14, g: 22 });
    expect(dots.filter(([node, count]) => !hasDot(context, node, count))).toEqual([
      ['b', 2],
      ['g', 22],
    ]);
  });

  it('shares no state with its copy', () => {
    const context = contextOf([{ node: 'a', first: 3, more: 1 }]);
    const copy = copyContext(context);
    addDots(context, 'a', 1, 9);
    expect(copy).toEqual({ vector: {}, beyond: { a: [3, 4] } });
  });

  it('round-trips through bytes, and encodes equal sets identically', async () => {
    await fc.assert(
      fc.property(runs, (added) => {
        const bytes = encodeContext(contextOf(added));
        expect(encodeContext(contextOf([...added].reverse()))).toEqual(bytes);
        expect(decodeContext(bytes)).toEqual(contextOf(added));
      }),
    );
  });

  it.each([
    ['01010161' + '0000', 'a node without events'],
    ['01010161' + '020101' + '00', 'a run next to the events before it'],
    ['01010161' + '0201', 'cut off'],
    ['01010161' + '0001' + 'ffffffffffffff0f' + '01', 'a number that is too large'],
  ])('fails to decode the malformed bytes %s: %s', (hex) => {
    expect(() => decodeContext(Uint8Array.from(Buffer.from(hex, 'hex')))).toThrow(MalformedError);
  });

  it('isCausalContext returns false for malformed values', () => {
    const beyond = [[1, 2], [4], [4, 3], [4, 5, 6, 7], [4, 5, 7.5, 8], [], 'ab', null];
    const others = beyond.map((wrong) => ({ vector: { a: 2 }, beyond: { a: wrong } }));
    expect([null, {}, { vector: {} }, { vector: [], beyond: {} }, ...others].filter(isCausalContext)).toEqual([]);
  });
});

it.each([
  ['größer', 1, 1],
  ['a b', 5, 5],
  ['a', 1, 1.5],
  ['a', 5, 4],
  ['a', 2 ** 53 - 2, 2 ** 53],
])('`encodeContext` rejects an invalid node id or count range: node %j, counts %d to %d', (node, first, last) => {
  const context = emptyContext();
  addDots(context, node, first, last);
  expect(() => encodeContext(context)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});

it('`encodeContext` rejects malformed count ranges in `beyond`', () => {
  for (const a of [[], [1, 1], [3], [3, 4, 5, 6]])
    expect(() => encodeContext({ vector: {}, beyond: { a } })).toThrow('beyond.a');
});

it('encodeContext omits version vector entries that are 0', () => {
  expect(decodeContext(encodeContext({ vector: { a: 0, b: 2 }, beyond: {} })).vector).toEqual({ b: 2 });
});

it('isCausalContext accepts ranges only under a valid node id', () => {
  expect(['a', 'a b'].map((node) => isCausalContext({ vector: {}, beyond: { [node]: [2, 3] } }))).toEqual([
    true,
    false,
  ]);
});
