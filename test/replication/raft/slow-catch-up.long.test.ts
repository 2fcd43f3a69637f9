import { expect, it } from 'vitest';
import * as raft from '../../../src/entries/raft.js';
import { scenarioOf } from './raft-scenario.js';
import { runScenario } from './raft-simulation.js';

it('the simulation allows slow followers more than 20 s to catch up with a new leader', () => {
  const scenario = scenarioOf({ seed: 81, nodes: 5, faultyMs: 60_000, entriesPerSecond: 100 });
  expect(runScenario(scenario, raft).simulatedMs).toBeGreaterThan(82_000);
});
