import * as fc from 'fast-check';
import {
  nextRandom,
  NOTHING,
  seedRandom,
  type Effects,
  type Input,
  type Machine,
  type RandomState,
} from '../../../../src/entries/core.ts';
import type { NaiveModel } from './naive-node.ts';

/** A {@link TableMachine}'s response to one input. It covers every kind of effect on a small scale. */
interface Reaction {
  /** The machine's next value. A random draw may add 1. */
  readonly value: number;
  readonly draws: boolean;
  readonly writes: readonly number[];
  /**
   * Messages to send. `step` is the receiver's index relative to the sender, and `waits` holds the message until all
   * writes are durable.
   */
  readonly sends: readonly { readonly step: number; readonly message: number; readonly waits: boolean }[];
  readonly outputs: readonly { readonly output: number; readonly waits: boolean }[];
  /** The timers that are armed afterwards, or `null` to leave the timers unchanged. */
  readonly timers: readonly ('a' | 'b')[] | null;
}

interface TableState {
  value: number;
  writes: number;
  /** A meaningless counter that changes on every step, to exercise `normalize`. */
  noise: number;
  timers: Record<'a' | 'b', number>;
  random: RandomState;
}

/** Reactions, indexed by input kind and current value. Inputs without an entry are ignored. */
export type Table = Readonly<Record<string, readonly (Reaction | null)[]>>;

const VALUES = 3;

/** The command with which the host answers the output 1. */
const ANSWER = 1;

/** A table-driven machine, so that property tests can generate arbitrary machines. */
class TableMachine implements Machine<unknown, unknown, unknown, unknown, TableState> {
  readonly #table: Table;
  readonly #index: number;
  readonly #state: TableState;
  #writes: unknown[] = [];
  #messages: { to: string; message: unknown; after: number }[] = [];
  #outputs: { output: unknown; after: number }[] = [];

  constructor(table: Table, index: number, state: TableState) {
    this.#table = table;
    this.#index = index;
    this.#state = state;
  }

  get wakeAt(): number {
    return Math.min(...Object.values(this.#state.timers));
  }

  step(input: Input<unknown, unknown>, now: number): void {
    this.#state.noise++;
    if (input.type === 'message') this.#react(`message ${String(input.message)}`);
    // Replies from the host and the disk cause no writes or outputs, so every step terminates.
    else if (input.type === 'command') this.#react(`command ${String(input.command)}`, input.command === ANSWER);
    else if (input.type === 'stored') this.#react('stored', true);
    else if (input.type === 'peer') this.#react(`peer ${input.up ? 'up' : 'down'}`);
    else if (input.type === 'wake') this.#wake(now);
  }

  take(): Effects<unknown, unknown, unknown> {
    const effects = { writes: this.#writes, messages: this.#messages, outputs: this.#outputs };
    if (effects.writes.length + effects.messages.length + effects.outputs.length === 0) return NOTHING;
    this.#writes = [];
    this.#messages = [];
    this.#outputs = [];
    return effects;
  }

  state(): TableState {
    return this.#state;
  }

  #wake(now: number): void {
    const { timers } = this.#state;
    for (const name of ['a', 'b'] as const) {
      if (timers[name] > now) continue;
      const isFirst = timers[name] === -Infinity;
      timers[name] = Infinity;
      this.#react(isFirst ? 'start' : `timer ${name}`);
    }
  }

  #react(kind: string, quiet = false): void {
    const reaction = this.#table[kind]?.[this.#state.value];
    if (reaction === undefined || reaction === null) return;
    const { value, draws, writes, sends, outputs, timers } = reaction;
    const state = this.#state;
    state.value = (value + Number(draws && nextRandom(state.random) >= 0.5)) % VALUES;
    if (timers !== null) {
      state.timers = { a: timers.includes('a') ? 9 : Infinity, b: timers.includes('b') ? 9 : Infinity };
    }
    if (!quiet) this.#writes.push(...writes);
    if (!quiet) state.writes += writes.length;
    const after = (waits: boolean): number => (waits ? state.writes : 0);
    for (const { step, message, waits } of sends) {
      this.#messages.push({ to: `n${this.#index + step}`, message, after: after(waits) });
    }
    if (quiet) return;
    for (const { output, waits } of outputs) this.#outputs.push({ output, after: after(waits) });
  }
}

const flag = fc.boolean();
const reaction: fc.Arbitrary<Reaction> = fc.record({
  value: fc.nat(VALUES - 1),
  draws: flag,
  writes: fc.array(fc.nat(VALUES - 1), { maxLength: 2 }),
  sends: fc.array(fc.record({ step: fc.integer({ min: -1, max: 1 }), message: fc.nat(1), waits: flag }), {
    maxLength: 2,
  }),
  outputs: fc.array(fc.record({ output: fc.nat(1), waits: flag }), { maxLength: 1 }),
  timers: fc.option(fc.subarray<'a' | 'b'>(['a', 'b'])),
});
const reactions = fc.array(fc.option(reaction, { freq: 3 }), { minLength: VALUES, maxLength: VALUES });

/** Tables in which most inputs have a reaction. */
export const tables: fc.Arbitrary<Table> = fc.record({
  start: reactions,
  'message 0': reactions,
  'message 1': reactions,
  'command 0': reactions,
  [`command ${ANSWER}`]: reactions,
  stored: reactions,
  'timer a': reactions,
  'timer b': reactions,
  'peer up': reactions,
  'peer down': reactions,
});

/** The features to enable in a {@link tableModel}. */
export interface TableOptions {
  readonly nodes: number;
  readonly network: NonNullable<NaiveModel['network']>;
  readonly storage: 'atOnce' | 'later';
  readonly crashes: number;
  readonly maxCommands: number;
  readonly peerNotices: number;
  readonly draws: readonly number[];
  readonly replays: boolean;
  readonly renumbers: boolean;
  readonly normalizes: boolean;
  readonly remembers: boolean;
  readonly picky: boolean;
}

/** Generates all combinations of model options. */
export const tableOptions: fc.Arbitrary<TableOptions> = fc.record({
  nodes: fc.integer({ min: 1, max: 2 }),
  network: fc.record({
    ordered: flag,
    lossy: fc.constantFrom(false, true, 1, 2),
    duplicating: fc.constantFrom(false, true, 1, 2),
    maxInFlight: fc.constantFrom(2, 3, Infinity),
  }),
  storage: fc.constantFrom('atOnce', 'later'),
  crashes: fc.nat(1),
  maxCommands: fc.nat(2),
  peerNotices: fc.nat(2),
  draws: fc.constantFrom([0.5], [0, 0.9]),
  replays: flag,
  renumbers: flag,
  normalizes: flag,
  remembers: flag,
  picky: flag,
});

/** A model of table machines. */
export function tableModel(table: Table, options: TableOptions): NaiveModel {
  const { nodes, network, storage, crashes, maxCommands, peerNotices, draws } = options;
  const model = {
    nodes: Array.from({ length: nodes }, (_, i) => `n${i}`),
    initialState: (): TableState => ({
      value: 0,
      writes: 0,
      noise: 0,
      timers: { a: -Infinity, b: Infinity },
      random: seedRandom(1),
    }),
    create: (id: string, state: TableState) => new TableMachine(table, Number(id.slice(1)), state),
    ...{ network, storage, crashes, maxCommands, peerNotices, draws },
    commands: (id: string, { value }: TableState, commandCount: number) =>
      value === commandCount || id === 'n0' ? [0] : [],
    answer: (_: string, output: unknown) => (output === 1 ? [ANSWER] : []),
    ...(options.replays && { replay: (state: TableState, write: number) => void (state.value = write) }),
    ...(options.renumbers && { renumber: (state: TableState, by: number) => void (state.writes -= by) }),
    ...(options.normalizes && { normalize: (state: TableState) => void (state.noise = 0) }),
    ...(options.picky && { mayFire: (_: string, timer: string, { value }: TableState) => timer === 'a' || value > 0 }),
    ...(options.picky && { mayNotice: (_: string, peer: string, up: boolean) => up || peer === 'n0' }),
    ...(options.remembers && { history }),
  };
  return model;
}

/** A history that keeps the latest received message, sent message and output. */
const history: NonNullable<NaiveModel['history']> = {
  initial: {},
  received: (latest, { to, message }) => ({ ...(latest as object), received: [to, message] }),
  sent: (latest, { from, message }) => ({ ...(latest as object), sent: [from, message] }),
  output: (latest, id, output) => ({ ...(latest as object), output: [id, output] }),
};
