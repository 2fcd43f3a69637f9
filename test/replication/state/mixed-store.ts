import { counter, defineState, map, orderedMap, queue } from '../../../src/entries/state.ts';

export const collections = {
  values: map<string, unknown>(),
  ordered: orderedMap<number, string>(),
  line: queue<number>(),
  sum: counter(),
};
/** A state with one collection of each kind. */
export const store = defineState(
  collections,
  {
    put: ({ values }, key: string, value: unknown) => values.set(key, value),
    add: ({ sum }) => sum.add(),
    uuid({ values }, key: string) {
      values.set(key, crypto.randomUUID());
      return values.get(key);
    },
    shuffle({ values, ordered, line, sum }, key: string) {
      values.delete(key);
      values.set(key, sum.add());
      ordered.delete(sum.value - 2);
      ordered.set(sum.value, key);
      line.push(sum.value);
      if (line.size > 2) line.shift();
    },
    fill({ ordered }, count: number, bytes: number) {
      for (let at = 0; at < count; at++) ordered.set(at, 'x'.repeat(bytes));
    },
  },
  {
    get: ({ values }, key: string) => values.get(key),
    sum: ({ sum }) => sum.value,
    filled: ({ ordered }) => ordered.size,
    all: ({ values, ordered, line, sum }) => [[...values], [...ordered], [...line], sum.value],
  },
);
