import { expect, it } from 'vitest';
import { isEmpty } from '../../../src/replication/merge/events.ts';
import { encodeRecords, replayInto } from '../../../src/replication/merge/replica/records.ts';
import { MAX_REMOVALS, Removals } from '../../../src/replication/merge/replica/removals.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';

/** Creates a store with three actors of 500 events each. Only the values at `counts` remain, merged in that order. */
function storeWith(counts: readonly number[]): MergeStore {
  const store = new MergeStore();
  const entries = [...'abc'].flatMap((actor) =>
    counts.map((count) => ({ actor, count, path: [actor, count], value: new Uint8Array(count % 7) })),
  );
  store.merge({ context: { vector: { a: 500, b: 500, c: 500 }, beyond: {} }, entries });
  return store;
}

function chunksOf(store: MergeStore, maxBytes: number) {
  const chunks = [store.pieceOf(store.context, maxBytes)];
  while (chunks.length < 100 && !isEmpty(chunks.at(-1)!.rest))
    chunks.push(store.pieceOf(chunks.at(-1)!.rest, maxBytes));
  return chunks.map(({ delta }) => delta);
}

it.each([
  ['few', [500, 1, 251, 250]],
  ['many', [500, 1, 499, 2, 3, 77, 78, 300, 120, 9]],
])('merging chunks of any size reproduces a store that has removals and %s live values', (_, counts) => {
  const store = storeWith(counts);
  for (const maxBytes of [1, 130, 190, 333]) {
    const copy = new MergeStore();
    for (const chunk of chunksOf(store, maxBytes)) copy.merge(chunk);
    expect(copy.deltaOf(copy.context)).toEqual(store.deltaOf(store.context));
  }
});

it('a replayed transfer becomes visible only with its last record', () => {
  const copy = new MergeStore();
  const replay = replayInto(copy);
  const sizes = encodeRecords(chunksOf(storeWith([1, 500]), 1)).map((record) => (replay(record), copy.size));
  expect(sizes).toEqual([0, 0, 0, 0, 0, 6]);
});

it('a peer still learns of a removal that was evicted from the removal history', () => {
  const store = new MergeStore();
  const removals = new Removals(store);
  store.merge({ context: { vector: { a: 2, b: 1 }, beyond: {} }, entries: [] });
  removals.add('a', 1);
  removals.end({ vector: { a: 2 }, beyond: {} });
  for (let count = 0; count < MAX_REMOVALS; count++) {
    removals.add('b', 1);
    removals.end({ vector: { b: 1 }, beyond: {} });
  }
  expect(removals.unknownTo({ vector: { a: 1, b: 1 }, beyond: {} }).vector['a']).toBe(1);
});

it('a chunk of a sparse store contains only the values of the requested events', () => {
  const { delta } = storeWith([99, 100, 400, 401]).pieceOf({ vector: {}, beyond: { b: [100, 400] } }, Infinity);
  expect(delta.entries.map(({ count }) => count)).toEqual([100, 400]);
});

it('`Removals.unknownTo` accounts for an evicted removal that is newer than the retained ones', () => {
  const store = new MergeStore();
  const removals = new Removals(store);
  store.merge({ context: { vector: { a: 3 }, beyond: {} }, entries: [] });
  for (let change = 0; change <= MAX_REMOVALS; change++) {
    removals.add('a', 1);
    removals.end({ vector: { a: change === 0 ? 3 : 1 }, beyond: {} });
  }
  expect(removals.unknownTo({ vector: { a: 2 }, beyond: {} }).vector).toEqual({ a: 2 });
});
