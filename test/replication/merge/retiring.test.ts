import { describe, expect, it } from 'vitest';
import { encodeVector } from '../../../src/clock/vector.ts';
import { ForgottenRuns } from '../../../src/replication/merge/replica/forgotten-runs.ts';
import { neededRetirements, retiredRuns } from '../../../src/replication/merge/retired.ts';
import { MAX_FORGOTTEN, MergeStore } from '../../../src/replication/merge/store.ts';

const peers = ['b', 'c', 'd'];
const own = 'a~00000002';
const empty = 'a~00000001';
const filled = 'b~00000001';

describe.each(peers)('when only peer %s has not answered', (id) => {
  it('an unknown writer is not considered forgotten until every peer has answered', () => {
    const runs = new ForgottenRuns(new MergeStore(), () => {});
    const forgotten = () => [empty, filled].map((run) => runs.has(run));
    expect(forgotten()).toEqual([false, false]);
    for (const peer of peers) runs.recordReport(peer, peer === id ? 1 : 2, peers);
    expect(forgotten()).toEqual([true, false]);
  });
});

it('`neededRetirements` returns the largest odd count below its argument, or 0', () => {
  expect([0, 1, 2, 3, 4, 5, 6].map(neededRetirements)).toEqual([0, 0, 1, 1, 3, 3, 5]);
});

it("a retirement by version 0.3.0 drops the retired writers' values, including late duplicates", () => {
  const [store, other] = [new MergeStore(), new MergeStore()];
  for (const actor of [filled, own]) store.write(actor, [actor], Uint8Array.of(1), []);
  other.write('b~00000002', [], encodeVector({ [filled]: 1 }), []);
  for (const delta of [other.takeDelta()!, store.takeDelta()!]) store.merge(delta);
  expect([store.size, store.isForgotten(filled), store.isForgotten(own)]).toEqual([1, true, false]);
});

it('a malformed retirement retires nothing', () => {
  expect(retiredRuns([{ value: Uint8Array.of(255) }])).toEqual({});
});

it('a store remembers only the last `MAX_FORGOTTEN` forgotten writers', () => {
  const store = new MergeStore();
  for (let run = 0; run <= MAX_FORGOTTEN; run++) store.forget(String(run));
  expect([store.forgotten.size, store.isForgotten('0')]).toEqual([MAX_FORGOTTEN, false]);
});

describe('an unknown writer named by a session', () => {
  it("is not considered forgotten if its events arrive before the peer's answer", () => {
    const store = new MergeStore();
    const runs = new ForgottenRuns(store, () => {});
    runs.has(filled);
    store.write(filled, ['x'], Uint8Array.of(1), []);
    expect([runs.recordReport('b', 1, ['b']), runs.has(filled)]).toEqual([false, false]);
  });

  it('is not looked up while 1000 lookups are pending', () => {
    let asked = 0;
    const runs = new ForgottenRuns(new MergeStore(), () => asked++);
    for (let run = 0; run <= 1000; run++) runs.has(String(run));
    expect(asked).toBe(1000);
    runs.recordReport('b', 1, ['b']);
    runs.has('1000');
    expect(asked).toBe(1001);
  });
});

describe('a missing write that a session waits for', () => {
  function awaited(ids: readonly string[]): ForgottenRuns {
    const runs = new ForgottenRuns(new MergeStore(), () => {});
    runs.setPeers(ids);
    runs.isLost(filled, 1);
    runs.recordReport('b', 1, ids);
    return runs;
  }

  it('is not declared lost by a report that predates the wait', () => {
    const runs = awaited(['b']);
    expect([1, 2].map((count) => runs.isLost(filled, count))).toEqual([true, false]);
  });

  it('is lost once the only peer with stale reports is removed', () => {
    const runs = awaited(['b', 'c']);
    runs.setPeers(['b']);
    runs.recordReport('c', 0, ['b']);
    expect(runs.isLost(filled, 1)).toBe(true);
  });

  it('is no longer tracked if it is the oldest of more than 1000 awaited writes', () => {
    const runs = awaited(['b']);
    for (let count = 2; count <= 1001; count++) runs.isLost(filled, count);
    runs.recordReport('b', 1001, ['b']);
    expect([2, 1001, 1].map((count) => runs.isLost(filled, count))).toEqual([true, true, false]);
  });
});

it('a writer counts as ended only if its last event is its end marker', () => {
  const store = new MergeStore();
  expect(store.hasEnded(own)).toBe(false);
  for (const actor of [own, filled]) store.end(actor);
  store.write(filled, ['x'], Uint8Array.of(1), []);
  expect([own, filled].map((actor) => store.hasEnded(actor))).toEqual([true, false]);
});
