import { describe, expect, it } from 'vitest';
import { counter, map, MergeState, register, set, type MergedMap, type MergeType } from '../../../src/entries/merge.ts';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import type { DeltaEntry } from '../../../src/replication/merge/store.ts';

const shape = { title: register<string>(), tags: set<number>(), nested: map(map(set<string>())) };

const context = { vector: { a: 2, b: 1 }, beyond: {} };

const entry = (fields: Partial<DeltaEntry>): DeltaEntry => ({
  actor: 'a',
  count: 1,
  path: ['tags', 1],
  value: new Uint8Array(),
  ...fields,
});

describe('MergeState', () => {
  it.each<[string, Partial<DeltaEntry>[]]>([
    ['actors out of order', [{ actor: 'b' }, {}]],
    ['one write twice', [{}, {}]],
    ['a write that its context lacks', [{ count: 3 }]],
    ['too long a path', [{ path: Array<string>(17).fill('k') }]],
    ['a key that is not finite', [{ path: ['tags', Infinity] }]],
  ])('rejects a delta with %s, and stays unchanged', (_, entries) => {
    const state = new MergeState(shape, { id: 'x' });
    const before = state.encode();
    expect(() => state.merge(encodeDelta({ context, entries: entries.map(entry) }))).toThrow('not a merged state');
    expect(state.encode()).toEqual(before);
  });

  it('rejects a value above `maxValueBytes`, and maps nested more than 15 levels deep', () => {
    let deep: MergeType<unknown> = counter();
    for (let i = 0; i < 16; i++) deep = map(deep);
    const { data } = new MergeState({ ...shape, deep }, { id: 'a', maxValueBytes: 100 });
    expect(() => data.title.set('x'.repeat(100))).toThrow('maxValueBytes is 100');
    let at = data.deep as MergedMap<string, never>;
    for (let i = 0; i < 15; i++) at = at.get('k');
    expect(() => at.get('k')).toThrow('nested more than 15 levels deep');
  });

  it('deletes everything under a nested map key, including after it is recreated', () => {
    const { nested } = new MergeState(shape, { id: 'a' }).data;
    for (let i = 0; i < 2; i++) {
      for (const key of ['x', 'y']) nested.get('k').get(key).add('element');
      expect([nested.delete('k'), nested.keys(), nested.delete('k')]).toEqual([true, [], false]);
    }
  });

  it('converges even if two processes wrote under the same run id', () => {
    const clock = { now: () => 0, wall: () => 0, after: () => () => {} };
    const [a, b] = [1, 2].map(() => new MergeState(shape, { id: 'a', random: () => 0, clock }));
    for (const [i, { data }] of [a!, b!].entries()) {
      data.title.set(`title ${i}`);
      data.tags.add(i);
    }
    const bytes = a!.encode();
    a!.merge(b!.encode());
    b!.merge(bytes);
    expect(a!.encode()).toEqual(b!.encode());
  });

  it('ignores a value written as a different CRDT type', () => {
    const other = new MergeState({ title: counter() }, { id: 'a' });
    other.data.title.add(-1);
    const state = new MergeState({ title: register<string>() }, { id: 'b' });
    state.merge(other.encode());
    expect(state.data.title.get()).toBeUndefined();
  });
});

it.each([
  ['a 256-character string', 'x'.repeat(256)],
  ['a negative number', -1],
])('a key that is %s survives an encoding round trip', (_, key) => {
  const shape = { tags: set<string | number>() };
  const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
  a.data.tags.add(key);
  b.merge(a.encode());
  expect([...b.data.tags]).toEqual([key]);
});
