import type { Plain } from '../../../core/codec/plain-type.ts';
import type { ChangeLog } from '../change-log.ts';
import type { ValueOwner } from '../copy-on-read.ts';
import type { Collection, CollectionKind } from './collection.ts';
import { entriesOf, SortedPages } from './sorted-pages.ts';
import { copyForStorage } from './stored-value.ts';

/** What queries see of a {@link ReplicatedQueue}. A loop visits the values that existed when it began, oldest first. */
export interface QueueReader<V = unknown> extends Iterable<Readonly<V>> {
  /** The number of queued values. */
  readonly size: number;
  /** Returns the first value without removing it; `undefined` if the queue is empty. */
  peek(): Readonly<V> | undefined;
}

/**
 * A queue as a command sees it: first in, first out.
 *
 * @typeParam Input - the type of the values that `push` accepts; use the default
 */
export interface ReplicatedQueue<V = unknown, Input = Plain<V>> extends QueueReader<V> {
  /** Appends a copy of the value. @throws QuorateError with code `not-encodable` when the value is not plain data */
  push(value: Input): void;
  /** Removes and returns the first value; `undefined` if the queue is empty. */
  shift(): Readonly<V> | undefined;
}

/** Declares a first-in, first-out queue. */
export function queue<V = unknown>(): CollectionKind<ReplicatedQueue<V>, QueueReader<V>> {
  return { kind: 'queue', create: (changes) => new QueueCollection<V>(changes) };
}

/**
 * The implementation of {@link queue}. `changes.note` records each write for rollback and replication, and
 * `changes.lend` makes a stored value safe to hand to user code.
 */
class QueueCollection<V> implements Collection, ValueOwner<number, V>, ReplicatedQueue<V> {
  readonly #changes: ChangeLog;
  /** The values, keyed by ascending sequence number. */
  readonly #values = new SortedPages<number, V>();

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get size(): number {
    this.#changes.reads?.all(this);
    return this.#values.size;
  }

  peek(): V | undefined {
    this.#changes.reads?.all(this);
    const first = this.#values.firstKey;
    return first === undefined ? undefined : this.#changes.lend(this.#values.get(first), this, first);
  }

  push(value: V): void {
    this.#changes.requireOpen();
    this.#append(copyForStorage(value));
  }

  #append(value: V): void {
    const number = (this.#values.lastKey ?? 0) + 1;
    this.#changes.note(this, number, this.#values.set(number, value), undefined, value);
  }

  shift(): V | undefined {
    this.#changes.requireOpen();
    const first = this.#values.firstKey;
    return this.#changes.lend(this.#removeFirst(), this, first);
  }

  #removeFirst(): V | undefined {
    const first = this.#values.firstKey;
    if (first === undefined) return undefined;
    const value = this.#values.delete(first);
    this.#changes.note(this, first, value, undefined, undefined);
    return value;
  }

  *[Symbol.iterator](): Iterator<V> {
    this.#changes.reads?.all(this);
    for (const [number, value] of entriesOf(this.#values.snapshot())) yield this.#changes.lend(value, this, number);
  }

  storedAt(number: number): V | undefined {
    return this.#values.get(number);
  }

  undo(number: number, before: V | undefined): void {
    if (before === undefined) this.#values.delete(number);
    else this.#values.set(number, before);
  }

  redo(_: unknown, value: V | undefined): void {
    if (value === undefined) this.#removeFirst();
    else this.#append(value);
  }

  records(): Iterable<[V]> {
    return recordsOf(entriesOf(this.#values.snapshot()));
  }

  load([value]: [V]): void {
    this.#append(copyForStorage(value));
  }
}

function* recordsOf<V>(entries: Iterable<[number, V]>): Generator<[V]> {
  for (const [, value] of entries) yield [value];
}
