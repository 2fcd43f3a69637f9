import { describe, expect, it } from 'vitest';
import { hashKey128 } from '../../src/entries/hashing.ts';
import * as raft from '../../src/entries/raft.ts';
import { formatEvent } from '../../src/entries/testing.ts';
import { hasDefaultSeeds } from '../host/seeds.ts';
import { seedsFor } from '../support/budget.ts';
import { scenarioOf, withPrimaries } from './raft-scenario.ts';
import { runScenario } from './raft-simulation.ts';

describe('Raft in simulation', () => {
  it('delivers the updates of primaries in primary order', () => {
    const runs = seedsFor(1, 50).map((seed) => runScenario(withPrimaries(scenarioOf({ seed })), raft));
    if (!hasDefaultSeeds) return;
    expect(runs.reduce((sum, { updates }) => sum + updates, 0)).toBeGreaterThan(20 * runs.length);
  });

  it('produces the same trace on every Node version', () => {
    const events: string[] = [];
    const scenario = scenarioOf({ seed: 3 });
    const { trace } = runScenario(scenario, raft, (event) => events.push(formatEvent(event)));
    const text = hashKey128(events.join('\n'));
    expect({ events: events.length, text, trace }).toMatchInlineSnapshot(`
      {
        "events": 3369,
        "text": "a2ba34f2ca38aaf6794215bd109c66f7",
        "trace": 2235129384,
      }
    `);
  });
});
