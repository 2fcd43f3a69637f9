import { describe, expect, it } from 'vitest';
import {
  create,
  initialState,
  parseMessage,
  type BroadcastCommand,
  type BroadcastMessage,
  type BroadcastOutput,
  type BroadcastState,
} from 'quorate/clock/broadcast';
import { machineCases, type MachineSetup } from 'quorate/testing';
import { budget } from '../../support/budget.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';

const nodes = ['b', 'c', 'd'];
const outputs: Record<string, number> = {};

/** Generates a random peer message, which may be valid, stale or fabricated. */
function randomMessage(random: () => number, state: BroadcastState): BroadcastMessage {
  const pick = (limit: number): number => Math.floor(random() * limit);
  const sender = nodes[pick(3)]!;
  const next = (state.seen[sender] ?? 0) + pick(4);
  const seen = { a: pick(3), [sender]: next, [nodes[pick(3)]!]: pick(9) };
  if (random() < 0.6) return { type: 'value', sender, number: next, after: random() < 0.6 ? {} : seen, value: next };
  if (random() < 0.2) return { type: 'missing', sender: 'a', first: 0, last: pick(9) };
  const run = random() < 0.1 ? 100 * pick(3) : (state.peers[sender]?.run ?? 0);
  return { type: 'seen', seen, run, knows: random() < 0.8 ? state.run : null, first: next + 1, asks: random() < 0.5 };
}

const setup: MachineSetup<BroadcastMessage, BroadcastCommand, BroadcastOutput, never, BroadcastState> = {
  start: () => create({ giveUpAfterMs: 300, maxKept: 5 }, initialState('a')),
  resume: (state) => create({ giveUpAfterMs: 300, maxKept: 5 }, state),
  inputs: (random) => ({
    next(state) {
      if (Object.keys(state.peers).length === 0 || random() < 0.03) {
        const members = nodes.filter(() => random() < 0.8);
        return { type: 'command', command: { type: 'members', members } };
      }
      if (random() < 0.1) return { type: 'command', command: { type: 'send', value: 'mine' } };
      return { type: 'message', from: nodes[Math.floor(random() * 3)]!, message: randomMessage(random, state) };
    },
    did(effects) {
      for (const { output } of effects.outputs) outputs[output.type] = (outputs[output.type] ?? 0) + 1;
    },
  }),
  parseMessage,
  runs: budget(3, 40),
};

describe('CausalBroadcastMachine', () => {
  runCases(machineCases(setup, { earlyWakesIdle: false }));

  it('rejects a `seen` message whose `first` is 0', () => {
    const seen = { type: 'seen', seen: {}, run: 0, knows: 0, first: 1, asks: true };
    expect(parseMessage(seen)).toEqual(seen);
    expect(parseMessage({ ...seen, first: 0 })).toBeUndefined();
  });

  it('emits every output type during the random runs', () => {
    for (const type of ['delivered', 'lost', 'resumed'])
      expect({ [type]: outputs[type] ?? 0 }).not.toEqual({ [type]: 0 });
  });
});
