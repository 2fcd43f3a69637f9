import { expect, it, vi } from 'vitest';
import { encodeJson } from '../../../src/base/core/json-loss.ts';

function warningsOf(values: readonly unknown[], isTyped: boolean): unknown[] {
  const log = vi.fn();
  const target = { label: 'the job', owner: { log }, isTyped };
  for (const value of values) expect(encodeJson(value, target, JSON.stringify)).toBe(JSON.stringify(value));
  return log.mock.calls.map(([, message]: unknown[]) => message);
}

it.each([
  new Set([1]),
  new Map([[1, 2]]),
  Infinity,
  new Error('no'),
  /a/,
  Promise.resolve(),
  new ArrayBuffer(1),
  Object.assign(Object.create(null), { max: Infinity }),
])('a value that contains %o is refused for every reader, even after a harmless conversion', (part) => {
  const refusal = { code: 'not-encodable', message: expect.stringContaining('(at [1].part') };
  for (const isTyped of [true, false])
    expect(() => warningsOf([[new Date(0), { part }]], isTyped)).toThrow(expect.objectContaining(refusal));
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
])('a value that contains %o causes %i warning(s) for a typed reader, and %i for another', (part, typed, untyped) => {
  const value = ['first', { part }, 'more'];
  expect([true, false].map((isTyped) => warningsOf([value], isTyped).length)).toEqual([typed, untyped]);
});

it('warns once for a label and kind of change, with the path of the first change', () => {
  expect(warningsOf([{ items: [{ at: 1 }, { at: new Date(0) }] }, { at: new Date(0) }], true)).toEqual([
    'the job has a Date, which comes back as a string (at items[1].at); convert it to plain data',
  ]);
});

it('lost data in a result causes a warning, even beside a harmless conversion', () => {
  const log = vi.fn();
  encodeJson(
    { at: new Date(0), tags: new Set([1]) },
    { label: 'the result', owner: { log }, isTyped: true, isResult: true },
    JSON.stringify,
  );
  expect(log.mock.calls[0]![1]).toContain('a Set, which is stored as {} (at tags)');
});

it('does not follow a cycle that `toJSON` hides', () => {
  const model = { self: {}, toJSON: () => ({ id: 1 }) };
  model.self = model;
  expect(warningsOf([model], false)).toEqual([]);
});
