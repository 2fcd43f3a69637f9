import { describe, expect, it } from 'vitest';
import { counter, document, MergeState, set } from '../../../src/entries/merge.js';

it('a counter refuses to go below the least exact number', () => {
  const { sum } = new MergeState({ sum: counter() }, { id: 'a' }).data;
  sum.add(Number.MIN_SAFE_INTEGER);
  expect(() => sum.add(-1)).toThrow('would exceed the safe integers');
});

it.each([
  ['a text of 256 letters', 'x'.repeat(256)],
  ['a negative number', -1],
])('a key that is %s comes back from the bytes of a state', (_, key) => {
  const shape = { tags: set<string | number>() };
  const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
  a.data.tags.add(key);
  b.merge(a.encode());
  expect([...b.data.tags]).toEqual([key]);
});

describe('a document', () => {
  const shape = { text: document((updates) => new Uint8Array(10 * updates.length)) };

  it('takes an update that would be too large together with the others', () => {
    const { text } = new MergeState(shape, { id: 'a', maxValueBytes: 100 }).data;
    for (let i = 0; i < 20; i++) text.update(Uint8Array.of(i));
    expect(text.get()).toHaveLength(200);
  });

  it('keeps an update whose bytes the caller uses again', () => {
    const { text } = new MergeState(shape, { id: 'a' }).data;
    const update = Uint8Array.of(1);
    text.update(update);
    update.fill(2);
    expect(text.get()).toEqual(Uint8Array.of(1));
  });
});
