import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  dottedValues,
  dottedVector,
  isDottedVersions,
  mergeDotted,
  writeDotted,
  type DottedVersions,
} from 'quorate/clock';
import { InvalidOptionError } from 'quorate/core';
import { budget } from '../support/budget.ts';

type Versions = DottedVersions<string>;

describe('dotted versions', () => {
  it('a write replaces only the values that the writer had read', () => {
    const first = writeDotted<string>({}, 'a', 'v1', {});
    const second = writeDotted(first, 'a', 'v2', {});
    const third = writeDotted(second, 'a', 'v3', { a: 1 });
    expect(third).toEqual({ a: { count: 3, values: ['v3', 'v2'] } });
    expect(dottedVector(third)).toEqual({ a: 3 });
  });

  it('a write replaces all concurrent values if the writer has read them all', () => {
    const both = mergeDotted(writeDotted({}, 'a', 'x', {}), writeDotted({}, 'b', 'y', {}));
    expect(dottedValues(both)).toEqual(['x', 'y']);
    expect(dottedValues(writeDotted(both, 'b', 'z', dottedVector(both)))).toEqual(['z']);
  });

  it('merging is commutative and never resurrects a replaced value', async () => {
    const step = fc.record({ server: fc.nat(2), reads: fc.boolean(), from: fc.option(fc.nat(2), { nil: undefined }) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        const servers: Versions[] = [{}, {}, {}];
        const models = servers.map(() => new ReferenceModel());
        for (const [i, { server, reads, from }] of steps.entries()) {
          if (from === undefined) {
            const read = reads ? dottedVector(servers[server]!) : {};
            servers[server] = writeDotted(servers[server]!, 'abc'[server]!, `v${i}`, read);
            models[server]!.write(`v${i}`, reads);
          } else {
            const merged = mergeDotted(servers[server]!, servers[from]!);
            expect(mergeDotted(servers[from]!, servers[server]!)).toEqual(merged);
            servers[server] = merged;
            models[server]!.merge(models[from]!);
          }
          expect(isDottedVersions(servers[server])).toBe(true);
          expect(dottedValues(servers[server]).sort()).toEqual(models[server]!.values());
        }
      }),
      { numRuns: budget(150, 500) },
    );
  });

  it('writeDotted rejects an invalid server id', () => {
    expect(() => writeDotted({}, 'a b', 1, {})).toThrow(InvalidOptionError);
  });

  it('isDottedVersions returns false for malformed values', () => {
    const wrong = [
      null,
      [],
      { a: null },
      { a: { count: 1 } },
      { a: { count: 1, values: [1, 2] } },
      { 'a b': { count: 0, values: [] } },
    ];
    expect(wrong.filter(isDottedVersions)).toEqual([]);
  });
});

/** The reference model: tracks every value ever seen, and which values were replaced. */
class ReferenceModel {
  readonly #seen = new Set<string>();
  readonly #replaced = new Set<string>();

  write(value: string, reads: boolean): void {
    if (reads) for (const seen of this.#seen) this.#replaced.add(seen);
    this.#seen.add(value);
  }

  merge(other: ReferenceModel): void {
    for (const value of other.#seen) this.#seen.add(value);
    for (const value of other.#replaced) this.#replaced.add(value);
  }

  values(): string[] {
    return [...this.#seen].filter((value) => !this.#replaced.has(value)).sort();
  }
}

it('`writeDotted` rejects a version vector with an invalid node id or a fractional count', () => {
  for (const read of [{ 'a b': 1 }, { a: 0.5 }])
    expect(() => writeDotted({}, 'a', 'x', read as never)).toThrow('read is');
});

it('merging with an older state does not resurrect a replaced value', () => {
  const older = { a: { count: 2, values: ['v2', 'v1'] } };
  const newer = { a: { count: 3, values: ['v3'] } };
  expect([mergeDotted(older, newer), mergeDotted(newer, older)]).toEqual([newer, newer]);
});

it.each([1.5, '1', Infinity])('`isDottedVersions` returns false for the invalid count %o', (count) => {
  expect(isDottedVersions({ a: { count, values: [] } })).toBe(false);
});
