import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.js';
import { counter, map, MergeState } from '../../../src/entries/merge.js';

/** A replica that takes over the shares of the given replicas when it adds. */
function replica(id: string, inherited = '') {
  const state = new MergeState({ counts: map(counter()) }, { id, random: () => 0 });
  const past = {
    inherits: (run: string) => inherited.includes(run.charAt(0)),
    isKnown: (): boolean => true,
    allHave: () => true,
  };
  state.replica.past = past;
  return { state, past, count: state.data.counts.get('n'), remove: () => state.data.counts.delete('n') };
}

/** Returns the value that all have after they merged each other's states. */
function exchange(...replicas: ReturnType<typeof replica>[]): number | undefined {
  const states = replicas.map(({ state }) => state.encode());
  for (const { state } of replicas) for (const bytes of states) state.merge(bytes);
  const [first, ...others] = replicas.map(({ count }) => count.value);
  for (const value of others) expect(value).toBe(first);
  return first;
}

describe('the shares of runs that have ended', () => {
  /** Two heirs of shares of 100 and 200. */
  function heirs() {
    const a = replica('a', 'xy');
    const b = replica('b', 'xy');
    const x = replica('x');
    const y = replica('y');
    x.count.add(100);
    y.count.add(200);
    exchange(a, b, x, y);
    return { a, b };
  }

  it('stay removed if one replica takes them over while another removes them, also once the runs are forgotten', () => {
    const { a, b } = heirs();
    a.count.add(1);
    b.remove();
    expect(exchange(a, b)).toBe(1);
    a.past.isKnown = () => false;
    a.count.add(2);
    expect(exchange(a, b)).toBe(3);
  });

  it('count once if two replicas take them over, also once the runs are forgotten', () => {
    const { a, b } = heirs();
    for (const total of [303, 306, 309]) {
      a.count.add(1);
      b.count.add(2);
      expect(exchange(a, b)).toBe(total);
      a.past.isKnown = b.past.isKnown = () => false;
    }
  });

  it('are subtracted once if their heir is removed while it adds', () => {
    const { a, b } = heirs();
    a.count.add(1);
    exchange(a, b);
    b.remove();
    a.count.add(2);
    expect(exchange(a, b)).toBe(2);
  });

  it('are all removed with one heir, though another takes them over meanwhile', () => {
    const { a, b } = heirs();
    a.count.add(1);
    a.remove();
    b.count.add(2);
    expect(exchange(a, b)).toBe(2);
  });
});

it('a removal takes nothing from a share that has begun again meanwhile', () => {
  const a = replica('a');
  const b = replica('b');
  a.count.add(5);
  exchange(a, b);
  b.remove();
  a.remove();
  a.count.add(2);
  expect(exchange(a, b)).toBe(2);
});

it('an old share that arrives after the removal of a newer one counts nothing', () => {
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
])('the entry %j of another program counts as %i', (entry, value) => {
  const { state, count } = replica('a');
  state.store.write('x', ['counts', 'n'], messagePackCodec().encode(entry), []);
  expect(count.value).toBe(value);
});
