import { describe, expect, it } from 'vitest';
import {
  Highest,
  initialState,
  replay,
  type Command,
  type Message,
  type Output,
  type State,
} from '../../../examples/own-protocol/highest.ts';
import type { NodeId } from '../../../src/entries/core.ts';
import { always, defineModel, explore, exploreMachines, simulate } from '../../../src/entries/testing.ts';

// The real test is that this file compiles: types are inferred from the protocol, and mismatches are compile errors.

const nodes = ['n1', 'n2'];
const short = { nodes, seeds: 1, durationMs: 100, settleMs: 10 };
const create = (id: NodeId, state: State): Highest => new Highest(id === 'n1' ? ['n2'] : ['n1'], state);

describe('simulate without type arguments', () => {
  it('infers types from the protocol', () => {
    const { runs } = simulate({ ...short, initialState, create, replay }, () => ({
      command: (host) => ({ type: 'raise', value: host.state().highest + 1 }),
      deliver: (host, { value }) => host.command({ type: 'raise', value }, 1000),
      check: (_host, hosts) => void hosts.every((host) => host.state().highest.toFixed()),
    }));
    expect(runs).toBe(1);
  });

  it('infers types from the return value of `start`', () => {
    const { runs } = simulate(short, () => {
      const delivered: number[] = [];
      return {
        start(id, disk) {
          const state = initialState();
          for (const record of disk.records) replay(state, record);
          return create(id, state);
        },
        command: () => ({ type: 'raise', value: delivered.length }),
        deliver: (_host, { value }) => void delivered.push(value),
        healed: (hosts) => void hosts.map((host) => host.state().timers.gossip.toFixed()),
      };
    });
    expect(runs).toBe(1);
  });

  it('rejects an unknown command at compile time', () => {
    // @ts-expect-error -- no such command
    const { runs } = simulate({ ...short, initialState, create, replay }, () => ({
      command: () => ({ type: 'lower' }),
    }));
    expect(runs).toBe(1);
  });

  it('also accepts explicit type arguments', () => {
    const { runs } = simulate<Message, Command, Output, number, State, null>(short, () => ({
      start(id, disk) {
        const records: readonly number[] = disk.records;
        return create(id, { ...initialState(), highest: Math.max(0, ...records) });
      },
      command: () => ({ type: 'raise', value: 1 }),
    }));
    expect(runs).toBe(1);
  });
});

describe('exploring without type arguments', () => {
  it("infers a model's types from its initial states", () => {
    const { violation } = explore({
      initial: [{ count: 0 }],
      next: ({ count }, to) => to('add', { count: (count + 1) % 3 }),
      always: { 'stays small': ({ count }) => count < 2 },
    });
    expect(violation?.name).toBe('stays small');
  });

  it('infers machine types from the protocol', () => {
    const { complete } = exploreMachines({
      nodes,
      initialState,
      replay,
      create: (id, state) => create(id, state),
      commands: (_id, { highest }) => (highest > 0 ? [] : [{ type: 'raise', value: 1 }]),
      network: { maxInFlight: 2 },
      always: { 'messages have numbers': ({ messages }) => messages.every(({ message }) => message.value >= 0) },
    });
    expect(complete).toBe(true);
  });

  it('infers types for properties defined inline', () => {
    const { complete } = exploreMachines({
      ...{ nodes, initialState, create, replay },
      network: { maxInFlight: 2 },
      properties: [always('no crashes', ({ crashes }) => crashes === 0)],
    });
    expect(complete).toBe(true);
  });

  it('also accepts explicit type arguments for `exploreMachines`', () => {
    const { complete } = exploreMachines<Message, Command, Output, number, State, number>({
      ...{ nodes, initialState, create, replay },
      network: { maxInFlight: 2 },
      history: { initial: 0, output: (history) => history + 1 },
      properties: [always('no outputs', ({ history }) => history === 0)],
    });
    expect(complete).toBe(true);
  });
});

it('a `defineModel` result type-checks with both `simulate` and `exploreMachines`', () => {
  const model = defineModel({
    nodes,
    initialState,
    replay,
    create: (id, state) => create(id, state),
    commands: (_id, { highest }, given) => [{ type: 'raise', value: highest + given }],
    always: { 'never below zero': (cluster) => Object.values(cluster.nodes).every(({ state }) => state.highest >= 0) },
  });
  expect(simulate({ ...model, seeds: 1, durationMs: 100 }).runs).toBe(1);
  expect(exploreMachines({ ...model, network: { maxInFlight: 2 } }).complete).toBe(true);
});

it('a model accepts `sometimes`, which the explorer checks and a simulation does not', () => {
  const model = defineModel({
    nodes,
    initialState,
    replay,
    create: (id, state) => create(id, state),
    commands: () => [{ type: 'raise', value: 7 }],
    sometimes: {
      raised: (cluster) => Object.values(cluster.nodes).some(({ state }) => state.highest === 7),
      negative: (cluster) => Object.values(cluster.nodes).some(({ state }) => state.highest < 0),
    },
  });
  expect(simulate({ ...model, seeds: 1, durationMs: 100 }).runs).toBe(1);
  expect(exploreMachines({ ...model, network: { maxInFlight: 2 } }).violation?.name).toBe('negative');
});
