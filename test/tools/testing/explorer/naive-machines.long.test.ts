import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { always, exploreMachines, type MachineModel, type Property } from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { paxosRegister } from '../../../stress/models/paxos-register.ts';
import { pingPong } from '../../../stress/models/ping-pong.ts';
import { raft } from '../../../stress/models/raft.ts';
import { singleCopyRegister } from '../../../stress/models/register.ts';
import { naiveMachines, normalizeMessages, type NaiveMachines, type NaiveSystemState } from './naive-machines.ts';
import { sortHeldEvents, type HeldEvent, type NaiveModel } from './naive-node.ts';
import { canonical } from './naive.ts';
import { tableModel, tableOptions, tables } from './table-machine.ts';

/** Serializes a state, sorting its unordered collections as the naive explorer does. */
function textOf(model: NaiveModel, state: NaiveSystemState): string {
  const nodes = Object.entries(state.nodes).map(([id, node]) => {
    return [id, { ...node, held: sortHeldEvents(model, node.held as HeldEvent[]) }];
  });
  return canonical({
    ...state,
    nodes: Object.fromEntries(nodes),
    messages: normalizeMessages(model, [...state.messages]),
  });
}

/** Returns the serialized states that the explorer visits, and its counts. */
function visited(model: NaiveModel, maxDepth: number): { texts: string[]; distinct: number; generated: number } {
  const texts: string[] = [];
  const note = always<NaiveSystemState>('note', (state) => {
    return texts.push(textOf(model, state)) > 0;
  });
  const { distinct, generated } = exploreMachines({ ...model, properties: [note] }, { maxDepth });
  return { texts: texts.sort(), distinct, generated };
}

function expectSame(model: NaiveModel, maxDepth: number): NaiveMachines {
  const naive = naiveMachines(model, maxDepth);
  const { texts, distinct, generated } = visited(model, maxDepth);
  expect([distinct, generated]).toEqual([naive.states.size, naive.generated]);
  expect(texts).toEqual([...naive.states.keys()].sort());
  return naive;
}

/** The depth of the shallowest state that violates a property, or `null` if there is none. */
function firstViolation({ states }: NaiveMachines, { holds }: Property<NaiveSystemState>): number | null {
  const depths = [...states.values()].filter(({ state }) => !holds(state)).map(({ depth }) => depth);
  return depths.length === 0 ? null : Math.min(...depths);
}

/** A property that some of the generated models violate. */
const sometimesViolated = always<NaiveSystemState>('no two nodes come to 2, and none twice', ({ nodes, crashes }) => {
  const values = Object.values(nodes).map(({ state }) => (state as unknown as { value: number }).value);
  return values.some((value) => value < 2) || crashes > 0;
});

describe('exploreMachines compared with the naive explorer', () => {
  it('finds the same states, transitions and violations for randomly generated machines', async () => {
    let violations = 0;
    const check = fc.property(
      tables,
      tableOptions,
      fc.integer({ min: 2, max: budget(3, 4) }),
      (table, options, maxDepth) => {
        const model = tableModel(table, options);
        const { maxInFlight = Infinity } = options.network;
        const naive = naiveMachines(model, maxDepth);
        fc.pre(naive.states.size > 0 && maxInFlight > 0);
        const expected = firstViolation(expectSame(model, maxDepth), sometimesViolated);
        const { violation } = exploreMachines({ ...model, properties: [sometimesViolated] }, { maxDepth });
        expect(violation?.path?.length ?? null).toBe(expected);
        violations += Number(expected !== null);
      },
    );
    await fc.assert(check, { numRuns: budget(30, 150) });
    expect(violations).toBeGreaterThan(budget(3, 10));
  });

  const registers = { ...singleCopyRegister(2) };
  it.each<readonly [string, unknown, number]>([
    ['ping-pong, lossy and duplicating', pingPong(3), Infinity],
    [
      'ping-pong, ordered, lossy and duplicating',
      pingPong(5, { ordered: true, lossy: true, duplicating: true }),
      Infinity,
    ],
    ['a register with one server', registers, Infinity],
    ['a register with two servers', { ...singleCopyRegister(2, 2), properties: [] }, Infinity],
    ['a register on Paxos', paxosRegister(2), 7],
    ['Raft, elections', raft({ elections: 1 }), 7],
    ['Raft, slow disks and crashes', raft({ elections: 1, crashes: 1, storage: 'later' }), 6],
    ['Raft, ordered and lossy', raft({ elections: 1, nodes: 2, network: { ordered: true, lossy: true } }), Infinity],
  ])('visits the same states for %s', (_, model, maxDepth) => {
    const { properties: __, ...plain } = model as MachineModel<unknown, unknown, unknown, unknown, object, unknown>;
    expect(expectSame(plain as unknown as NaiveModel, maxDepth).states.size).toBeGreaterThan(50);
  });
});
