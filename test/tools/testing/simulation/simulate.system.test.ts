import { describe, expect, it } from 'vitest';
import { Highest, initialState, replay, type Command, type State } from '../../../../examples/own-protocol/highest.ts';
import type { NodeId } from '../../../../src/entries/core.ts';
import {
  InvariantViolation,
  simulate,
  SimulationError,
  type ClusterState,
  type SimulatedDisk,
  type SimulateOptions,
  type SimulateResult,
} from '../../../../src/entries/testing.ts';
import { FIRST_SEED } from '../../../support/budget.ts';

const nodes: readonly NodeId[] = ['n1', 'n2', 'n3'];

function start(id: NodeId, disk: SimulatedDisk<number, null>): Highest {
  const state = initialState();
  for (const record of disk.records) replay(state, record);
  return new Highest(
    nodes.filter((peer) => peer !== id),
    state,
  );
}

/** Runs a scenario whose check fails once a restarted node's value reaches `limit`. */
function runTo(limit: number, options: Partial<SimulateOptions> = {}): SimulateResult {
  return simulate({ nodes, seeds: 5, ...options }, () => {
    const starts = new Map<NodeId, number>();
    let last = 0;
    return {
      start(id: NodeId, disk: SimulatedDisk<number, null>) {
        starts.set(id, (starts.get(id) ?? 0) + 1);
        return start(id, disk);
      },
      command: () => ({ type: 'raise', value: ++last }),
      check(host) {
        if (starts.get(host.id)! > 1 && host.state().highest >= limit) throw new InvariantViolation('went too far');
      },
    };
  });
}

function failureOf(call: () => unknown): SimulationError {
  try {
    call();
  } catch (error) {
    expect(error).toBeInstanceOf(SimulationError);
    return error as SimulationError;
  }
  throw new Error('nothing failed');
}

describe('simulate with a model', () => {
  const create = (id: NodeId, state: State): Highest => new Highest(nodes.slice(0, nodes.indexOf(id)), state);
  const model = { nodes, initialState, create, replay, durationMs: 3000, seeds: 3 };

  it('issues commands for as long as the model offers any', () => {
    const commands = (_id: NodeId, _state: State, given: number): Command[] =>
      given < 5 ? [{ type: 'raise', value: given }] : [];
    expect(simulate({ ...model, commands }).commands).toBe(15);
  });

  it('names the violated invariant', () => {
    const always = { 'nothing is known': ({ nodes: all }: ClusterState<State>) => all['n1']?.state.highest !== 1 };
    const error = failureOf(() => simulate({ ...model, commands: () => [{ type: 'raise', value: 1 }], always }));
    expect(error.cause).toMatchObject({ message: '"nothing is known" does not hold' });
  });

  it('says in the error message when a failure occurs without any fault', () => {
    const { message } = failureOf(() => simulate({ ...model, always: { never: () => false } }));
    expect(message.split('\n')[1]).toBe('it happens without any fault');
  });

  it('restores restarted nodes from their disks', () => {
    const delivered = new Map<NodeId, number>();
    const commands = (_id: NodeId, _state: State, given: number): Command[] => [{ type: 'raise', value: given }];
    const always = {
      'nothing is forgotten': (cluster: ClusterState<State>) =>
        Object.entries(cluster.nodes).every(([id, { state }]) => state.highest >= (delivered.get(id) ?? 0)),
    };
    const run = (): unknown =>
      simulate({ ...model, commands, always, weights: { crashEveryMs: 200 } }, () => {
        delivered.clear();
        return { deliver: (host, { value }) => void delivered.set(host.id, value) };
      });
    expect(run).not.toThrow();
  });

  it('passes only running nodes to invariants', () => {
    const seen = new Set<number>();
    const always = { counted: (cluster: ClusterState<State>) => seen.add(Object.keys(cluster.nodes).length).size > 0 };
    simulate({ ...model, always, weights: { crashEveryMs: 200 } });
    expect([...seen].sort().slice(-2)).toEqual([2, 3]);
  });

  it('passes all nodes to `check`', () => {
    const seen = new Set<number>();
    simulate(model, () => ({ check: (_host, hosts) => void seen.add(hosts.length) }));
    expect([...seen]).toEqual([3]);
  });

  it('requires `start` when no model is given', () => {
    expect(() => simulate({ nodes }, () => ({}))).toThrow(
      expect.objectContaining({ code: 'invalid-option', option: 'start' }),
    );
  });
});

describe('simulate', () => {
  it('is deterministic for a seed, and differs between seeds', () => {
    const options = { seed: FIRST_SEED, seeds: 2, durationMs: 3000 };
    const first = runTo(Infinity, options);
    expect(runTo(Infinity, options), `seed ${FIRST_SEED}`).toEqual(first);
    expect(runTo(Infinity, { ...options, seed: FIRST_SEED + 2 }).trace).not.toBe(first.trace);
  });

  it('runs each seed and counts runs, steps and commands', () => {
    const { runs, steps, commands } = runTo(Infinity, { seeds: 3, durationMs: 2000, commandEveryMs: 10 });
    expect(runs).toBe(3);
    expect(commands).toBeGreaterThan(200);
    expect(steps).toBeGreaterThan(commands);
  });

  it('throws an error that names the seed and step, with the violation as its cause', () => {
    const error = failureOf(() => runTo(50));
    expect(error).toMatchObject({ code: 'simulation-failed', cause: { message: 'went too far' } });
    expect(error.message).toMatch(`seed ${error.seed}: went too far, after step ${error.step}, at `);
    expect(error.message).toMatch(error.recent.split('\n').at(-1)!);
  });

  it('shrinks the faults to the one crash that a failure needs', () => {
    const { faults } = failureOf(() => runTo(50));
    expect(faults.map(({ fault }) => fault.type)).toHaveLength(1);
    expect(['crash', 'diskFailure']).toContain(faults[0]!.fault.type);
  });

  it("reproduces a failure from the error's seed and faults", () => {
    const { seed, faults, step, at, recent } = failureOf(() => runTo(50));
    const again = failureOf(() => runTo(50, { seed, seeds: 1, faults }));
    expect({ step: again.step, at: again.at, recent: again.recent }).toEqual({ step, at, recent });
  });

  it('reports an exception from a machine as the cause', () => {
    class Broken extends Highest {
      override state(): State {
        throw new TypeError('no state today');
      }
    }
    const error = failureOf(() =>
      simulate({ nodes }, () => ({
        start: () => new Broken([], initialState()),
        check: (host) => void host.state(),
      })),
    );
    expect(error.cause).toBeInstanceOf(TypeError);
    expect(error.faults).toEqual([]);
  });

  it('calls `healed` at the end of the run, with all nodes up', () => {
    const seen: boolean[] = [];
    const error = failureOf(() =>
      simulate({ nodes, seed: 3, durationMs: 3000, settleMs: 1000, weights: { crashEveryMs: 100 } }, () => ({
        start,
        healed(hosts) {
          seen.push(hosts.length > 0 && hosts.every((host) => host.up));
          throw new InvariantViolation('never content');
        },
      })),
    );
    expect(error.at).toBe(4000);
    expect(new Set(seen)).toEqual(new Set([true]));
  });

  it('issues no commands when `command` is missing or returns null', () => {
    expect(simulate({ nodes, seeds: 2 }, () => ({ start, command: () => null })).commands).toBe(0);
    expect(simulate({ nodes, seeds: 2 }, () => ({ start })).commands).toBe(0);
  });

  it.each([{ seed: -1 }, { seeds: 0 }, { durationMs: NaN }, { settleMs: -1 }, { commandEveryMs: 0 }])(
    'refuses %o',
    (options) => {
      expect(() => simulate({ nodes, ...options }, () => ({ start }))).toThrow(
        expect.objectContaining({ code: 'invalid-option', option: Object.keys(options)[0] }),
      );
    },
  );
});
