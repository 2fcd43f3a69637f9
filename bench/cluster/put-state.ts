import { defineState, map } from 'quorate/state';

/** The equivalent of `put-machine.ts`, written with `defineState` as a user would. */
export const puts = defineState(
  { values: map<string, Uint8Array>() },
  { put: ({ values }, key: string, value: Uint8Array) => values.set(key, value) },
);
