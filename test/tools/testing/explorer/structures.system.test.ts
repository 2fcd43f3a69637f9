import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareValues } from '../../../../src/tools/testing/explorer/compare.ts';
import { FingerprintSet } from '../../../../src/tools/testing/explorer/fingerprint-set.ts';
import { Interner } from '../../../../src/tools/testing/explorer/interner.ts';
import { TupleTable } from '../../../../src/tools/testing/explorer/tuple-table.ts';
import { budget } from '../../../support/budget.ts';
import { canonical } from './naive.ts';

const words = fc.array(fc.oneof(fc.nat(3), fc.nat(0xffff_ffff)), { maxLength: 6 });

const plain: fc.Arbitrary<unknown> = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constantFrom<unknown>(null, undefined, true, false, 0, 1, -1, 2.5, NaN, Infinity, '', '1', 'a', 10n),
    fc.uint8Array({ maxLength: 3 }),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('value'), { maxKeys: 3, noNullPrototype: true }),
    fc.uniqueArray(fc.nat(4)).map((members) => new Set(members)),
    fc.uniqueArray(fc.tuple(fc.nat(4), fc.nat(1)), { selector: ([key]) => key }).map((pairs) => new Map(pairs)),
  ),
})).value;

describe('TupleTable', () => {
  it('assigns the same ids as a Map keyed by strings', async () => {
    await fc.assert(
      fc.property(fc.array(words, { maxLength: 400 }), (tuples) => {
        const table = new TupleTable();
        const reference = new Map<string, number>();
        for (const tuple of tuples) {
          const key = tuple.join();
          const buffer = Uint32Array.from([...tuple, 99]); // the extra word beyond the given length must be ignored
          expect(table.has(buffer, tuple.length)).toBe(reference.has(key));
          if (!reference.has(key)) reference.set(key, reference.size);
          expect(table.add(buffer, tuple.length)).toBe(reference.get(key));
        }
        expect(table.size).toBe(reference.size);
        for (const [key, id] of reference) {
          expect(table.get(id).join()).toBe(key);
          expect(table.length(id)).toBe(table.get(id).length);
        }
      }),
    );
  });

  it('still finds existing tuples after growing to 20,000 entries', () => {
    const table = new TupleTable();
    const all = Array.from({ length: 20_000 }, (_, i) => i);
    const add = (i: number): number => table.add(Uint32Array.of(i, i * 7), 2);
    expect(all.map(add)).toEqual(all);
    expect(all.filter((i) => i % 37 === 0 && add(i) !== i)).toEqual([]);
    expect(table.size).toBe(20_000);
  });
});

describe('FingerprintSet', () => {
  it('detects duplicate tuples like a Set of strings', async () => {
    await fc.assert(
      fc.property(fc.array(words, { maxLength: 400 }), (tuples) => {
        const set = new FingerprintSet();
        const reference = new Set<string>();
        for (const tuple of tuples) {
          const known = reference.has(tuple.join());
          reference.add(tuple.join());
          expect(set.add(Uint32Array.from(tuple))).toBe(!known);
        }
        expect(set.size).toBe(reference.size);
      }),
    );
  });

  it('stores 100,000 tuples without collisions in under 22 bytes each', () => {
    const set = new FingerprintSet();
    const add = (i: number): boolean => set.add(Uint32Array.of(i >> 8, i & 255, 0));
    const all = Array.from({ length: 100_000 }, (_, i) => i);
    expect(all.filter((i) => !add(i))).toEqual([]);
    expect(all.filter((i) => i % 101 === 0 && add(i))).toEqual([]);
    expect(set.bytes / set.size).toBeLessThan(22);
  });
});

describe('Interner', () => {
  it('gives two values the same id exactly when they are structurally equal', async () => {
    await fc.assert(
      fc.property(fc.array(plain, { maxLength: 30 }), (values) => {
        const interner = new Interner(false);
        const texts = new Map<string, number>();
        for (const value of values) {
          const text = canonical(value);
          const id = interner.id(value);
          expect(texts.get(text) ?? id).toBe(id);
          texts.set(text, id);
          expect(canonical(interner.value(id))).toBe(text);
        }
        expect(new Set(texts.values()).size).toBe(texts.size);
      }),
      { numRuns: budget(150, 2000) },
    );
  });

  it('ignores the order of object fields and Set members', () => {
    const interner = new Interner(true);
    expect(interner.id({ b: 2, a: [1] })).toBe(interner.id({ a: [1], b: 2 }));
    expect(interner.id(new Set([1, 'x']))).toBe(interner.id(new Set(['x', 1])));
    expect(interner.id({ a: 1 })).not.toBe(interner.id({ a: 1, b: undefined }));
    expect(Object.isFrozen(interner.value(interner.id({ a: 1 })))).toBe(true);
  });
});

describe('compareValues', () => {
  it('is a total order that returns 0 only for structurally equal values', async () => {
    await fc.assert(
      fc.property(plain, plain, plain, (a, b, c) => {
        expect(Math.sign(compareValues(a, b))).toBe(-Math.sign(compareValues(b, a)) + 0);
        expect(compareValues(a, b) === 0).toBe(canonical(a) === canonical(b));
        if (compareValues(a, b) <= 0 && compareValues(b, c) <= 0) expect(compareValues(a, c)).toBeLessThanOrEqual(0);
      }),
      { numRuns: budget(300, 4000) },
    );
  });
});
