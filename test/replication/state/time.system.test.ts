import { describe, expect, it } from 'vitest';
import { openTestCluster } from '../../../src/entries/state/testing.js';
import { YEAR_MS, state, errorOf } from './time-setup.js';

describe.each([YEAR_MS, -YEAR_MS])('a clock that is off by %i ms does not move context.time', (ms) => {
  it('for good, on the leader alone', async () => {
    await using cluster = await openTestCluster(state);
    cluster.setClockOffset(await cluster.leader(), ms);
    for (let i = 0; i < 40; i++) expect(await cluster.advance(500).then(() => errorOf(cluster))).toBe(0);
  });
});
