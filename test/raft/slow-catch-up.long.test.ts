import { expect, it } from 'vitest';
import * as raft from '../../src/entries/raft.ts';
import { scenarioOf } from './raft-scenario.ts';
import { runScenario } from './raft-simulation.ts';

it('the simulation allows slow followers more than 20 s to catch up with a new leader', () => {
  const scenario = scenarioOf({ seed: 81, nodes: 5, faultyMs: 60_000, entriesPerSecond: 100 });
  expect(runScenario(scenario, raft).simulatedMs).toBeGreaterThan(82_000);
});
