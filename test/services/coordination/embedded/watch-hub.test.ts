import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { WATCH_MS, WatchHub } from '../../../../src/services/coordination/embedded/watch-hub.ts';

it('a pending watch does not miss a change made while the member is stopping', async () => {
  const changes: [key: string, revision: number, row: null][] = [];
  const local = { head: () => ({ revision: changes.length }), changesAfter: (after: number) => changes.slice(after) };
  const hub = new WatchHub(local as never, new VirtualClock());
  const first = hub.changes({ from: 'a', after: 0 });
  changes.push(['a', 1, null]); // a member that is stopping does not call `onApplied`
  const second = hub.changes({ from: 'a', after: 1 });
  hub.close();
  expect([await first, await second]).toEqual([
    { changes, revision: 1 },
    { changes: [], revision: 1 },
  ]);
});

it('all pending watches must resync when a snapshot skips over their changes', async () => {
  let revision = 3;
  const local = { head: () => ({ revision }), changesAfter: (after: number) => (after < revision ? null : []) };
  const hub = new WatchHub(local as never, new VirtualClock());
  const waiting = ['a', 'b', 'c'].map((from) => hub.changes({ from, after: 3 }));
  revision = 9;
  hub.onApplied();
  hub.close();
  expect(await Promise.all(waiting)).toEqual(Array(3).fill({ changes: null, revision: 9 }));
});

it.each([
  [500, WATCH_MS],
  [501, 0],
])('an idle watch that is %i revisions behind receives the current revision after %i ms', async (revision, ms) => {
  const clock = new VirtualClock();
  const hub = new WatchHub({ head: () => ({ revision }), changesAfter: () => [] } as never, clock);
  const answer = hub.changes({ from: 'a', after: 0 });
  expect(hub.waiting).toBe(ms > 0 ? 1 : 0);
  await clock.run(ms + 1);
  expect(hub.waiting).toBe(0);
  expect(await answer).toEqual({ changes: [], revision });
});
