import { deepStrictEqual, strictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { isBefore, type Range } from '../../../src/replication/state/collections/keys.ts';
import { entriesOf, SortedPages } from '../../../src/replication/state/collections/sorted-pages.ts';
import { budget } from '../../support/budget.ts';

/** A reference model: a plain map that is sorted on each read. */
class SortedMapModel {
  readonly map = new Map<number, number>();

  entries({ from = -Infinity, to = Infinity, reverse = false }: Range<number> = {}): [number, number][] {
    const found = [...this.map].filter(([key]) => key >= from && key < to).sort(([a], [b]) => a - b);
    return reverse ? found.reverse() : found;
  }
}

const key = fc.nat(2000);
const keys = fc.array(key, { minLength: 1, maxLength: 400 });
/** Changes many keys at a time, so that pages fill, split, empty and merge. */
const change = fc.oneof(
  fc.record({ do: fc.constant('set' as const), keys }),
  fc.record({ do: fc.constant('delete' as const), keys }),
  fc.record({ do: fc.constant('fill' as const), keys: fc.tuple(key) }),
  fc.record({ do: fc.constant('clear' as const), keys: fc.tuple(key) }),
);

function keysOf({
  do: action,
  keys: given,
}: {
  readonly do: string;
  readonly keys: readonly number[];
}): readonly number[] {
  return action === 'set' || action === 'delete' ? given : Array.from({ length: 600 }, (_, i) => given[0]! + i);
}

describe('SortedPages', () => {
  it('gives each iterator a stable view despite interleaved changes and other iterators', async () => {
    const step = fc.tuple(fc.constantFrom('set', 'delete', 'begin', 'begin', 'end', 'end'), fc.nat(5));
    const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const [pages, model] = [new SortedPages<number, number>(), new SortedMapModel()];
      const loops: [Iterable<unknown>, unknown[]][] = [];
      const end = (ended: typeof loops): void => ended.forEach(([loop, was]) => expect([...loop]).toEqual(was));
      for (const [value, [action, number]] of steps.entries()) {
        if (action === 'begin') loops.push([pages.entries(), model.entries()]);
        else if (action === 'end') end(loops.splice(number % loops.length, 1));
        else for (const map of [pages, model.map]) map[action](number, value);
      }
      end(loops);
    });
    await fc.assert(property, { numRuns: budget(50, 500) });
  });

  it('does not copy a page on write once its iterators have finished', () => {
    const pages = new SortedPages<number, number>();
    pages.set(1, 1);
    const [page] = pages.snapshot();
    pages.set(1, 2);
    const slice = vi.spyOn(Array.prototype, 'slice');
    const [first] = pages.entries();
    pages.set(1, 3);
    const copies = slice.mock.calls.length;
    slice.mockRestore();
    expect([page!.values, first, copies]).toEqual([[1], [1, 2], 0]);
  });

  it('matches a sorted-map model after random changes, as do its snapshots', async () => {
    const range = fc.record({ from: key, to: key, reverse: fc.boolean() }, { requiredKeys: [] });
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20 }), range, (changes, bounds) => {
        const [pages, model] = [new SortedPages<number, number>(), new SortedMapModel()];
        const snapshots: (readonly [ReturnType<typeof pages.snapshot>, [number, number][]])[] = [];
        changes.forEach((given, value) => {
          const isSet = given.do === 'set' || given.do === 'fill';
          for (const one of keysOf(given)) {
            strictEqual(isSet ? pages.set(one, value) : pages.delete(one), model.map.get(one));
            if (isSet) model.map.set(one, value);
            else model.map.delete(one);
          }
          expect([pages.size, pages.firstKey, pages.lastKey]).toEqual([
            model.map.size,
            model.entries()[0]?.[0],
            model.entries().at(-1)?.[0],
          ]);
          snapshots.push([pages.snapshot(), model.entries()]);
        });
        for (const one of model.map.keys()) strictEqual(pages.get(one), model.map.get(one));
        for (const [snapshot, entries] of snapshots) deepStrictEqual([...entriesOf(snapshot)], entries);
        expect([...entriesOf(pages.snapshot(), bounds)]).toEqual(model.entries(bounds));
      }),
      { numRuns: budget(10, 300) },
    );
  });

  it.each([
    ['share a long prefix', (n: number) => `services/payment/${n}`],
    ['are mixed with numbers', (n: number) => (n % 3 === 0 ? n : `k${n}`)],
  ])('finds strings that %s, as pages split, merge and empty', async (_, keyOf) => {
    const all = Array.from({ length: 2600 }, (_, n) => keyOf(n)).sort((a, b) => (isBefore(a, b) ? -1 : 1));
    const property = fc.property(fc.array(change, { minLength: 8, maxLength: 20 }), (changes) => {
      const [pages, model] = [new SortedPages<number | string, number>(), new Map<number | string, number>()];
      const wrong: unknown[] = [];
      for (const [value, given] of changes.entries()) {
        const isSet = given.do === 'set' || given.do === 'fill';
        for (const one of keysOf(given).map((n) => all[n]!)) {
          if ((isSet ? pages.set(one, value) : pages.delete(one)) !== model.get(one)) wrong.push(one);
          model[isSet ? 'set' : 'delete'](one, value);
        }
        wrong.push(...all.filter((one) => pages.get(one) !== model.get(one)));
        if (value % 2 === 0) pages.snapshot();
      }
      expect(wrong).toEqual([]);
      expect(Array.from(pages.entries(), ([one]) => one)).toEqual(all.filter((one) => model.has(one)));
    });
    await fc.assert(property, { numRuns: budget(4, 300) });
  });

  it('finds the right keys after 20,000 inserts and many deletes', () => {
    const pages = new SortedPages<string, number>();
    const numbers = Array.from({ length: 20_000 }, (_, i) => (i * 7919) % 20_000);
    const stays = (n: number): boolean => n % 1000 < 300;
    for (const n of numbers) pages.set(`k/${n}`, n);
    for (const n of numbers) if (!stays(n)) pages.delete(`k/${n}`);
    expect(numbers.filter((n) => pages.get(`k/${n}`) !== (stays(n) ? n : undefined))).toEqual([]);
  });

  it('merges pages when most keys are deleted', () => {
    const pages = new SortedPages<number, number>();
    for (let i = 0; i < 100_000; i++) pages.set(i, i);
    for (let i = 0; i < 100_000; i++) if (i % 100 > 0) pages.delete(i);
    expect(pages.size).toBe(1000);
    expect(pages.snapshot().length).toBeLessThan(1000 / 32);
  });

  it('reflects each set and delete immediately, as pages split and merge', () => {
    const pages = new SortedPages<number, number>();
    const keys = Array.from({ length: 1000 }, (_, i) => (i * 7) % 1000);
    for (const one of keys) {
      pages.set(one, one);
      expect(pages.get(one)).toBe(one);
    }
    for (const one of keys)
      expect([pages.delete(one), pages.set(one, 0), pages.delete(one)]).toEqual([one, undefined, 0]);
    expect(pages.size).toBe(0);
  });

  it('deletes nothing when the key is `undefined`', () => {
    const pages = new SortedPages<number, number>();
    pages.set(1, 1);
    expect(pages.delete(undefined as never)).toBeUndefined();
    expect(pages.size).toBe(1);
  });

  it('sorts numbers before strings', () => {
    const pages = new SortedPages<number | string, number>();
    for (const one of ['b', 10, '1', 9, 'a']) pages.set(one, 0);
    expect(Array.from(entriesOf(pages.snapshot()), ([one]) => one)).toEqual([9, 10, '1', 'a', 'b']);
  });
});

describe('`SortedPages` with two full pages and one extra entry', () => {
  function filled() {
    const pages = new SortedPages<number, number>();
    for (let key = 0; key <= 512; key++) pages.set(key, key);
    return pages;
  }

  it('keeps its order when a key is inserted at the end of the full first page', () => {
    const pages = filled();
    pages.delete(255);
    pages.set(-1, -1);
    pages.set(255, 255);
    expect([...pages.entries()].map(([key]) => pages.get(key))).toEqual(Array.from({ length: 514 }, (_, at) => at - 1));
  });

  it('appends correctly after the last page is emptied', () => {
    const pages = filled();
    for (const key of [512, 511]) pages.delete(key);
    pages.set(600, 600);
    expect(pages.snapshot().map(({ keys }) => keys.at(-1))).toEqual([255, 600]);
  });
});

it('`SortedPages` finds tuple keys when the caller reuses one array for every lookup', () => {
  const pages = new SortedPages<readonly number[], number>();
  for (const part of [1, 2, 3]) pages.set([part], part);
  const tuple = [0];
  expect([3, 1, 2].map((part) => pages.get(tuple.fill(part)))).toEqual([3, 1, 2]);
});
