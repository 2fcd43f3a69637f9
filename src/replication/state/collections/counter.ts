import { checkNumber } from '../../../core/options.ts';
import type { ChangeLog } from '../change-log.ts';
import type { Collection, CollectionKind } from './collection.ts';

/** What queries see of a {@link ReplicatedCounter}. */
export interface CounterReader {
  /** The counter's value: an integer that starts at 0. */
  readonly value: number;
}

/** A replicated integer, with the methods that commands can use. */
export interface ReplicatedCounter extends CounterReader {
  /**
   * Adds an integer, which may be negative, and returns the new value.
   *
   * @throws InvalidOptionError when the new value is outside the safe integers, ±(2^53 - 1)
   */
  add(amount?: number): number;
}

/** Declares an integer that commands add to, such as a count, a stock level or the next invoice number. */
export function counter(): CollectionKind<ReplicatedCounter, CounterReader> {
  return { kind: 'counter', create: (changes) => new CounterCollection(changes) };
}

function checkSafeInteger(name: string, value: number): number {
  return Number.isSafeInteger(value) ? value : checkNumber(name, value, { min: Number.MIN_SAFE_INTEGER });
}

class CounterCollection implements Collection, ReplicatedCounter {
  readonly #changes: ChangeLog;
  #value = 0;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  get value(): number {
    this.#changes.reads?.all(this);
    return this.#value;
  }

  add(amount = 1): number {
    this.#changes.requireOpen();
    const sum = checkSafeInteger('the sum of a counter', this.#value + checkSafeInteger('amount', amount));
    this.redo(undefined, sum);
    return sum;
  }

  undo(_: unknown, before: number): void {
    this.#value = before;
  }

  /** Sets the value. `changes.note` records the change for rollback and replication. */
  redo(_: unknown, sum: number): void {
    this.#changes.note(this, null, this.#value, undefined, sum);
    this.#value = sum;
  }

  records(): Iterable<readonly unknown[]> {
    return this.#value === 0 ? [] : [[this.#value]];
  }

  load([value]: [number]): void {
    this.#value = value;
  }
}
