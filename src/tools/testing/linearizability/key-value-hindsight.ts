/**
 * Pruning hints ("hindsight") for the linearizability search of a key-value store, derived from the whole history
 * before the search starts.
 */
import { canonicalText, isSame } from './canonical.ts';
import type { KeyValueInput, KeyValueOutput, KeyValueState } from './models.ts';
import type { Hindsight, HindsightOperation, SequentialModel } from './model.ts';

type Operation = HindsightOperation<KeyValueInput, KeyValueOutput>;

/**
 * A sentinel state for a value that no remaining read can have seen, even after more appends. All such values are
 * equivalent, so the search merges them. Only a put or a delete leaves this state.
 */
const UNOBSERVED: KeyValueState = { found: true, value: '' };

/**
 * Prunes the search for one key, using the values that reads returned. A string only grows until it is replaced. So a
 * string that is not a prefix of any remaining read's value is never observed, and all such strings collapse into one
 * state. A read remains if it returns after the call of the last linearized operation. Thus only the append orders that
 * some read observed matter.
 *
 * A write with an unknown outcome that no read observed is rejected. Nothing was read between it and the next put or
 * delete, so the same order without it is equally valid.
 */
export function keyValueHindsight(
  operations: readonly Operation[],
  step: SequentialModel<KeyValueState, KeyValueInput, KeyValueOutput>['step'],
): Hindsight<KeyValueState, KeyValueInput, KeyValueOutput> {
  const reads = new ObservedStrings(operations);
  const unobserved = unobservedWrites(operations);
  return {
    step(state, operation) {
      if (unobserved.has(operation)) return null;
      const { input, output, calledAt } = operation;
      if (state === UNOBSERVED && (input.op === 'append' || input.op === 'get'))
        return input.op === 'append' ? state : null;
      const next = step(state, input, output);
      if (next === null || typeof next.value !== 'string') return next;
      return reads.mayBeRead(next.value, calledAt) ? next : UNOBSERVED;
    },
    key: (state) => (state === UNOBSERVED ? 'unread' : keyOfValue(state)),
  };
}

/** A string that identifies the state of a key. */
export function keyOfValue({ found, value }: KeyValueState): string {
  return found ? canonicalText(value) : 'absent';
}

/** The strings that reads returned. */
class ObservedStrings {
  /** The distinct strings, sorted. */
  readonly #texts: string[];
  /** For each string, the latest time at which it could have been read. */
  readonly #lastReadableAt: number[];

  constructor(operations: readonly Operation[]) {
    const until = new Map<string, number>();
    for (const { output, returnedAt } of operations) {
      const text = output?.found === true ? output.value : undefined;
      if (typeof text === 'string') until.set(text, Math.max(returnedAt, until.get(text) ?? -Infinity));
    }
    this.#texts = [...until.keys()].sort();
    this.#lastReadableAt = this.#texts.map((text) => until.get(text)!);
  }

  /** Whether a string with this prefix can be read at or after `since`. */
  mayBeRead(prefix: string, since: number): boolean {
    let [from, to] = [0, this.#texts.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      if (this.#texts[middle]! < prefix) from = middle + 1;
      else to = middle;
    }
    for (; this.#texts[from]?.startsWith(prefix) === true; from++)
      if (this.#lastReadableAt[from]! >= since) return true;
    return false;
  }
}

function unobservedWrites(operations: readonly Operation[]): Set<Operation> {
  const seen = operations.flatMap(({ output }) => (output?.found === true ? [output.value] : []));
  const open = operations.filter(({ returnedAt }) => returnedAt === Infinity);
  return new Set(open.filter(({ input }) => 'value' in input && !seen.some((value) => mayContain(value, input.value))));
}

/** Whether `value` could contain `written`, from a put or an append. */
function mayContain(value: unknown, written: unknown): boolean {
  if (typeof value !== 'string') return isSame(value, written);
  return typeof written !== 'string' || value.includes(written); // an append treats a non-string as empty
}
