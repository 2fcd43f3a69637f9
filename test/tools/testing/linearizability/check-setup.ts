import { casRegister, keyValue, lock, queue, type HistoryWorkload } from '../../../../bench/subjects.ts';
import {
  casRegisterModel,
  keyValueModel,
  lockModel,
  queueModel,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  type SequentialModel,
} from '../../../../src/entries/testing.ts';
import { isSame } from '../../../../src/tools/testing/linearizability/canonical.ts';

/** Strips a model's optimization hints, such as partitions and read-only operations, to force a plain search. */
export function withoutHints<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
): SequentialModel<State, Input, Output> {
  const { init, step, key } = model;
  return { init, step, key };
}

/** A queue into which the same values are put again and again. */
const fewValues: typeof queue = {
  subject: queue.subject,
  input: (random) => (random() < 0.6 ? { op: 'enqueue', value: Math.floor(random() * 2) } : { op: 'dequeue' }),
};

/** A queue that is often found empty. */
const shortQueue: typeof queue = {
  subject: queue.subject,
  input: (random, _caller, number) => (random() < 0.4 ? { op: 'enqueue', value: number } : { op: 'dequeue' }),
};

/** A workload with few distinct values, some of them not strings, and with appends whose boundaries are ambiguous. */
const fewStrings: HistoryWorkload<KeyValueInput, KeyValueOutput> = {
  subject() {
    let value: unknown;
    return {
      apply(input) {
        if (input.op === 'get') return { found: value !== undefined, value: value ?? null };
        if (input.op === 'put') value = input.value;
        if (input.op === 'append') value = (typeof value === 'string' ? value : '') + input.value;
        if (input.op === 'delete') value = undefined;
        return undefined;
      },
    };
  },
  input(random) {
    const [dice, value, key] = [random(), ['', 'a', 'b', 'ab'][Math.floor(random() * 4)]!, 'k'];
    if (dice < 0.4) return { op: 'get', key };
    if (dice < 0.6) return { op: 'put', key, value: random() < 0.3 ? 7 : value };
    return dice < 0.9 ? { op: 'append', key, value } : { op: 'delete', key };
  },
};

export const kinds = {
  'compare-and-set register': [casRegister, casRegisterModel()],
  'key-value map': [keyValue(1), keyValueModel()],
  'key-value map of few texts': [fewStrings, keyValueModel()],
  queue: [queue, queueModel()],
  'queue that is often empty': [shortQueue, queueModel()],
  'queue of few values': [fewValues, queueModel()],
  lock: [lock, lockModel()],
} as unknown as Record<string, [HistoryWorkload<unknown, unknown>, SequentialModel<unknown, unknown, unknown>]>;

/**
 * Replaces one operation's output with the output of another operation of the same type. This often causes a violation,
 * but not always.
 */
export function corrupted(history: History<unknown, unknown>, from: number, to: number): History<unknown, unknown> {
  const observations = history.flatMap((operation) =>
    operation.outcome === 'ok' && operation.output !== undefined ? [operation] : [],
  );
  if (observations.length === 0) return history;
  const target = observations[to % observations.length]!;
  const others = observations.filter(
    ({ input, output }) => opOf(input) === opOf(target.input) && !isSame(output, target.output),
  );
  if (others.length === 0) return history;
  const { output } = others[from % others.length]!;
  return history.map((operation) => (operation === target ? { ...target, output } : operation));
}

function opOf(input: unknown): string {
  return (input as { readonly op: string }).op;
}
