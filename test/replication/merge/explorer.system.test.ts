import { describe, expect, it } from 'vitest';
import { newestCount } from '../../../src/entries/clock.ts';
import { seedRandom, type Input, type Machine, type NodeId } from '../../../src/entries/core.ts';
import { MergeState, set } from '../../../src/entries/merge.ts';
import { exploreMachines, formatPath, VirtualClock, type ExploreResult } from '../../../src/entries/testing.ts';
import { decodeDelta, encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import {
  initialMergeState,
  MergeMachine,
  type MergeCommand,
  type MergeMachineState,
  type MergeOutput,
} from '../../../src/replication/merge/replica/machine.ts';
import type { MergeMessage } from '../../../src/replication/merge/replica/messages.ts';
import { MergeStore, type Delta } from '../../../src/replication/merge/store.ts';
import { budget } from '../../support/budget.ts';

const nodes = ['a', 'b'];
const shape = { tags: set() };

interface Change {
  readonly type: 'add' | 'delete';
  readonly element: string;
}

const add = (element: string): Change => ({ type: 'add', element });
const remove = (element: string): Change => ({ type: 'delete', element });

/** A machine's state, plus the dots of the writes that it has seen removed. */
interface ExploredState extends MergeMachineState {
  run: NodeId;
  gone: string[];
}

const runOf = (id: NodeId, number: number): NodeId => `${id}~${String(number).padStart(8, '0')}`;

/** A merge machine that also accepts set operations as commands. */
class SetMachine implements Machine<MergeMessage, MergeCommand | Change, MergeOutput, Uint8Array, ExploredState> {
  readonly #values: MergeState<typeof shape>;
  readonly #machine: MergeMachine;
  readonly #gone: string[];

  constructor(id: NodeId, state: ExploredState) {
    const number = Number(state.run.slice(-8));
    const random = (): number => (number + 0.5) / 36 ** 8;
    this.#values = new MergeState(shape, { id, random, clock: new VirtualClock() });
    const { store } = this.#values;
    const { gone, ...others } = state;
    this.#gone = gone;
    this.#machine = new MergeMachine(
      { store, compareEveryMs: 1000, maxMessageBytes: 60_000, maxIncomingBytes: Infinity },
      others,
    );
    store.listen({ ...this.#machine.indexer, written: () => {} });
  }

  get wakeAt(): number {
    return this.#machine.wakeAt;
  }

  step(input: Input<MergeMessage, MergeCommand | Change>, now: number): void {
    const before = this.#liveDots();
    if (input.type !== 'command') this.#machine.step(input, now);
    else {
      const { command } = input;
      if ('element' in command) {
        this.#values.data.tags[command.type](command.element);
        this.#machine.step({ type: 'command', command: { type: 'written' } }, now);
      } else this.#machine.step({ type: 'command', command }, now);
    }
    const after = this.#liveDots();
    this.#gone.push(...before.filter((dot) => !after.includes(dot)));
  }

  take(): ReturnType<MergeMachine['take']> {
    return this.#machine.take();
  }

  state(): ExploredState {
    return { ...this.#machine.state(), gone: this.#gone };
  }

  #liveDots(): string[] {
    const { store } = this.#values;
    return dotsOf(store.deltaOf(store.context));
  }
}

const dotsOf = ({ entries }: Delta): string[] => entries.map(({ actor, count }) => `${actor} ${count}`);

function initialState(id: NodeId): ExploredState {
  const peers = nodes.filter((other) => other !== id);
  return { ...initialMergeState(runOf(id, 0), seedRandom(1)), peers, gone: [] };
}

/** Replays a journal record, and picks the next unused run id. */
function replay(state: ExploredState, write: Uint8Array): void {
  const store = new MergeStore();
  if (state.values !== undefined) store.merge(decodeDelta(state.values));
  const before = dotsOf(store.deltaOf(store.context));
  store.merge(decodeDelta(write));
  const all = store.deltaOf(store.context);
  state.values = encodeDelta(all);
  state.gone.push(...before.filter((dot) => !dotsOf(all).includes(dot)));
  const id = state.run.slice(0, -9);
  while (newestCount(store.context, state.run) > 0) state.run = runOf(id, Number(state.run.slice(-8)) + 1);
}

interface Limits {
  readonly changes: readonly Change[];
  readonly maxInFlight: number;
  readonly crashes: number;
  readonly lost: number;
  readonly isOrdered?: boolean;
}

/** Explores all states. The replicas take turns making the changes, each only when it has an effect locally. */
function explore({ changes, maxInFlight, crashes, lost, isOrdered = true }: Limits): ExploreResult<unknown> {
  const isOver = (commandCount: number, messages: readonly unknown[]): boolean =>
    commandCount === changes.length && messages.length === 0;
  return exploreMachines<MergeMessage, MergeCommand | Change, MergeOutput, Uint8Array, ExploredState>({
    nodes,
    initialState,
    create: (id, state) => new SetMachine(id, state),
    replay,
    network: { ordered: isOrdered, lossy: lost, maxInFlight },
    crashes,
    maxCommands: changes.length,
    commands: (id, state, commandCount) => {
      const change = changes[commandCount]!;
      const isPresent = decodeDelta(state.values!).entries.some(({ path }) => path[1] === change.element);
      return id === nodes[commandCount % 2] && isPresent === (change.type === 'delete') ? [change] : [];
    },
    normalize: (state) => {
      state.catchingUp = null;
      state.gone = [...new Set(state.gone)].sort();
    },
    renumber: (state, by) => void ((state as ExploredState & { writeCount: number }).writeCount -= by),
    always: {
      'nothing that was removed comes back': ({ nodes: all }) =>
        Object.values(all).every(({ state }) =>
          dotsOf(decodeDelta(state.values!)).every((dot) => !state.gone.includes(dot)),
        ),
    },
    sometimes: {
      'both are equal after all changes': ({ nodes: all, commands, messages }) => {
        const [a, b] = Object.values(all).map(({ state }) => String(state.values));
        return isOver(commands, messages) && a === b;
      },
    },
  });
}

describe('model checking of two CRDT replicas', () => {
  const cases = [
    { changes: [add('x'), remove('x')], maxInFlight: 2, crashes: 0, lost: 1 },
    { changes: [add('x'), remove('x')], maxInFlight: 2, crashes: 1, lost: 0 },
    { changes: [add('x'), remove('x')], maxInFlight: 2, crashes: 1, lost: 1 },
    { changes: [add('x'), remove('x'), add('x')], maxInFlight: 2, crashes: 2, lost: 0 },
    { changes: [add('x'), remove('x')], maxInFlight: 3, crashes: 1, lost: 0 },
    { changes: [add('x'), remove('x')], maxInFlight: 2, crashes: 1, lost: 0, isOrdered: false },
  ];

  it.each(budget(cases.slice(0, 1), cases))('never resurrects a removed element with %j', (limits) => {
    const result = explore(limits);
    expect(result.violation?.path && formatPath(result.violation.path)).toBeUndefined();
    expect(result.complete).toBe(true);
    expect(result.properties.map(({ outcome }) => outcome)).not.toContain('undecided');
  });
});
