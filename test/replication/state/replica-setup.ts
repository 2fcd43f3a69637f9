import { counter, defineState, map } from '../../../src/entries/state.ts';

export const store = defineState(
  { values: map<string, number>(), adds: counter() },
  {
    put: ({ values }, key: string, value: number) => values.set(key, value),
    add: ({ adds }) => adds.add(),
    refuse() {
      throw Object.assign(new Error('never'), { code: 'refused' });
    },
  },
  { get: ({ values }, key: string) => values.get(key), adds: ({ adds }) => adds.value },
);
