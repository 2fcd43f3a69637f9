import { describe, expect, it } from 'vitest';
import {
  nextRandom,
  NOTHING,
  seedRandom,
  type Effects,
  type Input,
  type Machine,
  type RandomState,
} from '../../../../src/entries/core.ts';
import {
  always,
  exploreMachines,
  formatPath,
  sometimes,
  type ExploreOptions,
  type MachineModel,
  type MachinesState,
} from '../../../../src/entries/testing.ts';
import { drawsTaken, scriptedRandom } from '../../../../src/tools/testing/explorer/scripted-random.ts';
import { isThorough } from '../../../support/budget.ts';
import { ActorMachine, type Actor, type ActorState } from '../../../stress/models/actor.ts';
import { paxosMachines } from '../../../stress/models/paxos-machines.ts';
import { paxosRegister } from '../../../stress/models/paxos-register.ts';
import { pingPong } from '../../../stress/models/ping-pong.ts';
import { singleCopyRegister } from '../../../stress/models/register.ts';

const orders: readonly ExploreOptions[] = [{ order: 'breadth-first' }, { order: 'depth-first' }];

describe.each(orders)('published counts, %j', (options) => {
  // stateright: src/actor/model.rs, examples/single-copy-register.rs, examples/paxos.rs.
  it.each([
    ['ping-pong to 1, lossy and duplicating', pingPong(1), 14],
    ['ping-pong to 5, unordered', pingPong(5, {}), 11],
    ['ping-pong to 5, ordered', pingPong(5, { ordered: true }), 11],
  ])('matches the published state count for %s', (_, model, distinct) => {
    expect(exploreMachines(model, options)).toMatchObject({ distinct, complete: true, violation: null });
  });

  it('matches the published state count for a register with one server and two clients', () => {
    expect(exploreMachines(singleCopyRegister(2), options)).toMatchObject({ distinct: 93, violation: null });
  });

  it.runIf(isThorough)(
    'matches the published state count for ping-pong up to 5 on a lossy, duplicating network',
    () => {
      expect(exploreMachines(pingPong(5), options)).toMatchObject({ distinct: 4094, complete: true, violation: null });
    },
  );

  it.runIf(isThorough)('matches the published state count for a Paxos register with 3 servers and 2 clients', () => {
    expect(exploreMachines(paxosRegister(2), options)).toMatchObject({ distinct: 16_668, violation: null });
  });
});

it('the explorer finds a readable linearizability violation in a register with two servers', () => {
  const { violation } = exploreMachines(singleCopyRegister(2, 2));
  expect(violation!.name).toBe('linearizable');
  const text = formatPath(violation!.path!);
  expect(text).toContain('2. client1 -> server1: {"type":"put","request":2,"value":"A"}\n');
  expect(text).toContain('   nodes.server1.state.value: "A"\n');
  expect(violation!.path).toHaveLength(5);
});

/** Two nodes: `a` sends `messages` to `b`, which records every message except 0. */
function pair(
  network: MachineModel<number, never, never, never, ActorState<readonly number[]>>['network'],
  messages = [1, 2],
): MachineModel<number, never, never, never, ActorState<readonly number[]>> {
  const actors: Record<string, Actor<number, readonly number[]>> = {
    a: { initial: [], start: (send) => messages.forEach((message) => send('b', message)), receive: (state) => state },
    b: {
      initial: [],
      receive: (got, _, message) => (message === 0 || got.length > 3 ? got : [...got, message]),
    },
  };
  return {
    nodes: ['a', 'b'],
    initialState: (id) => ({ started: false, value: actors[id]!.initial }),
    create: (id, state) => new ActorMachine(actors[id]!, state),
    ...(network === undefined ? {} : { network }),
  };
}

/** Every sequence of messages that `b` has received in some reachable state. */
function received(model: ReturnType<typeof pair>): string[] {
  const seen = new Set<string>();
  exploreMachines({
    ...model,
    properties: [
      always<MachinesState<number, ActorState<readonly number[]>, null>>(
        'note',
        ({ nodes }) => seen.add(nodes.b!.state.value.join('')) === seen,
      ),
    ],
  });
  return [...seen].sort();
}

/** A stateless node that receives one command and produces effects through `react`. */
function reacting(
  react: (input: Input<unknown, 'go'>, random: RandomState) => Partial<Effects<unknown, unknown, never>>,
): MachineModel<unknown, 'go', unknown, never, { random: RandomState }> {
  return {
    nodes: ['n'],
    initialState: () => ({ random: seedRandom(1) }),
    commands: () => ['go'],
    create(_, state) {
      const effects: Effects<unknown, unknown, never>[] = [];
      return {
        wakeAt: Infinity,
        step: (input) => void effects.push({ ...NOTHING, ...react(input, state.random) }),
        take: () => effects.shift() ?? NOTHING,
        state: () => state,
      };
    },
  };
}

describe('network models', () => {
  it('by default, delivers each message once, in any order', () => {
    expect(received(pair(undefined))).toEqual(['', '1', '12', '2', '21']);
    expect(received(pair({}, [1, 1]))).toEqual(['', '1', '11']);
  });

  it('an ordered network delivers messages in send order', () => {
    expect(received(pair({ ordered: true }))).toEqual(['', '1', '12']);
  });

  it('a lossy network drops messages', () => {
    expect(received(pair({ ordered: true, lossy: true }))).toEqual(['', '1', '12', '2']);
    expect(exploreMachines(pair({ lossy: true }))).toMatchObject({ distinct: 10, complete: true });
  });

  it('drops at most `lossy` messages', () => {
    expect(received(pair({ ordered: true, lossy: 1 }))).toEqual(['', '1', '12', '2']);
    expect(exploreMachines(pair({ lossy: 1 }, [1]))).toMatchObject({ distinct: 3, complete: true });
    const most = sometimes<{ losses: number }>('two are lost', ({ losses }) => losses > 1);
    expect(exploreMachines({ ...pair({ lossy: 1 }), properties: [most] }).properties[0]!.outcome).toBe('violated');
    expect(() => exploreMachines(pair({ lossy: 16 }))).toThrow(/network.lossy is 16/);
  });

  it('duplicates at most `duplicating` messages', () => {
    expect(received(pair({ duplicating: 1 }, [1]))).toEqual(['', '1', '11']);
    expect(received(pair({ duplicating: 2 }, [1]))).toEqual(['', '1', '11', '111']);
    expect(received(pair({ ordered: true, duplicating: 1 }))).toEqual(['', '1', '11', '112', '12', '122']);
    expect(() => exploreMachines(pair({ duplicating: -1 }))).toThrow(/network.duplicating is -1/);
  });

  it('`duplicating: true` repeats messages without limit', () => {
    expect(received(pair({ duplicating: true }, [1]))).toEqual(['', '1', '11', '111', '1111']);
    expect(received(pair({ ordered: true, duplicating: true })).filter((list) => list.length === 3)).toEqual(
      ['111', '112', '122', '222'].filter((list) => list.startsWith('1')),
    );
  });

  it('adds no transition for an ignored message, unless it blocks an ordered queue', () => {
    expect(exploreMachines(pair({}, [0, 1]))).toMatchObject({ distinct: 2, generated: 2 });
    expect(exploreMachines(pair({ ordered: true }, [0, 1]))).toMatchObject({ distinct: 3, generated: 3 });
  });

  it('drops messages to nodes outside the model', () => {
    expect(exploreMachines({ ...pair({ maxInFlight: 0 }), nodes: ['a'] }).distinct).toBe(1);
  });

  it('with `monotonic`, prunes only the messages that have no effect', () => {
    const model = { ...pair({ maxInFlight: 2 }, [1, 0, 0, 2]), monotonic: true };
    expect(received(model)).toEqual(['', '1', '12', '2', '21']);
  });

  it.each([
    ['an output', { outputs: [{ output: 1, after: 0 }] }, 'holds'],
    ['endless replies', { messages: [{ to: 'n', message: 1, after: 0 }] }, 'holds'],
    ['an ignored reply', { messages: [{ to: 'n', message: 0, after: 0 }] }, 'violated'],
  ])('a monotonic model prunes a message only if it has no effect (it causes %s)', (_, effects, outcome) => {
    const model = reacting((input) => {
      if (input.type === 'command') return { messages: [{ to: 'n', message: 1, after: 0 }] };
      return input.type === 'message' && input.message === 1 ? effects : {};
    });
    const { properties } = exploreMachines({
      ...model,
      monotonic: true,
      sometimes: { kept: ({ messages }) => messages.length > 0 },
    });
    expect(properties).toMatchObject([{ outcome }]);
  });

  it('limits in-flight messages to `maxInFlight`', () => {
    expect(() => exploreMachines(pair({ maxInFlight: 1 }))).toThrow(
      /within is false; it must be true for at least one/,
    );
    expect(exploreMachines(pair({ maxInFlight: 2 })).distinct).toBe(5);
  });
});

/** A machine with two one-shot timers. It flips a coin when the second timer fires. */
interface Alarm {
  timers: Record<string, number>;
  random: RandomState;
  rung: string[];
}

class AlarmMachine implements Machine<never, never, never, never, Alarm> {
  readonly #state: Alarm;

  constructor(state: Alarm) {
    this.#state = state;
  }

  get wakeAt(): number {
    return Math.min(...Object.values(this.#state.timers));
  }

  step(_input: unknown, now: number): void {
    const { timers, rung, random } = this.#state;
    if (timers['early'] === -Infinity) {
      timers['early'] = now + 10;
      timers['late'] = now + 1000;
    }
    for (const name of Object.keys(timers)) {
      if (timers[name]! > now) continue;
      timers[name] = Infinity;
      rung.push(rung.length === 0 ? name : `${name} ${nextRandom(random) < 0.5 ? 'heads' : 'tails'}`);
    }
  }

  take(): typeof NOTHING {
    return NOTHING;
  }

  state(): Alarm {
    return this.#state;
  }
}

function alarm(draws?: readonly number[]): MachineModel<never, never, never, never, Alarm> {
  return {
    nodes: ['n'],
    initialState: () => ({ timers: { early: -Infinity, late: Infinity }, random: seedRandom(1), rung: [] }),
    create: (_, state) => new AlarmMachine(state),
    ...(draws === undefined ? {} : { draws }),
  };
}

function firingOrders(model: ReturnType<typeof alarm>): string[] {
  const seen: string[] = [];
  exploreMachines({
    ...model,
    properties: [
      always<MachinesState<never, Alarm, null>>('note', ({ nodes }) => {
        if (nodes.n!.state.rung.length === 2) seen.push(nodes.n!.state.rung.join());
        return true;
      }),
    ],
  });
  return seen.sort();
}

describe('timers and random draws', () => {
  it('fires armed timers in any order, regardless of their deadlines', () => {
    expect(firingOrders(alarm())).toEqual(['early,late tails', 'late,early tails']);
  });

  it('fires only the timers that `mayFire` allows', () => {
    expect(firingOrders({ ...alarm(), mayFire: (_, timer, { rung }) => timer === 'early' || rung.length > 0 })).toEqual(
      ['early,late tails'],
    );
  });

  it('wakes a machine without named timers at its `wakeAt`', () => {
    const machine = (state: { at: number; wakes: number }): Machine<never, never, never, never, typeof state> => ({
      wakeAt: state.at,
      step: (_, now) => {
        if (now < state.at) throw new Error('too early');
        state.at = state.wakes === 3 ? Infinity : now + 10;
        state.wakes++;
      },
      take: () => NOTHING,
      state: () => state,
    });
    const model: MachineModel<never, never, never, never, { at: number; wakes: number }> = {
      nodes: ['n'],
      initialState: () => ({ at: -Infinity, wakes: 0 }),
      create: (_, state) => machine(state),
    };
    expect(exploreMachines(model)).toMatchObject({ distinct: 4, depth: 4, complete: true });
    expect(exploreMachines({ ...model, mayFire: (_, timer) => timer !== 'wake' }).distinct).toBe(1);
  });

  it('tries every value in `draws`', () => {
    expect(firingOrders(alarm([0, 0.9]))).toEqual([
      'early,late heads',
      'early,late tails',
      'late,early heads',
      'late,early tails',
    ]);
  });

  it.each([
    ['number', (drawn: number) => drawn],
    ['bigint', (drawn: number) => BigInt(drawn)],
    ['Set', (drawn: number) => new Set([drawn])],
    ['Map', (drawn: number) => new Map([['drawn', drawn]])],
  ])('explores every pair of random draws when the drawn values are sent inside a %s', (_, wrap) => {
    const model = reacting(({ type }, random) => {
      const draw = () => wrap(Math.round(nextRandom(random)));
      return type === 'command' ? { messages: [{ to: 'n', message: [draw(), draw()], after: 0 }] } : {};
    });
    expect(exploreMachines({ ...model, draws: [0.1, 0.9] })).toMatchObject({ distinct: 5, generated: 5 });
  });

  it('`scriptedRandom` returns the scripted values and counts the draws', () => {
    for (const [first, second] of [
      [0, 0.5],
      [0.999, 0],
      [0.25, 0.75],
    ] as const) {
      const state = scriptedRandom(first, second);
      expect(nextRandom(state)).toBeCloseTo(first, 9);
      expect(drawsTaken(state)).toBe(1);
      expect(nextRandom(state)).toBeCloseTo(second, 9);
      expect(drawsTaken(state)).toBe(2);
    }
  });
});

/** Keeps a running total. Each command is written to storage, and the total is output once the write is durable. */
interface Sum {
  total: number;
  writes: number;
}

interface SumOptions {
  /** Outputs the total before the write is durable. */
  readonly hasty?: boolean;
}

class SumMachine implements Machine<never, number, number, number, Sum> {
  readonly #state: Sum;
  readonly #hasty: boolean;
  #writes: number[] = [];

  constructor(state: Sum, { hasty = false }: SumOptions) {
    this.#state = state;
    this.#hasty = hasty;
  }

  readonly wakeAt = Infinity;

  step(input: { type: string; command?: number }): void {
    if (input.type !== 'command') return;
    this.#state.total += input.command!;
    this.#state.writes += 2;
    this.#writes.push(input.command!, 0); // two records, of which a crash may leave the first
  }

  take(): ReturnType<Machine<never, number, number, number, Sum>['take']> {
    if (this.#writes.length === 0) return NOTHING;
    const writes = this.#writes;
    this.#writes = [];
    return {
      writes,
      messages: [],
      outputs: [{ output: this.#state.total, after: this.#hasty ? 0 : this.#state.writes }],
    };
  }

  state(): Sum {
    return this.#state;
  }
}

type SumState = MachinesState<never, Sum, number>;
type SumModel = MachineModel<never, number, number, number, Sum, number>;

function sum(options: SumOptions & Partial<SumModel> = {}): SumModel {
  const { hasty = false, ...model } = options;
  return {
    nodes: ['n'],
    initialState: () => ({ total: 0, writes: 0 }),
    create: (_, state) => new SumMachine(state, { hasty }),
    replay: (state, record) => void (state.total += record),
    storage: 'later',
    crashes: 1,
    commands: () => [1],
    maxCommands: 2,
    renumber: (state, by) => void (state.writes -= by),
    history: { initial: 0, output: (maxOutput, _, total) => Math.max(maxOutput, total) },
    properties: [
      always('what was told is not forgotten', ({ nodes, history }) => nodes.n!.state.total >= history),
      sometimes('something was told', ({ history }) => history === 2),
      sometimes('a crash keeps what was never told', ({ nodes, history, crashes, messages }) => {
        return crashes === 1 && messages.length === 0 && nodes.n!.state.total > history;
      }),
      sometimes('a crash loses what was under way', ({ nodes, commands }) => nodes.n!.state.total < commands),
    ],
    ...model,
  };
}

describe('storage and crashes', () => {
  it('delays outputs until their write is durable, and may lose pending writes in a crash', () => {
    const result = exploreMachines(sum());
    expect(result.properties.map(({ outcome }) => outcome)).toEqual(['holds', 'holds', 'holds', 'holds']);
    expect(result.complete).toBe(true);
    expect(formatPath(result.properties[2]!.path!)).toMatch(/n: crash and restart, \d of 2 pending writes kept/);
  });

  it('catches a machine that outputs a value before it is durable', () => {
    const { violation } = exploreMachines(sum({ hasty: true }));
    expect(violation!.path!.map(({ action }) => action)).toEqual([
      'start',
      'n: command 1',
      'n: crash and restart, 0 of 2 pending writes kept',
    ]);
  });

  it('does not catch a premature output when writes are durable immediately', () => {
    expect(exploreMachines(sum({ hasty: true, storage: 'atOnce', properties: [] })).complete).toBe(true);
    const { properties } = sum();
    const result = exploreMachines(sum({ hasty: true, storage: 'atOnce', properties: properties!.slice(0, 2) }));
    expect(result.violation).toBeNull();
  });

  it('normalizes write sequence numbers when the model has `renumber`', () => {
    const { renumber: _renumber, ...plain } = sum({ crashes: 0, properties: [], storage: 'atOnce', maxCommands: 1 });
    const reset: SumModel = { ...plain, normalize: (state) => void (state.total = 0) };
    expect(exploreMachines(reset).distinct).toBe(2);
    const numbered = exploreMachines({
      ...reset,
      properties: [always<SumState>('', ({ nodes }) => nodes.n!.written === 0)],
    });
    expect(numbered.violation).not.toBeNull();
    const renumbered = { ...reset, renumber: sum().renumber! };
    expect(
      exploreMachines({ ...renumbered, properties: [always<SumState>('', ({ nodes }) => nodes.n!.written === 0)] })
        .violation,
    ).toBeNull();
  });

  it('runs the commands that `answer` returns within the same step', () => {
    const model = sum({ crashes: 0, storage: 'atOnce', maxCommands: 1, properties: [] });
    const totals: number[] = [];
    exploreMachines({
      ...model,
      answer: (_, total) => (total < 5 ? [1] : []),
      properties: [always<SumState>('note', ({ nodes }) => totals.push(nodes.n!.state.total) > 0)],
    });
    expect(totals).toEqual([0, 5]);
  });
});

describe('model validation', () => {
  it('rejects invalid model options', () => {
    expect(() => exploreMachines({ ...sum(), nodes: [] })).toThrow(
      /nodes is an array; it must be at least one node id/,
    );
    expect(() => exploreMachines({ ...sum(), nodes: ['a', 'a'] })).toThrow(/each different/);
    expect(() => exploreMachines({ ...sum(), crashes: -1 })).toThrow(/crashes is -1/);
    expect(() => exploreMachines({ ...sum(), draws: [1] })).toThrow(/draws is 1/);
    expect(() => exploreMachines({ ...sum(), draws: [] })).toThrow(/draws/);
    expect(() => exploreMachines({ ...sum(), network: { maxInFlight: -1 } })).toThrow(/network.maxInFlight is -1/);
  });

  it('throws when `take` never returns NOTHING', () => {
    const create: SumModel['create'] = (_, state) =>
      Object.assign(new SumMachine(state, {}), { take: () => ({ ...NOTHING }) });
    expect(() => exploreMachines(sum({ create }))).toThrow(/n keeps producing effects/);
  });

  it('throws when `answer` keeps a machine producing effects forever', () => {
    expect(() => exploreMachines(sum({ storage: 'atOnce', answer: () => [1] }))).toThrow(/n keeps producing effects/);
  });
});

describe.runIf(isThorough)('a monotonic protocol', () => {
  /** Collects the reachable states of three nodes, ignoring in-flight messages. */
  function reached(monotonic: boolean): { readonly states: ReadonlySet<string>; readonly distinct: number } {
    const model = paxosMachines({ ballots: 1, crashes: 1, network: { lossy: 1, duplicating: 1 } });
    const states = new Set<string>();
    const note = always<Parameters<NonNullable<typeof model.within>>[0]>('note', ({ nodes, history }) => {
      return states.add(JSON.stringify([nodes, history])) === states;
    });
    const { distinct } = exploreMachines({ ...model, monotonic, properties: [note] });
    return { states, distinct };
  }

  it('reaches the same node states when messages without effect are pruned', () => {
    const [all, fewer] = [reached(false), reached(true)];
    expect(fewer.states).toEqual(all.states);
    expect(fewer.distinct).toBeLessThan(all.distinct / 3);
  });
});
