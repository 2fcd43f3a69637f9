import { describe, expect, it } from 'vitest';
import { create, type BroadcastCommand, type BroadcastState } from 'quorate/clock/broadcast';
import type { NodeId } from 'quorate/core';
import { exploreMachines, formatPath, type ExploreResult } from 'quorate/testing';
import { budget } from '../../support/budget.ts';
import { Group } from './group.ts';

const send = (value: string): BroadcastCommand => ({ type: 'send', value });

/** Explores all event orders among members that have completed their handshakes. `a` asks, and `b` replies. */
function exploreAll(nodes: readonly NodeId[], maxInFlight: number, faults: number): ExploreResult<unknown> {
  const { machines } = new Group(nodes);
  const got = Object.fromEntries(nodes.map((id) => [id, [] as readonly unknown[]]));
  return exploreMachines({
    nodes,
    initialState: (id): BroadcastState => structuredClone(machines[id]!.state()),
    create: (_, state) => create({}, state),
    network: { lossy: faults, duplicating: faults, maxInFlight },
    maxCommands: 2,
    commands: (id, { seen }, given) => {
      if (given === 0) return id === 'a' ? [send('question')] : [];
      return id === 'b' && seen['a'] === 1 ? [send('answer')] : [];
    },
    history: {
      initial: got,
      output: (before, id, output) => ({
        ...before,
        [id]: [...before[id]!, output.type === 'delivered' ? output.value : output.type],
      }),
    },
    normalize: (state) => {
      for (const gap of Object.values(state.gaps)) gap.since = 0;
    },
    always: {
      'no answer comes before its question, and nothing twice': ({ history }) =>
        Object.entries(history).every(([id, values]) => {
          const all = id === 'a' ? ['answer'] : id === 'b' ? ['question'] : ['question', 'answer'];
          return values.every((value, i) => value === all[i]);
        }),
    },
    sometimes: {
      'all have everything, and know it': ({ nodes: all, commands, messages }) =>
        commands === 2 &&
        messages.length === 0 &&
        Object.values(all).every(({ state }) => state.timers.exchange === Infinity && state.seen['b'] === 1),
    },
  });
}

describe('model checking of causal broadcast', () => {
  it.each([
    [['a', 'b'], budget(2, 4), 1],
    [['a', 'b', 'c'], budget(2, 3), budget(0, 1)],
  ] as const)('finds no duplicate or out-of-order delivery among %j', (nodes, maxInFlight, faults) => {
    const result = exploreAll(nodes, maxInFlight, faults);
    expect(result.violation?.path && formatPath(result.violation.path)).toBeUndefined();
    expect(result.complete).toBe(true);
    expect(result.properties.map(({ outcome }) => outcome)).not.toContain('undecided');
  });
});
