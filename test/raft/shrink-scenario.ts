import { shrink } from '../../src/entries/testing.ts';
import type { Scenario } from './raft-scenario.ts';
import { runScenario, SimulationFailure, type LogModule } from './raft-simulation.ts';

/**
 * Shrinks a failing scenario by removing the faults, leader crashes, changes and client actions that the failure does
 * not need.
 *
 * @param budget - the maximum number of runs for each of those lists
 */
export function shrinkScenario(scenario: Scenario, protocol: LogModule, budget = 200): SimulationFailure {
  let smallest = failureOf(scenario, protocol);
  if (smallest === null) throw new Error(`seed ${scenario.seed} does not fail`);
  const fails = (changed: Partial<Scenario>): boolean => {
    const failure = failureOf({ ...smallest!.scenario, ...changed }, protocol);
    if (failure !== null) smallest = failure;
    return failure !== null;
  };
  const { at, steps } = smallest;
  fails({
    actions: scenario.actions.filter((action) => action.at <= at),
    faults: scenario.faults.filter((timed) => ('at' in timed ? timed.at <= at : timed.afterStep <= steps)),
  });
  shrink(smallest.scenario.faults, (faults) => fails({ faults }), budget);
  shrink(smallest.scenario.leaderCrashes, (leaderCrashes) => fails({ leaderCrashes }), budget);
  shrink(smallest.scenario.leaderChanges, (leaderChanges) => fails({ leaderChanges }), budget);
  shrink(smallest.scenario.actions, (actions) => fails({ actions }), budget);
  return smallest;
}

function failureOf(scenario: Scenario, protocol: LogModule): SimulationFailure | null {
  try {
    runScenario(scenario, protocol);
    return null;
  } catch (error) {
    if (error instanceof SimulationFailure) return error;
    throw error;
  }
}
