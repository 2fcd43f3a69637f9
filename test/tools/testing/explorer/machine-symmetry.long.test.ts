import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../../src/entries/core.ts';
import { exploreMachines, formatPath, type MachineSymmetry } from '../../../../src/entries/testing.ts';
import { createRename } from '../../../../src/tools/testing/explorer/machine-symmetry.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { raft, serversSymmetry, type RaftModel } from '../../../stress/models/raft.ts';
import { clientsSymmetry, singleCopyRegister } from '../../../stress/models/register.ts';
import { naiveMachines, normalizeMessages, successors, type NaiveSystemState } from './naive-machines.ts';
import { sortHeldEvents, type HeldEvent, type NaiveModel } from './naive-node.ts';
import { canonical } from './naive.ts';
import * as raftModule from '../../../../src/entries/raft.ts';

type Symmetry = MachineSymmetry<unknown, unknown, unknown, unknown, unknown>;

function permutations<T>(items: readonly T[]): readonly (readonly T[])[] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, i) => permutations(items.toSpliced(i, 1)).map((rest) => [item, ...rest]));
}

/** Renames every occurrence of each node `id` in a state to `names.get(id)`. */
function renamed(model: NaiveModel, state: NaiveSystemState, names: ReadonlyMap<NodeId, NodeId>): NaiveSystemState {
  const symmetry = model.symmetry as Symmetry;
  const rename = createRename(names);
  const envelope = (old: NaiveSystemState['messages'][0]): NaiveSystemState['messages'][0] => {
    const message = symmetry.message?.(old.message, rename, old) ?? rename(old.message);
    return { from: rename(old.from), to: rename(old.to), message };
  };
  const nodes = Object.entries(state.nodes).map(([id, node]) => {
    const change = (value: unknown): unknown => symmetry.state?.(value, rename, id) ?? rename(value);
    const renamedHeld = (node.held as HeldEvent[]).map(({ after, event }) => ({
      after,
      event: event.type === 'sent' ? { ...event, envelope: envelope(event.envelope) } : rename(event),
    }));
    const held = sortHeldEvents(model, renamedHeld);
    const pending = node.pending.map((batch) => batch.map((write) => symmetry.write?.(write, rename, id) ?? write));
    return [
      rename(id),
      { ...node, state: change(node.state), durable: node.durable && change(node.durable), held, pending },
    ];
  });
  return {
    ...state,
    nodes: Object.fromEntries(nodes) as NaiveSystemState['nodes'],
    messages: normalizeMessages(model, state.messages.map(envelope)),
    history: symmetry.history?.(state.history, rename) ?? rename(state.history),
  };
}

/** Tries every permutation of the node ids and returns the state with the smallest canonical string. */
function representativeOf(model: NaiveModel, state: NaiveSystemState): NaiveSystemState {
  const [group = []] = model.symmetry!.groups;
  const all = permutations(group).map((order) => renamed(model, state, new Map(group.map((id, i) => [id, order[i]!]))));
  const texts = all.map((one) => canonical(one));
  return all[texts.indexOf(texts.toSorted()[0]!)]!;
}

function asNaive(model: unknown): NaiveModel {
  const { properties: _, ...plain } = model as NaiveModel;
  return plain;
}

const slow: RaftModel = raft({ elections: 1, crashes: 1, storage: 'later', network: { maxInFlight: 3 } });
const models: readonly (readonly [string, NaiveModel, number])[] = [
  ['two clients of a register', asNaive({ ...singleCopyRegister(2), symmetry: clientsSymmetry(2) }), Infinity],
  ['three clients of a register', asNaive({ ...singleCopyRegister(3), symmetry: clientsSymmetry(3) }), budget(6, 9)],
  ['three Raft servers', asNaive({ ...raft({ elections: 1 }), symmetry: serversSymmetry() }), budget(5, 6)],
  ['three Raft servers with slow disks and a crash', asNaive({ ...slow, symmetry: serversSymmetry() }), 4],
];

describe.each(models.slice(budget(-2, 0)))('symmetry of %s', (_, model, maxDepth) => {
  it('keeps exactly one state per equivalence class', () => {
    const { states } = naiveMachines(model, maxDepth);
    const groups = new Set([...states.values()].map(({ state }) => canonical(representativeOf(model, state))));
    expect(exploreMachines(model, { maxDepth }).distinct).toBe(groups.size);
    expect(groups.size).toBeLessThan(states.size / 1.5);
  });

  it('counts the same transitions as the naive explorer', () => {
    const { states, generated } = naiveMachines(model, maxDepth, (state) => representativeOf(model, state));
    expect(exploreMachines(model, { maxDepth })).toMatchObject({ distinct: states.size, generated });
  });
});

describe('symmetry reduction', () => {
  const orders = [{ order: 'breadth-first' }, { order: 'depth-first' }] as const;
  it.each(orders.slice(0, budget(1, 2)))('gives the same verdicts as a full search, with %j', (options) => {
    const model = raft({ elections: 1 });
    const [all, some] = [model, { ...model, symmetry: serversSymmetry() }].map((one) => exploreMachines(one, options));
    expect(some!.properties.map(({ outcome }) => outcome)).toEqual(all!.properties.map(({ outcome }) => outcome));
    expect([all!.distinct, some!.distinct]).toEqual([18_539, 3099]);
  });

  const forgetful: RaftModel = raft({
    elections: 1,
    crashes: 1,
    module: {
      ...raftModule,
      replay: (state, record) =>
        raftModule.replay(state, record.type === 'hardState' ? { ...record, votedFor: null } : record),
    },
  });

  it.runIf(isThorough)('finds a bug in as few steps as a full search', () => {
    const { violation } = exploreMachines({ ...forgetful, symmetry: serversSymmetry() });
    expect(violation!.path).toHaveLength(exploreMachines(forgetful).violation!.path!.length);
    expect(formatPath(violation!.path!)).toMatch(/crash and restart/);
  });

  it('reports a counterexample made of real transitions', () => {
    const { path } = exploreMachines({ ...forgetful, symmetry: serversSymmetry() }).violation!;
    const model = asNaive(forgetful);
    const states = path!.map(({ state }) => {
      return { ...state, messages: normalizeMessages(model, [...state.messages]) } as unknown as NaiveSystemState;
    });
    for (let i = 1; i < states.length; i++) {
      expect(successors(model, states[i - 1]!).map(canonical)).toContain(canonical(states[i]));
    }
  });
});

describe('a symmetry that does not hold', () => {
  it('is refused when clients use different servers', () => {
    const model = { ...singleCopyRegister(2, 2), symmetry: clientsSymmetry(2) };
    expect(() => exploreMachines(model)).toThrow(/symmetry does not hold/);
  });

  it('is refused when lists are not re-sorted after renaming', () => {
    const model = { ...raft({ elections: 1 }), symmetry: { groups: serversSymmetry().groups } };
    expect(() => exploreMachines(model)).toThrow(/symmetry does not hold/);
  });
});
