import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { runHeartbeats, type Tally } from './heartbeat-simulation.ts';

const SEEDS = seedsFor(40, 200);

describe('heartbeats in simulation', () => {
  it(`monitors violate no invariant and end up trusting all peers, for ${SEEDS.length} seeds`, () => {
    const total: Tally = { trusted: 0, suspected: 0, restarted: 0, stopped: 0, paused: 0, crashesNoticed: 0 };
    for (const seed of SEEDS) {
      const { tally } = runHeartbeats(seed);
      for (const name of Object.keys(total) as (keyof Tally)[]) total[name] += tally[name];
    }
    // Check that the runs exercised each event: an idle simulation would pass trivially.
    expect(total.trusted).toBeGreaterThan(40 * SEEDS.length);
    expect(total.suspected).toBeGreaterThan(40 * SEEDS.length);
    expect(total.restarted).toBeGreaterThan(20 * SEEDS.length);
    expect(total.stopped).toBeGreaterThan(2 * SEEDS.length);
    expect(total.paused).toBeGreaterThan(5 * SEEDS.length);
    expect(total.crashesNoticed).toBeGreaterThan(2 * SEEDS.length);
  });
});
