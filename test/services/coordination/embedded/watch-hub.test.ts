import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { WatchHub } from '../../../../src/services/coordination/embedded/watch-hub.js';

it('a watch misses no change on a member that is stopping, when another watch asks after that change', async () => {
  const changes: [key: string, revision: number, row: null][] = [];
  const local = { head: () => ({ revision: changes.length }), changesAfter: (after: number) => changes.slice(after) };
  const hub = new WatchHub(local as never, new VirtualClock());
  const first = hub.changes({ from: 'a', after: 0 });
  changes.push(['a', 1, null]); // a member that is stopping does not call `applied`
  const second = hub.changes({ from: 'a', after: 1 });
  hub.close();
  expect([await first, await second]).toEqual([
    { changes, revision: 1 },
    { changes: [], revision: 1 },
  ]);
});
