import { expect, it } from 'vitest';
import { document, MergeState } from '../../../src/entries/merge.ts';

/** Writes updates of the given sizes. Returns the document's size, and the sizes of each compaction's inputs. */
function write(sizes: readonly number[]) {
  const merges: number[][] = [];
  const text = document((updates) => {
    merges.push(updates.map(({ length }) => length));
    return new Uint8Array(updates.reduce((sum, { length }) => sum + length, 0));
  });
  const { data } = new MergeState({ text }, { id: 'a', maxValueBytes: 1000 });
  for (const size of sizes) data.text.update(new Uint8Array(size));
  return { compactions: [...merges], bytes: data.text.get()!.length };
}

const repeat = (length: number, size: number) => Array.from({ length }, () => size);

it('document compaction keeps the larger updates that it does not merge', () => {
  expect(write([600, 400, ...repeat(16, 1)])).toEqual({ compactions: [repeat(16, 1)], bytes: 1016 });
});

it('document compaction merges only as many updates as fit in `maxValueBytes`', () => {
  expect(write(repeat(17, 100)).compactions).toEqual([repeat(10, 100)]);
});

it('each reader of a document gets only the updates since its last call', () => {
  const shape = { text: document((updates) => Uint8Array.from(updates.flatMap((update) => [...update]))) };
  const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
  const read = b.data.text.reader();
  for (const byte of [1, 2]) {
    a.data.text.update(Uint8Array.of(byte));
    b.merge(a.encode());
    expect([read(), read()]).toEqual([Uint8Array.of(byte), undefined]);
  }
  expect(b.data.text.reader()()).toEqual(Uint8Array.of(1, 2));
});
