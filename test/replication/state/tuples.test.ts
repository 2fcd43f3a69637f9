import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { defineState, map, orderedMap, type Range, type StateKey } from '../../../src/entries/state.ts';
import { IntervalTree, type Span } from '../../../src/replication/state/watches/interval-tree.ts';
import { budget } from '../../support/budget.ts';
import { StateLog } from './state-log.ts';

const state = defineState(
  { ordered: orderedMap<StateKey, 1>(), plain: map<StateKey, 1>() },
  {
    add({ ordered, plain }, keys: StateKey[]) {
      for (const key of keys) for (const values of [ordered, plain]) values.set(key, 1);
    },
    remove: ({ ordered, plain }, key: StateKey) => [ordered.delete(key), plain.delete(key)],
    reuse({ ordered, plain }) {
      const key = ['a', 1];
      for (const values of [ordered, plain]) values.set(key, 1);
      const before = [ordered.has(key), plain.has(key)];
      key[1] = 0;
      return [before, ordered.has(key), plain.has(key), [...ordered.keys(), ...plain.keys()]];
    },
  },
  {
    keys: ({ ordered }, range?: Range<StateKey>) => [...ordered.keys(range)],
    has: ({ ordered, plain }, key: StateKey) => [ordered.has(key), plain.has(key)],
    sizes: ({ ordered, plain }) => [ordered.size, plain.size],
  },
);

const part = fc.oneof(
  fc.integer({ min: -11, max: 11 }),
  fc.string({ unit: fc.constantFrom('1', 'a', '\uffff'), maxLength: 3 }),
);
const key = fc.oneof(part, fc.array(part, { maxLength: 3 }));
const rank = (one: unknown): number => ['number', 'string', 'object'].indexOf(typeof one);

function compare(a: StateKey, b: StateKey): number {
  if (typeof a !== 'object' || typeof b !== 'object') return rank(a) - rank(b) || (a < b ? -1 : Number(a > b));
  if (a.length === 0 || b.length === 0) return a.length - b.length;
  return compare(a[0]!, b[0]!) || compare(a.slice(1), b.slice(1));
}

function beginsWith(one: StateKey, prefix: StateKey): boolean {
  return (
    typeof one !== 'number' &&
    typeof one === typeof prefix &&
    compare(one.slice(0, (prefix as string).length), prefix) === 0
  );
}

describe('tuple keys', () => {
  it('sort element by element, after numbers and strings', () => {
    const log = new StateLog(state);
    const keys = [-1, 10, '2', [], [2], [2, 'z'], [10], ['a'], ['a', 9], ['a', 10], ['a', '1'], ['ab']];
    log.call('add', keys.toReversed());
    expect(log.query('keys')).toEqual(keys);
  });

  it('match a sorted-list model for lookups, deletes, restores and range scans', async () => {
    const prefix = key.filter((one) => typeof one !== 'number');
    const range = fc.record({ from: key, to: key, prefix, reverse: fc.boolean() }, { requiredKeys: [] });
    const keys = fc.array(key, { minLength: 300, maxLength: 900, size: 'max' });
    const property = fc.property(keys, fc.array(range, { minLength: 30 }), async ([removed, ...others], ranges) => {
      const first = new StateLog(state);
      first.call('add', [removed, ...others]);
      const log = await first.restored();
      expect(log.call('remove', removed)).toEqual([true, true]);
      const sorted = others
        .sort(compare)
        .filter((one, at) => compare(one, removed!) !== 0 && (at === 0 || compare(one, others[at - 1]!) !== 0));
      expect(log.query('sizes')).toEqual([sorted.length, sorted.length]);
      expect(sorted.flatMap((one) => log.query('has', one))).not.toContain(false);
      for (const given of ranges) {
        const { from, to, prefix: begin, reverse } = given;
        const within = sorted.filter(
          (one) =>
            (from === undefined || compare(one, from) >= 0) &&
            (to === undefined || compare(one, to) < 0) &&
            (begin === undefined || beginsWith(one, begin)),
        );
        expect(log.query('keys', { ...given })).toEqual(reverse === true ? within.reverse() : within);
      }
    });
    await fc.assert(property, { numRuns: budget(3, 20) });
  });

  it('are copied, so a command may change its array', () => {
    expect(new StateLog(state).call('reuse')).toEqual([[true, true], false, false, [['a', 1], ['a', 1]]]); // prettier-ignore
  });

  it.each([[['a', null]], [['a', ['b']]], [['a', true]]])(
    'are rejected with the index of the invalid element: %j',
    (wrong) => {
      expect(() => new StateLog(state).call('add', [wrong])).toThrow(/^part 1 of the key is/);
    },
  );

  it('are rejected when passed where a range is expected', () => {
    expect(() => new StateLog(state).query('keys', ['ann'])).toThrow('an object such as { prefix }');
  });

  it('do not collide with strings that resemble them', () => {
    const log = new StateLog(state);
    log.call('add', [['a'], '["a"]', 'a', [1], ['1']]);
    expect(log.query('sizes')).toEqual([5, 5]);
  });
});

it('an interval tree finds the same ranges as a linear scan, under random adds and deletes', async () => {
  const steps = fc.array(fc.tuple(key, key, fc.option(fc.nat(), { freq: 2 }), key), { minLength: 100 });
  const property = fc.property(steps, (all) => {
    const tree = new IntervalTree<number>();
    const spans: Span<number>[] = [];
    for (const [at, [from, to, removed, sought]] of all.entries()) {
      spans.push(tree.add(from, to, at));
      if (removed !== null) tree.delete(spans.splice(removed % spans.length, 1)[0]!);
      const found: number[] = [];
      tree.find(sought, found);
      const expected = spans.filter((span) => compare(span.from, sought) <= 0 && compare(sought, span.to) < 0);
      expect(found.sort((a, b) => a - b)).toEqual(expected.map(({ item }) => item));
    }
  });
  await fc.assert(property, { numRuns: budget(8, 50) });
});
