import { expect, it } from 'vitest';
import { isEmpty } from '../../../src/replication/merge/events.js';
import { recordsOf, replayInto } from '../../../src/replication/merge/replica/records.js';
import { MAX_REMOVALS, Removals } from '../../../src/replication/merge/replica/removals.js';
import { MergeStore } from '../../../src/replication/merge/store.js';

/** Three actors with 500 events each. Only the values at the given counts are left, and arrived in that order. */
function storeWith(counts: readonly number[]): MergeStore {
  const store = new MergeStore();
  const entries = [...'abc'].flatMap((actor) =>
    counts.map((count) => ({ actor, count, path: [actor, count], value: new Uint8Array(count % 7) })),
  );
  store.merge({ context: { vector: { a: 500, b: 500, c: 500 }, beyond: {} }, entries });
  return store;
}

function piecesOf(store: MergeStore, maxBytes: number) {
  const pieces = [store.pieceOf(store.context, maxBytes)];
  while (pieces.length < 100 && !isEmpty(pieces.at(-1)!.rest))
    pieces.push(store.pieceOf(pieces.at(-1)!.rest, maxBytes));
  return pieces.map(({ delta }) => delta);
}

it.each([
  ['few', [500, 1, 251, 250]],
  ['many', [500, 1, 499, 2, 3, 77, 78, 300, 120, 9]],
])('pieces of any size add up to a store with %s values among removed ones', (_, counts) => {
  const store = storeWith(counts);
  for (const maxBytes of [1, 130, 190, 333]) {
    const copy = new MergeStore();
    for (const piece of piecesOf(store, maxBytes)) copy.merge(piece);
    expect(copy.deltaOf(copy.context)).toEqual(store.deltaOf(store.context));
  }
});

it('the records of a transfer show only with the last one', () => {
  const copy = new MergeStore();
  const replay = replayInto(copy);
  const sizes = recordsOf(piecesOf(storeWith([1, 500]), 1)).map((record) => (replay(record), copy.size));
  expect(sizes).toEqual([0, 0, 0, 0, 0, 6]);
});

it('a peer gets a removal that is too old to be remembered', () => {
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

it('a piece of a store with few values has only those of the events asked for', () => {
  const { delta } = storeWith([99, 100, 400, 401]).pieceOf({ vector: {}, beyond: { b: [100, 400] } }, Infinity);
  expect(delta.entries.map(({ count }) => count)).toEqual([100, 400]);
});

it('a peer gets a removal that was dropped before changes with older events', () => {
  const store = new MergeStore();
  const removals = new Removals(store);
  store.merge({ context: { vector: { a: 3 }, beyond: {} }, entries: [] });
  for (let change = 0; change <= MAX_REMOVALS; change++) {
    removals.add('a', 1);
    removals.end({ vector: { a: change === 0 ? 3 : 1 }, beyond: {} });
  }
  expect(removals.unknownTo({ vector: { a: 2 }, beyond: {} }).vector).toEqual({ a: 2 });
});
