import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import {
  counter,
  document,
  growingCounter,
  map,
  MergeState,
  multiRegister,
  register,
  set,
  type MergeShape,
} from '../../../src/entries/merge.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { skewedClock, YEAR_MS } from '../../support/skewed-clock.ts';
import { sorted } from './naive.ts';

const random = seededRandom(1);
const clock = new VirtualClock(0, 1_700_000_000_000);

function replicas<Shape extends MergeShape>(shape: Shape, ids = ['a', 'b', 'c']): MergeState<Shape>[] {
  return ids.map((id) => new MergeState(shape, { id, random, clock }));
}

function exchange(states: readonly MergeState<MergeShape>[]): void {
  for (const to of states) for (const from of states) to.merge(from.encode());
  for (const to of states) for (const from of states) to.merge(from.encode());
}

describe('a CRDT set', () => {
  it('lets an add win over a concurrent remove', () => {
    const [a, b] = replicas({ tags: set() });
    a!.data.tags.add('red');
    exchange([a!, b!]);
    a!.data.tags.add('red');
    b!.data.tags.delete('red');
    exchange([a!, b!]);
    expect(a!.data.tags.has('red')).toBe(true);
    expect(b!.data.tags.has('red')).toBe(true);
  });

  it('does not resurrect a removed element when stale data arrives', () => {
    const [a, b, c] = replicas({ tags: set() });
    a!.data.tags.add('red');
    const late = a!.takeDelta()!;
    c!.merge(late);
    b!.merge(late);
    b!.data.tags.delete('red');
    a!.merge(b!.takeDelta()!);
    a!.merge(late);
    a!.merge(c!.encode());
    expect(a!.data.tags.size).toBe(0);
  });

  it('ends up empty when every add was removed (a test case from riak_dt)', () => {
    const [a, b, c] = replicas({ tags: set() });
    a!.data.tags.add('Z');
    c!.merge(a!.encode());
    a!.data.tags.delete('Z');
    b!.data.tags.add('Z');
    a!.merge(b!.encode());
    b!.data.tags.delete('Z');
    for (const other of [b!, c!]) a!.merge(other.encode());
    expect(Array.from(a!.data.tags)).toEqual([]);
  });

  it('distinguishes numbers from strings, and accepts any string', () => {
    const [a, b] = replicas({ tags: set<string | number>() });
    const elements = [1, '1', -1.5, '', '__proto__', 'ü', '漢'.repeat(300), 2 ** 53];
    for (const element of elements) a!.data.tags.add(element);
    b!.merge(a!.takeDelta()!);
    expect(sorted(Array.from(b!.data.tags, String))).toEqual(sorted(elements.map(String)));
    for (const element of elements) expect(b!.data.tags.has(element)).toBe(true);
    expect(() => a!.data.tags.add(NaN)).toThrow(expect.objectContaining({ code: 'invalid-key' }));
  });
});

describe('a CRDT counter', () => {
  it('keeps an increment that is concurrent with two removals on other replicas', () => {
    const [a, b, c] = replicas({ visits: map(counter()) });
    const change = (state: typeof a, how: (visits: NonNullable<typeof a>['data']['visits']) => unknown): Uint8Array => {
      how(state!.data.visits);
      return state!.takeDelta()!;
    };
    const first = change(b, (visits) => visits.get('x').add(71));
    c!.merge(change(b, (visits) => visits.get('x').add(3)));
    const removal = change(c, (visits) => visits.delete('x'));
    for (const late of [removal, first]) a!.merge(late);
    change(a, (visits) => visits.get('x').add(1));
    change(b, (visits) => visits.get('x').add(31));
    change(a, (visits) => visits.delete('x'));
    exchange([a!, b!, c!]);
    expect([a, b, c].map((state) => state!.data.visits.get('x').value)).toEqual([31, 31, 31]);
  });

  it('counts each increment once despite duplicated and reordered deltas', () => {
    const [a, b] = replicas({ visits: counter() });
    a!.data.visits.add(2);
    const delta = a!.takeDelta()!;
    a!.data.visits.add(3);
    b!.data.visits.add(-1);
    for (const bytes of [a!.takeDelta()!, delta, a!.encode(), delta]) b!.merge(bytes);
    expect(b!.data.visits.value).toBe(4);
  });

  it('keeps only the increments concurrent with its removal', () => {
    const [a, b, c] = replicas({ visits: map(counter()) });
    a!.data.visits.get('x').add(5);
    exchange([a!, b!, c!]);
    a!.data.visits.get('x').add(1);
    b!.data.visits.delete('x');
    c!.data.visits.delete('x');
    expect(b!.data.visits.has('x')).toBe(false);
    exchange([a!, b!, c!]);
    for (const { data } of [a!, b!, c!]) expect(data.visits.get('x').value).toBe(1);
  });

  it('discards the tombstone of a removal once the original writer increments again', () => {
    const [a, b] = replicas({ visits: map(counter()) });
    a!.data.visits.get('x').add(5);
    exchange([a!, b!]);
    b!.data.visits.delete('x');
    exchange([a!, b!]);
    a!.data.visits.get('x').add(1);
    expect(a!.data.visits.get('x').value).toBe(1);
    expect(a!.store.size).toBe(1);
    a!.data.visits.delete('x');
    expect(a!.store.size).toBe(0);
  });

  it('rejects fractions, overflow and, if grow-only, negative amounts', () => {
    const [a] = replicas({ up: growingCounter(), any: counter() });
    expect(() => a!.data.up.add(-1)).toThrow('amount is -1');
    expect(() => a!.data.any.add(0.5)).toThrow('amount is 0.5');
    a!.data.any.add(Number.MAX_SAFE_INTEGER);
    expect(() => a!.data.any.add(1)).toThrow(expect.objectContaining({ code: 'overflow' }));
  });
});

describe('a last-writer-wins register', () => {
  it('keeps the later of two concurrent writes', () => {
    const [a, b] = replicas({ title: register<string>() });
    b!.data.title.set('earlier');
    clock.advance(1);
    a!.data.title.set('later');
    exchange([a!, b!]);
    expect([a!.data.title.get(), b!.data.title.get()]).toEqual(['later', 'later']);
  });

  it('breaks a timestamp tie the same way on every replica', () => {
    const [a, b] = replicas({ title: register<string>() });
    b!.data.title.set('of b');
    a!.data.title.set('of a');
    exchange([a!, b!]);
    expect([a!.data.title.get(), b!.data.title.get()]).toEqual(['of b', 'of b']);
  });

  it('overwrites a value timestamped an hour ahead, without adopting that timestamp', () => {
    const ahead = new MergeState(
      { title: register<string>() },
      { id: 'z', random, clock: new VirtualClock(0, clock.wall() + 3_600_000) },
    );
    const [a, b] = replicas({ title: register<string>() });
    ahead.data.title.set('tomorrow');
    a!.merge(ahead.encode());
    a!.data.title.set('today');
    ahead.merge(a!.encode());
    expect(ahead.data.title.get()).toBe('today');
    clock.advance(1);
    b!.data.title.set('now');
    b!.merge(a!.encode());
    expect(b!.data.title.get()).toBe('now');
  });

  it('lets the later write win again once a clock that was a year ahead is corrected', () => {
    const [shape, wrong] = [{ title: register<string>(), other: register<string>() }, skewedClock(clock)];
    const [a, b] = [new MergeState(shape, { id: 'a', random, clock: wrong }), replicas(shape, ['b'])[0]!];
    wrong.aheadMs = YEAR_MS;
    a.data.other.set('next year');
    wrong.aheadMs = 0;
    a.data.title.set('earlier');
    clock.advance(1500);
    b.data.title.set('later');
    exchange([a, b]);
    expect([a.data.title.get(), b.data.title.get()]).toEqual(['later', 'later']);
  });

  it("keeps a replica's last write after its clock is set back, even if an earlier delta is lost", () => {
    const [shape, wrong] = [{ title: register<string>() }, skewedClock(clock)];
    const [a, b] = [new MergeState(shape, { id: 'a', random, clock: wrong }), replicas(shape, ['b'])[0]!];
    const [first, , third] = [YEAR_MS, 0, 0].map((aheadMs, i) => {
      wrong.aheadMs = aheadMs;
      a.data.title.set(`write ${i + 1}`);
      return a.takeDelta()!;
    });
    b.merge(first!);
    b.merge(third!);
    expect(b.data.title.get()).toBe('write 3');
  });

  it('copies values on `set()` and `get()`', () => {
    const [a] = replicas({ title: register<{ words: string[] }>() });
    const value = { words: ['one'] };
    a!.data.title.set(value);
    value.words.push('two');
    a!.data.title.get()!.words.push('three');
    expect(a!.data.title.get()).toEqual({ words: ['one'] });
  });
});

describe('a multi-value register', () => {
  it('keeps concurrent writes, in the same order on every replica, until overwritten', () => {
    const [a, b, c] = replicas({ draft: multiRegister<string>() });
    a!.data.draft.set('old');
    exchange([a!, b!, c!]);
    b!.data.draft.set('of b');
    a!.data.draft.set('of a');
    exchange([a!, b!, c!]);
    for (const { data } of [a!, b!, c!]) expect(data.draft.get()).toEqual(['of a', 'of b']);
    c!.data.draft.set('both');
    exchange([a!, b!, c!]);
    expect(a!.data.draft.get()).toEqual(['both']);
  });
});

describe('a CRDT document', () => {
  /** A merge function that treats updates as sets of words. */
  const words = (updates: readonly Uint8Array[]): Uint8Array => {
    const all = updates.flatMap((update) => new TextDecoder().decode(update).split(' '));
    return new TextEncoder().encode(sorted(new Set(all)).join(' '));
  };
  const textOf = (update: Uint8Array | undefined): string => new TextDecoder().decode(update);

  it('merges concurrent updates from two replicas', () => {
    const [a, b] = replicas({ text: document(words) });
    expect(a!.data.text.get()).toBeUndefined();
    a!.data.text.update(new TextEncoder().encode('one'));
    b!.data.text.update(new TextEncoder().encode('two'));
    exchange([a!, b!]);
    expect([a!, b!].map(({ data }) => textOf(data.text.get()))).toEqual(['one two', 'one two']);
  });

  it('compacts its updates periodically', () => {
    const [a] = replicas({ text: document(words) });
    for (let i = 0; i < 100; i++) a!.data.text.update(new TextEncoder().encode(String(i)));
    expect(a!.store.size).toBeLessThanOrEqual(16);
    expect(textOf(a!.data.text.get()).split(' ')).toHaveLength(100);
  });

  it('keeps accepting updates after growing beyond `maxValueBytes`', () => {
    const a = new MergeState({ text: document(words) }, { id: 'a', random, clock, maxValueBytes: 1000 });
    for (let i = 0; i < 200; i++) a.data.text.update(new TextEncoder().encode(`word${i}`.padEnd(90, 'x')));
    expect(textOf(a.data.text.get()).split(' ')).toHaveLength(200);
    expect(a.store.size).toBeLessThan(50); // for 18 kB
  });
});

describe('MergeState', () => {
  it('uses a new run id per instance, so a restored backup never reuses a write id', () => {
    const [a, b] = replicas({ tags: set() });
    a!.data.tags.add('before');
    const backup = a!.encode();
    a!.data.tags.add('lost');
    b!.merge(a!.encode());
    const [restored] = replicas({ tags: set() }, ['a']);
    restored!.merge(backup);
    restored!.data.tags.add('new');
    b!.merge(restored!.encode());
    expect(sorted(b!.data.tags)).toEqual(['before', 'lost', 'new']);
    expect(restored!.actor).not.toBe(a!.actor);
  });

  it('converges even if two replicas share a run id', () => {
    const clones = [1, 2].map(
      () => new MergeState({ title: register<string>(), tags: set() }, { id: 'a', random: () => 0.5, clock }),
    );
    const [a, b] = clones;
    a!.data.title.set('one');
    b!.data.tags.add('two');
    exchange(clones);
    expect(a!.encode()).toEqual(b!.encode());
  });

  it('preserves and forwards values that are not in its own shape', () => {
    const [newer] = replicas({ tags: set(), more: register<number>() });
    const [older] = replicas({ tags: set() }, ['b']);
    newer!.data.more.set(5);
    older!.merge(newer!.encode());
    const [another] = replicas({ more: register<number>() }, ['d']);
    another!.merge(older!.encode());
    expect(another!.data.more.get()).toBe(5);
  });

  it('ignores a value written as a different CRDT type', () => {
    const [a] = replicas({ value: set() });
    a!.data.value.add('x');
    const [b] = replicas({ value: map(counter()) }, ['b']);
    b!.merge(a!.encode());
    expect(b!.data.value.get('x').value).toBe(0);
    expect(b!.data.value.keys()).toEqual([]);
    b!.data.value.get('x').add(1);
    expect(b!.data.value.get('x').value).toBe(1);
  });

  it('rejects an invalid id with a clear error', () => {
    expect(() => new MergeState({}, { id: 'a'.repeat(120) })).toThrow('at most 119 characters');
  });
});

it('clearing a set or deleting a document removes only the data that the replica has seen', () => {
  const [a, b] = replicas({ tags: set(), text: document((updates) => updates[0]!) });
  a!.data.tags.add('x').add('y');
  a!.data.text.update(Uint8Array.of(1));
  exchange([a!, b!]);
  b!.data.tags.clear();
  b!.data.text.delete();
  a!.data.tags.add('z');
  exchange([a!, b!]);
  expect([[...a!.data.tags], a!.data.text.get()]).toEqual([['z'], undefined]);
});

it('a map does not list an inner map whose counters were all removed', () => {
  const [a, b] = replicas({ counts: map(map(counter())) });
  a!.data.counts.get('outer').get('inner').add();
  exchange([a!, b!]);
  b!.data.counts.get('outer').delete('inner');
  expect(b!.data.counts.keys()).toEqual([]);
});

it("a register keeps a replica's latest write when an earlier write arrives out of order", () => {
  const [a, b] = replicas({ title: register<number>() });
  const deltas = [1, 2, 3].map((value) => (a!.data.title.set(value), a!.takeDelta()!));
  for (const at of [2, 0]) b!.merge(deltas[at]!);
  expect(b!.data.title.get()).toBe(3);
});

describe('a document', () => {
  const shape = { text: document((updates) => new Uint8Array(10 * updates.length)) };

  it('accepts an update even if compacting would exceed `maxValueBytes`', () => {
    const { text } = new MergeState(shape, { id: 'a', maxValueBytes: 100 }).data;
    for (let i = 0; i < 20; i++) text.update(Uint8Array.of(i));
    expect(text.get()).toHaveLength(200);
  });

  it('copies an update, so the caller can reuse the buffer', () => {
    const { text } = new MergeState(shape, { id: 'a' }).data;
    const update = Uint8Array.of(1);
    text.update(update);
    update.fill(2);
    expect(text.get()).toEqual(Uint8Array.of(1));
  });
});
