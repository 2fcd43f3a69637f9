import { expect, it } from 'vitest';
import { explore, parseKeyValueHistory, shrink, simulate } from '../../../src/entries/testing.ts';

const asynchronous = (async () => {}) as () => unknown;
const model = { initial: [0], next: () => {} };

it.each<[string, () => unknown, string]>([
  [
    'symmetry without a size',
    () => explore({ ...model, symmetry: { permute: () => 0 } } as never),
    'symmetry.size is undefined',
  ],
  [
    'shrink with an async predicate',
    () => shrink([1], asynchronous as never),
    'fails is a function; it must be a function that is not async',
  ],
  [
    'simulate with an async `check`',
    () => simulate({ nodes: ['a'] }, () => ({ start: () => expect.fail('it began'), check: asynchronous })),
    'check is a function; it must be a function that is not async',
  ],
  [
    'a string instead of a list of lines',
    () => parseKeyValueHistory('{}\n{}'),
    'lines is "{}\\n{}"; it must be a list of lines',
  ],
])('rejects %s and names the invalid argument', (_, call, message) => {
  expect(call).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  expect(call).toThrow(message);
});
