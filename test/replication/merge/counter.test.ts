import { expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { counter, map, MergeState } from '../../../src/entries/merge.ts';

function replica(id: string) {
  const state = new MergeState({ counts: map(counter()) }, { id, random: () => 0 });
  return { state, count: state.data.counts.get('n'), remove: () => state.data.counts.delete('n') };
}

/** Merges every replica's state into all others, and returns the converged value. */
function exchange(...replicas: ReturnType<typeof replica>[]): number | undefined {
  const states = replicas.map(({ state }) => state.encode());
  for (const { state } of replicas) for (const bytes of states) state.merge(bytes);
  const [first, ...others] = replicas.map(({ count }) => count.value);
  for (const value of others) expect(value).toBe(first);
  return first;
}

it.each([
  ['once if two replicas adopted it', [102, 1, [['x', 1, 100, 1]]], 103],
  ['as zero if it was concurrently removed', [100, 'x', 1], 1],
])('a counter entry taken over from another writer by version 0.3.0 counts %s', (_, other, value) => {
  const { state, count } = replica('c');
  for (const [actor, entry] of Object.entries({ a: [101, 1, [['x', 1, 100, 1]]], b: other }))
    state.store.write(actor, ['counts', 'n'], messagePackCodec().encode(entry), []);
  expect(count.value).toBe(value);
});

it('a counter that is removed and incremented again is unaffected by a concurrent removal', () => {
  const a = replica('a');
  const b = replica('b');
  a.count.add(5);
  exchange(a, b);
  b.remove();
  a.remove();
  a.count.add(2);
  expect(exchange(a, b)).toBe(2);
});

it('a removed counter is not resurrected when an older state arrives late', () => {
  const a = replica('a');
  const b = replica('b');
  const late = replica('c');
  a.count.add(5);
  const old = a.state.encode();
  a.count.add(2);
  exchange(a, b);
  b.remove();
  for (const bytes of [b.state.takeDelta()!, old]) late.state.merge(bytes);
  expect([late.count.value, late.state.data.counts.has('n')]).toEqual([0, false]);
});

it.each([
  [[7, 1], 7],
  [['7', 1], 0],
  [[0.5, 1], 0],
  [[7, 1, [null, ['x', 1, 0.5, 1], ['x', '1', 2, 1], ['x', 1, 2, '1']]], 7],
])('the raw counter entry %j counts as %i', (entry, value) => {
  const { state, count } = replica('a');
  state.store.write('x', ['counts', 'n'], messagePackCodec().encode(entry), []);
  expect(count.value).toBe(value);
});

it('a counter throws rather than go below `Number.MIN_SAFE_INTEGER`', () => {
  const { sum } = new MergeState({ sum: counter() }, { id: 'a' }).data;
  sum.add(Number.MIN_SAFE_INTEGER);
  expect(() => sum.add(-1)).toThrow('would exceed the safe integers');
});

it('a counter with more than 32 writers sums their latest increments', () => {
  const [reader, writers] = [replica('r'), Array.from({ length: 40 }, (_, n) => replica(`w${n}`))];
  for (const total of [40, 80]) {
    for (const { count, state } of writers) {
      count.add(1);
      reader.state.merge(state.encode());
    }
    expect(reader.count.value).toBe(total);
  }
});
