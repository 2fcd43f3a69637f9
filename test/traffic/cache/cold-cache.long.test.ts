import { expect, it } from 'vitest';
import { coldCache, EMPTIED_SECOND } from './cold-cache.ts';

// Pins the figures used in the guide and its chart.
it.each([
  ['coalesced', 1805, 3],
  ['each', 3013, 7.1],
] as const)(
  'a cold cache in load mode "%s" sends %i loads to the source, and recovers in %f s',
  async (...expected) => {
    const [loading, loads, seconds] = expected;
    const run = await coldCache(loading);
    const calm = run.moments.find(({ at, open }) => at > EMPTIED_SECOND + 0.5 && open <= 20)!;
    expect([run.loads, calm.at - EMPTIED_SECOND]).toEqual([loads, expect.closeTo(seconds, 5)]);
  },
);
