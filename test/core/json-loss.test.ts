import { expect, it } from 'vitest';
import { findJsonChange } from '../../src/core/json-loss.ts';

it.each([
  new Set([1]),
  new Map([[1, 2]]),
  Infinity,
  new Error('no'),
  /a/,
  Promise.resolve(),
  new ArrayBuffer(1),
  Object.assign(Object.create(null), { max: Infinity }),
])('a value that contains %o loses data for every reader', (part) => {
  for (const isTyped of [true, false])
    expect(findJsonChange([new Date(0), { part }], isTyped, true)?.path).toContain('[1].part');
});

it.each([
  [() => {}, 1, 0],
  [Symbol('a'), 1, 0],
  [new URL('http://example.invalid'), 1, 0],
  [{ max: Infinity, toJSON: () => 1 }, 1, 0],
  [new Set(), 1, 0],
  [new Date(0), 1, 0],
  [Buffer.of(1), 1, 0],
  [[undefined], 1, 0],
  [{ toJSON: () => 1 }, 1, 0],
  [{ missing: undefined }, 0, 0],
  [Object.create(null), 0, 0],
  [
    new (class Row {
      id = 1;
    })(),
    0,
    0,
  ],
])('a value that contains %o has %i change(s) for a typed reader, and %i for another', (part, typed, untyped) => {
  const value = ['first', { part }, 'more'];
  expect([true, false].map((isTyped) => Number(findJsonChange(value, isTyped) !== undefined))).toEqual([
    typed,
    untyped,
  ]);
});

it('does not follow a cycle that `toJSON` hides', () => {
  const model = { self: {}, toJSON: () => ({ id: 1 }) };
  model.self = model;
  expect(findJsonChange(model, false)).toBeUndefined();
});
