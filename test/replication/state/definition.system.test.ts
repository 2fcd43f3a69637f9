import { expect, it } from 'vitest';
import { defineState, map } from '../../../src/entries/state.ts';

it.each<[string, object, object, object]>([
  ['not then or context', { context: map() }, {}, {}],
  ['not then or context', {}, {}, { then() {} }],
  ['1 to 64 letters', {}, { $program() {} }, {}],
  ['1 to 64 letters', {}, { ['x'.repeat(65)]() {} }, {}],
  ['different from all command names', {}, { both() {} }, { both() {} }],
])('`defineState` rejects an invalid definition with the hint "%s"', (allowed, collections, commands, queries) => {
  expect(() => defineState(collections as never, commands as never, queries as never)).toThrow(allowed);
});
