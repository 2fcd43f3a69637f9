import * as raft from '../../src/entries/raft.js';
import { scenarioOf } from '../replication/raft/raft-scenario.js';
import { shrinkScenario } from '../replication/raft/shrink-scenario.js';
import type { SeededRun } from './simulations.js';

/** What a failing run of Raft takes: as little as is found, and the events that lead to the failure. */
export function explainRaft(run: SeededRun): string {
  const { scenario, message, recent } = shrinkScenario(scenarioOf(run), raft);
  const faults = scenario.faults.map((fault) => `  ${JSON.stringify(fault)}`);
  const crashes = scenario.leaderCrashes.map((crash, i) => `  leader ${i + 1}: ${JSON.stringify(crash)}`);
  const changes = scenario.leaderChanges.map((change, i) => `  leader ${i + 1}: ${JSON.stringify(change)}`);
  const actions = scenario.actions.map((action) => `  ${JSON.stringify(action)}`);
  return [
    `it takes: ${scenario.ids.length} nodes with ${JSON.stringify(scenario.raft)}`,
    `${faults.length} faults`,
    ...faults,
    `${crashes.length} elections, of which some leaders crash`,
    ...crashes,
    `${changes.length} elections, of which some leaders are asked at once for a change of members`,
    ...changes,
    `${actions.length} actions of clients`,
    ...actions,
    `and then: ${message}, after`,
    recent,
  ].join('\n');
}
