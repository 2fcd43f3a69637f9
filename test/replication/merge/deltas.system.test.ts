import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { counter, map, MergeState, register, set } from '../../../src/entries/merge.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { budget } from '../../support/budget.ts';

const shape = { tags: set<number>(), title: register<number>(), counts: map(counter()) };
const random = seededRandom(2);

function state(id: string): MergeState<typeof shape> {
  return new MergeState(shape, { id, random, clock: new VirtualClock(0, 1e12) });
}

/**
 * Random changes: `by` picks one of two replicas, `what` the operation, and `isSeen` whether the other merges it at
 * once.
 */
const changes = fc.array(fc.record({ by: fc.nat(1), what: fc.nat(5), value: fc.nat(3), isSeen: fc.boolean() }), {
  maxLength: 20,
});
type Changes = typeof changes extends fc.Arbitrary<infer Value> ? Value : never;

/** Applies the changes, and returns their deltas and the fully merged state. */
function applyChanges(list: Changes): { readonly deltas: Uint8Array[]; readonly whole: Uint8Array } {
  const replicas = [state('a'), state('b')];
  const deltas: Uint8Array[] = [];
  for (const { by, what, value, isSeen } of list) {
    const { data } = replicas[by]!;
    const before = replicas[by]!.encode();
    [
      () => data.tags.add(value),
      () => data.tags.delete(value),
      () => data.title.set(value),
      () => data.title.delete(),
      () => data.counts.get(String(value)).add(value),
      () => data.counts.delete(String(value)),
    ][what]!();
    const delta = replicas[by]!.takeDelta();
    expect(merged([before, ...(delta === null ? [] : [delta])])).toEqual(replicas[by]!.encode());
    if (delta === null) continue;
    deltas.push(delta);
    if (isSeen) replicas[1 - by]!.merge(delta);
  }
  return { deltas, whole: merged(replicas.map((replica) => replica.encode())) };
}

function merged(parts: readonly Uint8Array[]): Uint8Array {
  const all = state('m');
  for (const part of parts) all.merge(part);
  return all.encode();
}

describe('CRDT deltas', () => {
  it('reproduce each change, and converge under reordering, batching and duplication', async () => {
    await fc.assert(
      fc.property(changes, fc.iterator(fc.nat(1000), { minLength: Infinity }), (list, numbers) => {
        const { deltas, whole } = applyChanges(list);
        const next = (): number => numbers.next().value as number;
        const shuffled = [...deltas, ...deltas.filter(() => next() % 2 === 0)].sort(() => next() - 500);
        expect(merged(shuffled)).toEqual(whole);
        const cut = next() % (shuffled.length + 1);
        expect(merged([merged(shuffled.slice(cut)), merged(shuffled.slice(0, cut))])).toEqual(whole);
      }),
      { numRuns: budget(40, 2000) },
    );
  });

  it('are small for a small change, and `merge()` returns whether they added anything', () => {
    const [a, b] = [state('a'), state('b')];
    for (let i = 0; i < 1000; i++) a.data.tags.add(i);
    b.merge(a.encode());
    a.takeDelta();
    expect(a.takeDelta()).toBeNull();
    a.data.tags.add(1000);
    const delta = a.takeDelta()!;
    expect(delta.length).toBeLessThan(60);
    expect(b.merge(delta)).toBe(true);
    expect(b.merge(delta)).toBe(false);
  });

  it('are rejected if truncated or written by a newer version', () => {
    const a = state('a');
    a.data.tags.add(1);
    a.data.counts.get('x').add(2);
    const bytes = a.encode();
    const b = state('b');
    for (let length = 0; length < bytes.length; length++) {
      try {
        b.merge(bytes.slice(0, length));
      } catch (error) {
        expect(error).toMatchObject({ code: 'malformed' });
      }
    }
    expect(() => b.merge(Uint8Array.of(2))).toThrow('upgrade');
    expect(b.data.tags.size).toBeLessThanOrEqual(1);
  });
});
