import { expect, it } from 'vitest';
import { FixedTimeout } from '../../../src/entries/detector.ts';
import {
  checkLinearizability,
  explore,
  exponentialTrace,
  HistoryRecorder,
  measureDetector,
  nemesis,
  parseKeyValueHistory,
  registerModel,
  renderTimeline,
  shrink,
  simulate,
  wideAreaTrace,
} from '../../../src/entries/testing.ts';

const asynchronous = (async () => {}) as () => unknown;
const model = { initial: [0], next: () => {} };
const ok = { verdict: 'ok', steps: 1, orders: new Map() } as const;

it.each<[string, () => unknown, string]>([
  ['explore without a model', () => explore(undefined as never), 'model is undefined'],
  [
    'explore with a non-array `initial`',
    () => explore({ ...model, initial: 5 } as never),
    'initial is 5; it must be a list of states',
  ],
  ['explore without `next`', () => explore({ ...model, next: null } as never), 'next is null; it must be a function'],
  [
    'explore with a non-array `properties`',
    () => explore({ ...model, properties: {} } as never),
    'properties is an object; it must be',
  ],
  ['explore with null options', () => explore(model, null as never), 'options is null'],
  [
    'symmetry without permute',
    () => explore({ ...model, symmetry: { size: 2 } } as never),
    'symmetry.permute is undefined',
  ],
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
  ['a null operation in a history', () => checkLinearizability([null] as never, registerModel()), 'history[0] is null'],
  [
    'checkLinearizability with null options',
    () => checkLinearizability([], registerModel(), null as never),
    'options is null',
  ],
  ['HistoryRecorder with null options', () => new HistoryRecorder(null as never), 'options is null'],
  [
    'renderTimeline with a null history',
    () => renderTimeline(null as never, ok),
    'history is null; it must be a list of operations',
  ],
  [
    'a string instead of a list of lines',
    () => parseKeyValueHistory('{}\n{}'),
    'lines is "{}\\n{}"; it must be a list of lines',
  ],
  ['simulate without options', () => simulate(null as never, () => expect.fail('it began')), 'options is null'],
  ['nemesis without options', () => nemesis(undefined as never), 'options is undefined'],
  ['a trace without options', () => exponentialTrace(undefined as never), 'options is undefined'],
  ['a wide-area trace without options', () => wideAreaTrace(undefined as never), 'options is undefined'],
  ['a detector without a trace', () => measureDetector(new FixedTimeout(), null as never), 'trace is null'],
])('rejects %s and names the invalid argument', (_, call, message) => {
  expect(call).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  expect(call).toThrow(message);
});
