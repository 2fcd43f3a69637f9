import { expect, it } from 'vitest';
import { addDots, emptyContext, type CausalContext } from '../../../src/clock/context.ts';
import { without } from '../../../src/replication/merge/events.ts';
import {
  EarlyDeltas,
  MAX_EARLY_DELTAS,
  MAX_EARLY_RANGES,
} from '../../../src/replication/merge/replica/early-deltas.ts';

/** Sets up `EarlyDeltas`, with each delta represented by an event number of a single actor. */
function setup() {
  const known = emptyContext();
  const early = new EarlyDeltas({ lackingOf: (events: CausalContext) => without(events, known) } as never);
  const add = (from: string, delta: number, causes = [delta - 1]) => {
    const after = emptyContext();
    for (const cause of causes) addDots(after, 'x', cause, cause);
    early.add(from, after, delta as never);
  };
  const learn = (count: number) => {
    const merged: number[] = [];
    addDots(known, 'x', 1, count);
    early.release((delta) => {
      merged.push(Number(delta));
      addDots(known, 'x', Number(delta), Number(delta));
    });
    return merged;
  };
  return { early, add, learn };
}

it('out-of-order deltas are each released once, in order, up to the next missing delta', () => {
  const { add, learn } = setup();
  for (const delta of [6, 4, 3, 2]) add('b', delta);
  expect([learn(1), learn(5)]).toEqual([[2, 3, 4], [6]]);
});

it('`takePeerToAsk` returns each sender of out-of-order deltas once, most recent first', () => {
  const { add, early } = setup();
  for (const from of 'bcdc') add(from, 2);
  expect([1, 2, 3, 4].map(() => early.takePeerToAsk())).toEqual(['c', 'd', 'b', undefined]);
  add('b', 3);
  expect(early.takePeerToAsk()).toBe('b');
});

it('the oldest out-of-order delta is dropped when more than `MAX_EARLY_DELTAS` are buffered', () => {
  const { add, learn } = setup();
  for (let at = 0; at <= MAX_EARLY_DELTAS; at++) add('b', at + 2);
  expect([learn(1).length, learn(2).length]).toEqual([0, MAX_EARLY_DELTAS]);
});

it('an out-of-order delta with too many dependencies is fetched instead of buffered', () => {
  const { add, learn, early } = setup();
  add(
    'b',
    9000,
    Array.from({ length: MAX_EARLY_RANGES + 1 }, (_, at) => 2 * at + 2),
  );
  expect([learn(1), early.takePeerToAsk(), learn(8999)]).toEqual([[], 'b', []]);
});
