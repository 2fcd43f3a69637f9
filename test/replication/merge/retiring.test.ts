import { describe, expect, it } from 'vitest';
import { encodeVector } from '../../../src/base/clock/vector.js';
import { ForgottenRuns } from '../../../src/replication/merge/replica/forgotten-runs.js';
import { neededRetirements, retiredRuns } from '../../../src/replication/merge/retired.js';
import { MAX_FORGOTTEN, MergeStore } from '../../../src/replication/merge/store.js';

const peers = ['b', 'c', 'd'];
const own = 'a~00000002';
const empty = 'a~00000001';
const filled = 'b~00000001';

describe.each(peers)('while only %s', (id) => {
  it('has not answered the question about an unknown run, that does not count as forgotten', () => {
    const runs = new ForgottenRuns(new MergeStore(), () => {});
    const forgotten = () => [empty, filled].map((run) => runs.has(run));
    expect(forgotten()).toEqual([false, false]);
    for (const peer of peers) runs.reported(peer, peer === id ? 1 : 2, peers);
    expect(forgotten()).toEqual([true, false]);
  });
});

it('a replica must know the beginning of each retirement that has ended', () => {
  expect([0, 1, 2, 3, 4, 5, 6].map(neededRetirements)).toEqual([0, 0, 1, 1, 3, 3, 5]);
});

it('a retirement by 0.3.0 drops the values of its runs, and late copies of them', () => {
  const [store, other] = [new MergeStore(), new MergeStore()];
  for (const actor of [filled, own]) store.write(actor, [actor], Uint8Array.of(1), []);
  other.write('b~00000002', [], encodeVector({ [filled]: 1 }), []);
  for (const delta of [other.takeDelta()!, store.takeDelta()!]) store.merge(delta);
  expect([store.size, store.isForgotten(filled), store.isForgotten(own)]).toEqual([1, true, false]);
});

it('a malformed retirement retires nothing', () => {
  expect(retiredRuns([{ value: Uint8Array.of(255) }])).toEqual({});
});

it('a store remembers only the latest forgotten runs', () => {
  const store = new MergeStore();
  for (let run = 0; run <= MAX_FORGOTTEN; run++) store.forget(String(run));
  expect([store.forgotten.size, store.isForgotten('0')]).toEqual([MAX_FORGOTTEN, false]);
});

describe('an unknown run that a session names', () => {
  it('is forgotten after four reports of an older program', () => {
    const runs = new ForgottenRuns(new MergeStore(), () => {});
    runs.has(empty);
    expect([1, 2, 3, 4].map(() => runs.reported('b', null, ['b']))).toEqual([false, false, false, true]);
  });

  it('is not forgotten if its events arrive before the answer', () => {
    const store = new MergeStore();
    const runs = new ForgottenRuns(store, () => {});
    runs.has(filled);
    store.write(filled, ['x'], Uint8Array.of(1), []);
    expect([runs.reported('b', 1, ['b']), runs.has(filled)]).toEqual([false, false]);
  });

  it('is not asked for while 1000 questions are open', () => {
    let asked = 0;
    const runs = new ForgottenRuns(new MergeStore(), () => asked++);
    for (let run = 0; run <= 1000; run++) runs.has(String(run));
    expect(asked).toBe(1000);
    runs.reported('b', 1, ['b']);
    runs.has('1000');
    expect(asked).toBe(1001);
  });
});
