import { seededRandom, type NodeId } from '../../../src/entries/core.ts';
import * as zab from '../../../src/entries/zab.ts';
import { scenarioOf, withPrimaries, type Scenario, type ScenarioOptions } from '../../raft/raft-scenario.ts';
import type { LogMessage, LogModule } from '../../raft/raft-simulation.ts';

/**
 * The scenario for a seed: Raft's faults with a random `finalizeWaitMs`. Half of the runs have primaries instead of
 * clients, and a quarter have a rigged election.
 */
export function zabRunOf(options: ScenarioOptions): [Scenario, LogModule] {
  const random = seededRandom(options.seed, 5);
  const scenario = random() < 0.5 ? withPrimaries(scenarioOf(options)) : scenarioOf(options);
  const { electionTimeoutMs } = scenario.options;
  if (electionTimeoutMs === undefined) return [scenario, zab];
  const finalizeWaitMs = electionTimeoutMs * [0, 0.2, 0.2, 0.5][Math.floor(4 * random())]!;
  const protocol = random() < 0.25 ? rigged(scenario.ids[0]!, scenario.faultyMs) : zab;
  return [{ ...scenario, options: { ...scenario.options, finalizeWaitMs } }, protocol];
}

/**
 * For `forMs` after starting, each server treats the favourite's history as the best. Safety must not depend on the
 * election, but a good election hides bugs in discovery, because it rarely elects a server that is behind.
 */
function rigged(favourite: NodeId, forMs: number): LogModule {
  const create: LogModule['create'] = (options, state) => {
    const machine = (zab as LogModule).create(options, state);
    const step = machine.step.bind(machine);
    const rig = (message: LogMessage): LogMessage => {
      if (message.type !== 'notification') return message;
      if (message.leader === favourite) return { ...message, epoch: Number.MAX_SAFE_INTEGER };
      return options.id === favourite && message.state !== 'leading' ? { ...message, epoch: 0 } : message;
    };
    let until: number | undefined;
    machine.step = (input, now) => {
      until ??= now + forMs;
      step(input.type === 'message' && now < until ? { ...input, message: rig(input.message) } : input, now);
    };
    return machine;
  };
  return { ...zab, create };
}
