import { describe, expect, it } from 'vitest';
import { Forgetting } from '../../../src/replication/merge/replica/forgetting.js';
import { ForgottenRuns } from '../../../src/replication/merge/replica/forgotten-runs.js';
import { neededRetirements, retiredRuns, RETIREMENTS } from '../../../src/replication/merge/retired.js';
import { MAX_FORGOTTEN, MergeStore } from '../../../src/replication/merge/store.js';

const peers = ['b', 'c', 'd'];
const own = 'a~00000002';
const empty = 'a~00000001';
const filled = 'b~00000001';

/** The first of four replicas. Of one former run nothing is left, and of another a value. */
function first() {
  const store = new MergeStore();
  store.merge({ context: { vector: { [empty]: 3 }, beyond: {} }, entries: [] });
  for (const actor of [filled, own]) store.write(actor, [actor], Uint8Array.of(1), []);
  const state: ConstructorParameters<typeof Forgetting>[1] = { run: own, peers, reports: {}, empty: null };
  const forgetting = new Forgetting(store, state);
  /** All peers report what this replica has, but for the differences. Returns the count of retirements after that. */
  const report = (differences: Record<string, object> = {}): number => {
    for (const id of peers) {
      state.reports[id] = { run: `${id}~00000002`, vector: { ...store.context.vector, ...differences[id] } };
    }
    for (let round = 0; round < 3; round++) forgetting.advance();
    return store.context.vector[RETIREMENTS] ?? 0;
  };
  return { store, report, forgetting };
}

describe.each(peers)('while only %s', (id) => {
  it.each([
    ['lacks an event of a run', { [empty]: 2 }],
    ['has one more event of a run', { [empty]: 4 }],
    ['lacks what replaced the values of a run', { [own]: 0 }],
  ])('%s, that run is not retired', (_, difference) => {
    const { report } = first();
    expect([report({ [id]: difference }), report()]).toEqual([0, 1]);
  });

  it('lacks a retirement, that is kept', () => {
    const { report } = first();
    expect([report(), report({ [id]: { [own]: 1 } }), report()]).toEqual([1, 1, 2]);
  });

  it("lacks the end of a retirement with this list, a removed replica's counts are not taken over", () => {
    const { store, report, forgetting } = first();
    const removed = 'e~00000001';
    store.write(removed, ['n'], Uint8Array.of(1), []);
    const inherits = (differences = {}): boolean => report(differences) > 0 && forgetting.inherits(removed);
    const steps = [inherits(), inherits(), inherits({ [id]: { [RETIREMENTS]: 1 } }), inherits()];
    expect([...steps, forgetting.inherits(filled)]).toEqual([false, false, false, true, false]);
    forgetting.reset();
    expect(inherits()).toBe(false);
  });

  it('has not answered the question about an unknown run, that does not count as forgotten', () => {
    const runs = new ForgottenRuns(new MergeStore(), () => {});
    const forgotten = () => [empty, filled].map((run) => runs.has(run));
    expect(forgotten()).toEqual([false, false]);
    for (const peer of peers) runs.reported(peer, peer === id ? 1 : 2, peers);
    expect(forgotten()).toEqual([true, false]);
  });
});

it('a run is retired only after its last value is gone, in a second retirement', () => {
  const { store, report } = first();
  expect([report(), report(), report(), store.size, [...store.forgotten]]).toEqual([1, 2, 2, 2, [empty]]);
  store.remove(store.entryOf(filled, 1)!);
  expect([report(), report(), [...store.forgotten]]).toEqual([3, 4, [empty, filled]]);
});

it('a late copy of a value of a retired run is not taken in', () => {
  const { store, report } = first();
  report();
  const entry = { actor: empty, count: 3, path: ['removed'], value: Uint8Array.of(1) };
  expect(store.merge({ context: { vector: { [empty]: 3 }, beyond: {} }, entries: [entry] })).toBe(false);
});

it('a replica must know the beginning of each retirement that has ended', () => {
  expect([0, 1, 2, 3, 4, 5, 6].map(neededRetirements)).toEqual([0, 0, 1, 1, 3, 3, 5]);
});

it('two retirements that began at once become one, which all must confirm again', () => {
  const { store, report } = first();
  report();
  const other = new MergeStore();
  other.retire('b~00000002', { gone: 2 });
  store.merge(other.takeDelta()!);
  expect([report(), store.retirements.length, store.forgotten.size]).toEqual([3, 1, 0]);
  expect([report(), [...store.forgotten].sort()]).toEqual([4, [empty, 'gone']]);
});

it('a retirement that was not counted is counted before it ends', () => {
  const { store, report } = first();
  store.retire(own, { [empty]: 3 });
  expect([report(), store.forgotten.size, report()]).toEqual([1, 0, 2]);
});

it('a retirement drops the values that are left of its runs, and sessions may forget those', () => {
  const { store } = first();
  const other = new MergeStore();
  other.retire('b~00000002', { [filled]: 1 });
  store.merge(other.takeDelta()!);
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
