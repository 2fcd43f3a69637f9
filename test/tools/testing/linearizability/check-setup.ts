import { casRegister, keyValue, lock, queue, type Kind } from '../../../../bench/subjects.js';
import {
  casRegisterModel,
  keyValueModel,
  lockModel,
  queueModel,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  type SequentialModel,
} from '../../../../src/entries/testing.js';
import { isSame } from '../../../../src/tools/testing/linearizability/canonical.js';

/** A model without partitions and without knowing its reads, so that nothing is simpler than it must be. */
export function whole<State, Input, Output>(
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

/** Writes of few different values, also of such as are no text, and none of which tells where it ends. */
const fewTexts: Kind<KeyValueInput, KeyValueOutput> = {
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
  'key-value map of few texts': [fewTexts, keyValueModel()],
  queue: [queue, queueModel()],
  'queue that is often empty': [shortQueue, queueModel()],
  'queue of few values': [fewValues, queueModel()],
  lock: [lock, lockModel()],
} as unknown as Record<string, [Kind<unknown, unknown>, SequentialModel<unknown, unknown, unknown>]>;

/** Gives one operation the output of another of its kind: often a violation, and sometimes not. */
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
