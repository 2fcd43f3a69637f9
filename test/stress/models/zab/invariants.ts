import type { NodeId } from '../../../../src/entries/core.js';

/** An entry that a server delivered: an update, or with the id 0 the NEWLEADER of its epoch. */
export interface Transaction {
  readonly epoch: number;
  readonly id: number;
}

/** An update as its primary sent it, whether or not the log took it. */
export interface Broadcast extends Transaction {
  /** What the primary had delivered when its turn began. */
  readonly basis: Sequence;
}

/** What one server has delivered since it started, in order. */
export type Sequence = readonly Transaction[];

/** What a run is remembered by, also across crashes. */
export interface ZabHistory {
  /** Who began to lead, by epoch. */
  readonly leaders: Readonly<Record<number, readonly NodeId[]>>;
  /** In the order in which they were sent. */
  readonly broadcasts: readonly Broadcast[];
  /** What servers have delivered, without the sequences that begin another one. While all is well there is one. */
  readonly sequences: readonly Sequence[];
}

/** Adds what a server has delivered. */
export function withSequence(history: ZabHistory, sequence: Sequence): ZabHistory {
  if (history.sequences.some((known) => isPrefix(sequence, known))) return history;
  return { ...history, sequences: [...history.sequences.filter((known) => !isPrefix(known, sequence)), sequence] };
}

/** The invariants of the Zab paper and of ZooKeeper's specification, by their names there. */
export const invariants = {
  'one established leader an epoch': ({ leaders }) => Object.values(leaders).every(({ length }) => length === 1),

  /** Of two committed histories, one begins the other. */
  prefix: ({ sequences }) => sequences.length <= 1,

  /** An update is delivered only if it was sent, and only once. */
  integrity: ({ sequences, broadcasts }) =>
    sequences.every((sequence) =>
      sequence.every((one, place) => placeOf(one, sequence) === place && (one.id === 0 || has(broadcasts, one))),
    ),

  /** If one server delivers a and another b, then the first delivers b or the second a. */
  agreement: ({ sequences }) => everyPair(sequences, (one, other) => hasAll(one, other) || hasAll(other, one)),

  /** If a server delivers a before b, then each server that delivers b has delivered a. */
  'total order': ({ sequences }) =>
    everyPair(sequences, (one, other) => one.every((b) => !has(other, b) || hasAll(before(b, other), before(b, one)))),

  /** A server that delivers b has delivered all that the same primary sent before b. */
  'local primary order': ({ sequences, broadcasts }) =>
    sequences.every((sequence) =>
      broadcasts.every((b) => {
        const earlier = before(b, broadcasts).filter(({ epoch }) => epoch === b.epoch);
        return !has(sequence, b) || hasAll(before(b, sequence), earlier);
      }),
    ),

  /** Lower epochs are delivered first. */
  'global primary order': ({ sequences }) =>
    sequences.every((sequence) => sequence.every(({ epoch }, place) => epoch >= (sequence[place - 1]?.epoch ?? 0))),

  /** Before it sends, a primary has delivered all of earlier epochs that is ever delivered. */
  'primary integrity': ({ sequences, broadcasts }) =>
    broadcasts.every(({ epoch, basis }) =>
      sequences.every((sequence) => sequence.every((one) => one.epoch >= epoch || has(basis, one))),
    ),
} satisfies Record<string, (history: ZabHistory) => boolean>;

function isSame(one: Transaction, other: Transaction | undefined): boolean {
  return one.epoch === other?.epoch && one.id === other.id;
}

function isPrefix(one: Sequence, other: Sequence): boolean {
  return one.every((transaction, place) => isSame(transaction, other[place]));
}

function placeOf(transaction: Transaction, sequence: Sequence): number {
  return sequence.findIndex((other) => isSame(transaction, other));
}

function has(sequence: Sequence, transaction: Transaction): boolean {
  return placeOf(transaction, sequence) >= 0;
}

function hasAll(sequence: Sequence, wanted: Sequence): boolean {
  return wanted.every((transaction) => has(sequence, transaction));
}

function before(transaction: Transaction, sequence: Sequence): Sequence {
  return sequence.slice(0, placeOf(transaction, sequence));
}

function everyPair(all: readonly Sequence[], holds: (one: Sequence, other: Sequence) => boolean): boolean {
  return all.every((one) => all.every((other) => one === other || holds(one, other)));
}
