import { counter, defineState } from '../../../src/entries/state.js';

export const adds = defineState(
  { adds: counter() },
  { add: ({ adds }, ..._: unknown[]) => adds.add() },
  { adds: ({ adds }) => adds.value },
);
