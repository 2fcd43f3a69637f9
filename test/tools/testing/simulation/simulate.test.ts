import { expect, it } from 'vitest';
import { NOTHING } from '../../../../src/entries/core.ts';
import {
  always,
  calmConditions,
  simulate,
  SimulationError,
  type ClusterModel,
  type SimulateOptions,
  type TimedFault,
} from '../../../../src/entries/testing.ts';

type Options = SimulateOptions & ClusterModel<never, bigint, never, bigint, { restored: bigint[] }>;

/** A model whose nodes persist three commands in total, and restore them after a crash. */
const model: Options = {
  nodes: ['a', 'b', 'c'],
  seed: 4,
  seeds: 3,
  durationMs: 100,
  settleMs: 30,
  commandEveryMs: 5,
  conditions: calmConditions,
  faults: [],
  initialState: () => ({ restored: [] }),
  replay: (state, record) => void state.restored.push(record),
  commands: (_id, _state, given) => (given < 3 ? [BigInt(given)] : []),
  create(_, state) {
    const writes: bigint[] = [];
    return {
      wakeAt: Infinity,
      step(input) {
        if (input.type === 'command') writes.push(input.command);
      },
      take: () => (writes.length === 0 ? NOTHING : { ...NOTHING, writes: writes.splice(0) }),
      state: () => state,
    };
  },
};

const crash = (node: string, at: number, downMs = 500): TimedFault => ({ at, fault: { type: 'crash', node, downMs } });

function failureOf(run: () => unknown): SimulationError {
  try {
    run();
  } catch (error) {
    if (error instanceof SimulationError) return error;
    throw error;
  }
  throw new Error('nothing failed');
}

it('`simulate` sums the run, command and step counts of all seeds', () => {
  const runs = [4, 5, 6].map((seed) => simulate({ ...model, seed, seeds: 1 }));
  expect(new Set(runs.map(({ trace }) => trace)).size).toBe(3);
  expect(simulate(model)).toMatchObject({
    runs: 3,
    commands: 9,
    steps: runs.reduce((sum, { steps }) => sum + steps, 0),
  });
});

it('`simulate` issues no commands during `settleMs`', () => {
  expect(simulate({ ...model, durationMs: 0 }).commands).toBe(0);
});

it('`simulate` restarts crashed nodes from disk before calling `healed`, and omits lost nodes', () => {
  const seen: unknown[] = [];
  const faults = [crash('b', 0, Infinity), crash('a', 99)];
  simulate({ ...model, nodes: ['a', 'b'], seeds: 1, faults }, () => ({
    healed: (hosts) => void seen.push(...hosts.map((host) => host.state())),
  }));
  expect(seen).toEqual([{ restored: [0n, 1n, 2n] }]);
});

it.each<TimedFault>([crash('b', 3), { afterStep: 1, fault: { type: 'crash', node: 'b', downMs: 500 } }])(
  '`simulate` checks each invariant on the running nodes, and shrinks the faults to %j',
  (needed) => {
    const always: Options['always'] = { fine: () => true, 'b runs': ({ nodes }) => 'b' in nodes };
    const error = failureOf(() => simulate({ ...model, always, faults: [crash('a', 1), needed, crash('c', 99)] }));
    expect(error).toMatchObject({ seed: 4, cause: { message: '"b runs" does not hold' } });
    expect(error.faults).toEqual([needed]);
  },
);

it('`simulate` does not shrink the faults to a set that fails with a different error', () => {
  const faults = [crash('a', 1), crash('b', 2, Infinity)];
  const healed = (hosts: readonly unknown[]): void => {
    throw hosts.length < 3 ? new RangeError('one is lost') : new TypeError('another');
  };
  const error = failureOf(() => simulate({ ...model, faults }, () => ({ healed })));
  expect(error).toMatchObject({ at: 130, cause: { message: 'one is lost' } });
  expect(error.faults).toEqual([faults[1]]);
});

it('`simulate` reports the events before a failure, even if they contain a bigint', () => {
  const { recent } = failureOf(() => simulate({ ...model, nodes: ['a'], always: { never: () => false } }));
  expect(recent).toBe('0.000 a {"type":"start"}\n0.000 a {"type":"command","command":"0"}');
});

it.each([{ eventually: { never: () => false } }, { properties: [always('never', () => false)] }])(
  '`simulate` refuses the explorer-only properties %j',
  (rules) => {
    expect(() => simulate({ ...model, ...rules })).toThrow('only exploreMachines checks it');
  },
);
