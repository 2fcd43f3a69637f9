import type { Scenario } from '../../raft/raft-scenario.ts';
import type { LogModule } from '../../raft/raft-simulation.ts';
import { shrinkScenario } from '../../raft/shrink-scenario.ts';

/** Shrinks a failing Raft or Zab scenario, and describes the result and the events before the failure. */
export function explainScenario(whole: Scenario, protocol: LogModule): string {
  const { scenario, message, recent } = shrinkScenario(whole, protocol);
  const faults = scenario.faults.map((fault) => `  ${JSON.stringify(fault)}`);
  const crashes = scenario.leaderCrashes.map((crash, i) => `  leader ${i + 1}: ${JSON.stringify(crash)}`);
  const changes = scenario.leaderChanges.map((change, i) => `  leader ${i + 1}: ${JSON.stringify(change)}`);
  const actions = scenario.actions.map((action) => `  ${JSON.stringify(action)}`);
  return [
    `it takes: ${scenario.ids.length} nodes with ${JSON.stringify(scenario.options)}`,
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
