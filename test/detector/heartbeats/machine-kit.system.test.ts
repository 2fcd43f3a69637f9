import { describe, expect, it } from 'vitest';
import {
  create,
  initialState,
  parseMessage,
  type HeartbeatCommand,
  type HeartbeatCounters,
  type HeartbeatMessage,
  type HeartbeatOutput,
  type HeartbeatState,
} from '../../../src/entries/detector/heartbeats.ts';
import { machineCases, type MachineSetup } from '../../../src/entries/testing.ts';
import { budget } from '../../support/budget.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';
import { tightOptions, RandomInputs } from './random-inputs.ts';

const outputs: Record<string, number> = {};
const counted: Partial<Record<keyof HeartbeatCounters, number>> = {};
const conditions: Record<string, number> = {};

function recordCoverage({ peers, counters }: HeartbeatState): void {
  for (const { condition } of peers) conditions[condition] = (conditions[condition] ?? 0) + 1;
  for (const [name, count] of Object.entries(counters) as [keyof HeartbeatCounters, number][])
    if (count > 0) counted[name] = (counted[name] ?? 0) + 1;
}

const setup: MachineSetup<HeartbeatMessage, HeartbeatCommand, HeartbeatOutput, never, HeartbeatState> = {
  start: (seed) => create(tightOptions(seed), initialState(tightOptions(seed))),
  resume: (state, seed) => create(tightOptions(seed), state),
  inputs(random) {
    const drawn = new RandomInputs(random);
    return {
      next(state) {
        recordCoverage(state);
        return drawn.next(state);
      },
      did(effects) {
        for (const { output } of effects.outputs) outputs[output.type] = (outputs[output.type] ?? 0) + 1;
      },
    };
  },
  parseMessage,
  runs: budget(2, 12),
};

describe('the heartbeat state machine', () => {
  runCases(machineCases(setup, { earlyWakesIdle: true }));

  it('reaches every output, peer condition and counter during the random runs', () => {
    for (const name of ['trusted', 'suspected', 'restarted', 'stopped', 'paused', 'refused', 'left'])
      expect({ [name]: outputs[name] ?? 0 }).toEqual({
        [name]: expect.toSatisfy((count: number) => count > budget(2, 30)),
      });
    for (const name of ['awaited', 'trusted', 'suspected', 'stopped'])
      expect({ [name]: conditions[name] ?? 0 }).toEqual({
        [name]: expect.toSatisfy((count: number) => count > budget(20, 300)),
      });
    expect(Object.keys(counted).sort()).toEqual(Object.keys(initialState(tightOptions(1)).counters).sort());
  });
});
