import { describe, expect, it } from 'vitest';
import { NOTHING, type Machine, type NodeId } from '../../../../src/entries/core.ts';
import {
  eventually,
  exploreMachines,
  type MachineModel,
  type MachinesState,
  type Rename,
} from '../../../../src/entries/testing.ts';
import { createRename } from '../../../../src/tools/testing/explorer/machine-symmetry.ts';

/** The state of a node that passes a token around until some node keeps it. */
interface Token {
  has: boolean;
  kept: boolean;
}

type TokenModel = MachineModel<'token', 'keep' | 'pass', never, never, Token>;

function tokenModel(options: Partial<TokenModel> = {}): TokenModel {
  const nodes = ['a', 'b'];
  const create = (id: NodeId, state: Token): Machine<'token', 'keep' | 'pass', never, never, Token> => {
    let sends = false;
    return {
      wakeAt: Infinity,
      step: (input) => {
        if (input.type === 'message') state.has = true;
        if (input.type !== 'command') return;
        if (input.command === 'keep') state.kept = true;
        else [sends, state.has] = [true, false];
      },
      take: () => {
        if (!sends) return NOTHING;
        sends = false;
        return {
          ...NOTHING,
          messages: nodes.filter((to) => to !== id).map((to) => ({ to, message: 'token', after: 0 })),
        };
      },
      state: () => state,
    };
  };
  return {
    nodes,
    initialState: () => ({ has: true, kept: false }),
    create,
    commands: (_, { has, kept }) => (has && !kept ? ['keep', 'pass'] : []),
    maxCommands: 2,
    symmetry: { groups: [nodes] },
    ...options,
  };
}

describe('a symmetry that does not hold', () => {
  it('is refused when nodes have different initial states', () => {
    const model = tokenModel({ initialState: (id) => ({ has: id === 'a', kept: false }) });
    expect(() => exploreMachines(model)).toThrow(/symmetry does not hold:\n1. an initial state\n/);
  });

  it('is refused when nodes accept different commands', () => {
    const commands: TokenModel['commands'] = (id, { has }) => (has ? [id === 'a' ? 'keep' : 'pass'] : []);
    expect(() => exploreMachines(tokenModel({ commands }))).toThrow(
      /with renamed nodes, which leads to different states/,
    );
  });

  it('is refused when `within` treats one node differently', () => {
    const within: TokenModel['within'] = ({ nodes }) => !nodes['b']!.state.kept;
    expect(() => exploreMachines(tokenModel({ within }))).toThrow(/which leads to different states/);
  });

  it.each([
    [[['a', 'x']], /symmetry.groups is an array; it must be lists of ids from the option nodes/],
    [[['a'], ['a', 'b']], /with no id listed twice/],
  ])('is refused for groups %j', (groups, message) => {
    expect(() => exploreMachines(tokenModel({ symmetry: { groups } }))).toThrow(message);
  });

  it('is refused when there are too many permutations', () => {
    const nodes = Array.from({ length: 9 }, (_, i) => `n${i}`);
    const eight = { nodes, symmetry: { groups: [nodes.slice(1)] } };
    expect(() => exploreMachines(tokenModel(eight))).toThrow(/groups of 7 nodes at most/);
    const pairs = { nodes, symmetry: { groups: [nodes.slice(0, 7), nodes.slice(7)] } };
    expect(() => exploreMachines(tokenModel(pairs))).toThrow(/at most 5040 permutations/);
  });
});

/** Two nodes that bounce one message back and forth forever. */
function echo(): MachineModel<'token', 'go', never, never, null> {
  const create = (id: NodeId): Machine<'token', 'go', never, never, null> => {
    let messages: { to: NodeId; message: 'token'; after: number }[] = [];
    return {
      wakeAt: Infinity,
      step: () => void messages.push({ to: id === 'a' ? 'b' : 'a', message: 'token', after: 0 }),
      take: () => {
        if (messages.length === 0) return NOTHING;
        const effects = { ...NOTHING, messages };
        messages = [];
        return effects;
      },
      state: () => null,
    };
  };
  return { nodes: ['a', 'b'], initialState: () => null, create, network: { lossy: true }, commands: () => ['go'] };
}

it.each([
  ['', echo(), 4],
  [', with symmetry reduction', { ...echo(), symmetry: { groups: [['a', 'b']] } }, 3],
])('`exploreMachines` finds a cycle of states that violates `eventually`%s', (_, model, distinct) => {
  const properties = [
    eventually<MachinesState<'token', null, null>>('the token is lost', ({ messages, commands }) => {
      return commands === 1 && messages.length === 0;
    }),
  ];
  const { violation, ...result } = exploreMachines({ ...model, properties });
  expect(result.distinct).toBe(distinct);
  expect(violation).not.toBeNull();
  expect(violation!.loopsTo).toBe(1);
});

it('`exploreMachines` supports zero, one or several symmetry groups', () => {
  const count = (groups: readonly (readonly NodeId[])[]): number => {
    return exploreMachines(tokenModel({ nodes: ['a', 'b', 'c', 'd'], maxCommands: 1, symmetry: { groups } })).distinct;
  };
  expect([
    count([]),
    count([['a', 'b']]),
    count([
      ['a', 'b'],
      ['c', 'd'],
    ]),
  ]).toEqual([9, 7, 5]);
});

describe('renaming', () => {
  const rename = createRename(
    new Map([
      ['a', 'b'],
      ['b', 'a'],
    ]),
  );

  it('renames ids in values, arrays, keys, Sets and Maps', () => {
    expect(rename({ a: 1, x: ['a', 'c'], y: { b: 'b' } })).toEqual({ b: 1, x: ['b', 'c'], y: { a: 'a' } });
    expect(rename(new Set(['a', 1]))).toEqual(new Set(['b', 1]));
    expect(rename(new Map([['a', 'b']]))).toEqual(new Map([['b', 'a']]));
  });

  it('does not rename ids inside longer strings or byte arrays', () => {
    const value = { text: 'a b', bytes: Uint8Array.of(97) };
    expect(rename(value)).toBe(value);
  });

  it('reuses unchanged objects instead of copying them', () => {
    const part = { deep: [1, null, { c: 'c' }] };
    expect(rename({ a: part })).toEqual({ b: part });
    expect((rename({ a: part }) as unknown as { b: unknown }).b).toBe(part);
  });
});

it('with symmetry reduction, a counterexample lists the actual states rather than renamed ones', () => {
  const always: TokenModel['always'] = {
    'never both': ({ nodes }) => Object.values(nodes).some(({ state }) => !state.kept),
  };
  const { path } = exploreMachines(tokenModel({ always })).violation!;
  expect(path!.map(({ action, state }) => [action, state.nodes.a!.state.kept])).toEqual([
    ['start', false],
    ['a: command "keep"', true],
    ['b: command "keep"', true],
  ]);
});

/** One node writes its name, and then sends and outputs it. */
function signing(
  nodes: NodeId[],
  prefix: string,
): MachineModel<string, 'sign', string, string, { name: string }, string> {
  return {
    nodes,
    initialState: (id) => ({ name: prefix + id }),
    create(id, state) {
      const { name } = state;
      const signed = {
        writes: [name],
        messages: [{ to: id, message: name, after: 1 }],
        outputs: [{ output: name, after: 1 }],
      };
      const effects: (typeof signed)[] = [];
      return {
        wakeAt: Infinity,
        step({ type }) {
          if (type === 'command') effects.push(signed);
        },
        take: () => effects.shift() ?? NOTHING,
        state: () => state,
      };
    },
    commands: () => ['sign'],
    storage: 'later',
    crashes: 1,
    history: { initial: prefix, output: (_history, _id, name) => name },
  };
}

const renameMarked = (name: string, rename: Rename): string => `#${rename(name.slice(1))}`;

it.each([
  ['by default', '', {}],
  [
    "with the model's own functions",
    '#',
    {
      state: ({ name }: { name: string }, rename: Rename) => ({ name: renameMarked(name, rename) }),
      message: renameMarked,
      output: renameMarked,
      write: renameMarked,
      history: renameMarked,
    },
  ],
])('symmetry reduction renames node ids in disks, pending writes, effects and history %s', (_, prefix, functions) => {
  const nodes = ['a', 'b', 'c'];
  const { distinct } = exploreMachines({ ...signing(nodes, prefix), symmetry: { groups: [nodes], ...functions } });
  expect(distinct).toBe(exploreMachines(signing(['a'], prefix)).distinct);
});
