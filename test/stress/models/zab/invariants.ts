import type { NodeId } from '../../../../src/entries/core.ts';

/** An entry that a server delivered: an update, or its epoch's NEWLEADER if `id` is 0. */
export interface Transaction {
  readonly epoch: number;
  readonly id: number;
}

/** An update as its primary sent it, whether or not the log accepted it. */
export interface Broadcast extends Transaction {
  /** The transactions that the primary had delivered when it became primary. */
  readonly basis: Sequence;
}

/** The transactions that one server has delivered since it started, in order. */
export type Sequence = readonly Transaction[];

/** The history variables of a run. They survive crashes. */
export interface ZabHistory {
  /** The servers that became leader, by epoch. */
  readonly leaders: Readonly<Record<number, readonly NodeId[]>>;
  /** All updates, in the order in which they were sent. */
  readonly broadcasts: readonly Broadcast[];
  /** The delivered sequences, except those that are a prefix of another. A correct run has at most one. */
  readonly sequences: readonly Sequence[];
}

/** Records a server's delivered sequence. */
export function withSequence(history: ZabHistory, sequence: Sequence): ZabHistory {
  if (history.sequences.some((known) => isPrefix(sequence, known))) return history;
  return { ...history, sequences: [...history.sequences.filter((known) => !isPrefix(known, sequence)), sequence] };
}

/** The invariants from the Zab paper and ZooKeeper's specification, under their original names. */
export const invariants = {
  'one established leader an epoch': ({ leaders }) => Object.values(leaders).every(({ length }) => length === 1),

  /** For any two committed histories, one is a prefix of the other. */
  prefix: ({ sequences }) => sequences.length <= 1,

  /** An update is delivered only if it was sent, and only once. */
  integrity: ({ sequences, broadcasts }) =>
    sequences.every((sequence) =>
      sequence.every((one, index) => indexOf(one, sequence) === index && (one.id === 0 || has(broadcasts, one))),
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
    sequences.every((sequence) => sequence.every(({ epoch }, index) => epoch >= (sequence[index - 1]?.epoch ?? 0))),

  /** Before it broadcasts, a primary has delivered every transaction from earlier epochs that is ever delivered. */
  'primary integrity': ({ sequences, broadcasts }) =>
    broadcasts.every(({ epoch, basis }) =>
      sequences.every((sequence) => sequence.every((one) => one.epoch >= epoch || has(basis, one))),
    ),
} satisfies Record<string, (history: ZabHistory) => boolean>;

function isSame(one: Transaction, other: Transaction | undefined): boolean {
  return one.epoch === other?.epoch && one.id === other.id;
}

function isPrefix(one: Sequence, other: Sequence): boolean {
  return one.every((transaction, index) => isSame(transaction, other[index]));
}

function indexOf(transaction: Transaction, sequence: Sequence): number {
  return sequence.findIndex((other) => isSame(transaction, other));
}

function has(sequence: Sequence, transaction: Transaction): boolean {
  return indexOf(transaction, sequence) >= 0;
}

function hasAll(sequence: Sequence, wanted: Sequence): boolean {
  return wanted.every((transaction) => has(sequence, transaction));
}

function before(transaction: Transaction, sequence: Sequence): Sequence {
  return sequence.slice(0, indexOf(transaction, sequence));
}

function everyPair(all: readonly Sequence[], holds: (one: Sequence, other: Sequence) => boolean): boolean {
  return all.every((one) => all.every((other) => one === other || holds(one, other)));
}
