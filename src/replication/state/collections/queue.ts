import type { ChangeLog } from '../change-log.js';
import type { Plain } from '../plain.js';
import type { Collection, CollectionKind } from './collection.js';
import { keptValue } from './kept-value.js';
import { entriesOf, SortedPages } from './sorted-pages.js';

/** What queries see of a {@link ReplicatedQueue}. Loops visit what is there when they begin, the first value first. */
export interface QueueReader<V = unknown> extends Iterable<Readonly<V>> {
  /** How many values wait. */
  readonly size: number;
  /** The value that is next; `undefined` when there is none. */
  peek(): Readonly<V> | undefined;
}

/**
 * A queue as a command sees it: first in, first out.
 *
 * @typeParam Input - what `push` takes; leave it out
 */
export interface ReplicatedQueue<V = unknown, Input = Plain<V>> extends QueueReader<V> {
  /** Puts a copy of a value last. @throws QuorateError with code `not-encodable` */
  push(value: Input): void;
  /** Takes the first value; `undefined` when there is none. */
  shift(): Readonly<V> | undefined;
}

/** A collection of values that leave in the order in which they came. */
export function queue<V = unknown>(): CollectionKind<ReplicatedQueue<V>, QueueReader<V>> {
  return { kind: 'queue', create: (changes) => new QueueCollection<V>(changes) };
}

class QueueCollection<V> implements Collection, ReplicatedQueue<V> {
  readonly #changes: ChangeLog;
  /** By numbers that grow. */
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
    return first === undefined ? undefined : this.#changes.lend(this.#values.get(first));
  }

  push(value: V): void {
    this.#changes.requireOpen();
    this.#append(keptValue(value));
  }

  #append(value: V): void {
    const number = (this.#values.lastKey ?? 0) + 1;
    this.#changes.note(this, number, this.#values.set(number, value), undefined, value);
  }

  shift(): V | undefined {
    this.#changes.requireOpen();
    return this.#changes.lend(this.#removeFirst());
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
    for (const [value] of this.records()) yield this.#changes.lend(value);
  }

  undo(number: number, before: V | undefined): void {
    if (before === undefined) this.#values.delete(number);
    else this.#values.set(number, before);
  }

  /** Its length and its last value. */
  current(): unknown {
    return [this.size, this.#values.get(this.#values.lastKey ?? 0) ?? null];
  }

  redo(_: unknown, value: V | undefined): void {
    if (value === undefined) this.#removeFirst();
    else this.#append(value);
  }

  records(): Iterable<[V]> {
    return recordsOf(entriesOf(this.#values.snapshot()));
  }

  load([value]: [V]): void {
    this.#append(keptValue(value));
  }
}

function* recordsOf<V>(entries: Iterable<[number, V]>): Generator<[V]> {
  for (const [, value] of entries) yield [value];
}
