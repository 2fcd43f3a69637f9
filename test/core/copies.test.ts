import { expect, it } from 'vitest';
import { isInstance, shared, sharedSymbol, sharedWeakMap } from '../../src/core/copies.ts';
import { errorClassOf, InvalidOptionError, QuorateError, TimeoutError } from '../../src/core/errors.ts';
import { VERSION } from '../../src/core/version.ts';

const defineClass = (name: string) =>
  class {
    static readonly classId = sharedSymbol(name);
    readonly name = name;
  };

it('`shared` returns the first value that was registered under a name', () => {
  expect([shared('test.a', 1), shared('test.a', 2), shared('test.b', 3)]).toEqual([1, 1, 3]);
});

it('weak collections with the same name have the same contents', () => {
  const key = {};
  sharedWeakMap('test.map').set(key, 1);
  expect(sharedWeakMap('test.map').get(key)).toBe(1);
});

it('a shared symbol depends on the version', () => {
  expect(Symbol.keyFor(sharedSymbol('test'))).toContain(VERSION);
});

it('`isInstance` accepts the class, its copy and their subclasses', () => {
  const [Own, Copy] = [defineClass('test.A'), defineClass('test.A')];
  for (const Class of [Own, Copy, class extends Copy {}]) expect(isInstance(new Class(), Own)).toBe(true);
});

it.each<unknown>([null, undefined, 1, {}, Object.create(null), new (defineClass('test.B'))()])(
  '`isInstance` rejects %o',
  (value) => expect(isInstance(value, defineClass('test.A'))).toBe(false),
);

it("`instanceof` distinguishes a built-in error class from a user's class with the same name", () => {
  const Custom = class TimeoutError extends QuorateError {};
  const errors: unknown[] = [new TimeoutError('a call', 1), new Custom('timeout', 'late'), new Error('plain'), null];
  expect(errors.map((error) => error instanceof TimeoutError)).toEqual([true, false, false, false]);
  expect(errors.map((error) => error instanceof Custom)).toEqual([false, true, false, false]);
  expect(errors.map((error) => error instanceof QuorateError)).toEqual([true, true, false, false]);
  expect(errorClassOf(TimeoutError.prototype)).toBe('TimeoutError');
});

it('an error has a `cause` only if one is given', () => {
  expect(new QuorateError('closed', 'no', { cause: undefined })).not.toHaveProperty('cause');
  expect(new QuorateError('closed', 'no', { cause: 0 })).toHaveProperty('cause', 0);
});

it('InvalidOptionError accepts a value that cannot be converted to a string', () => {
  expect(new InvalidOptionError('size', Object.create(null), 'a number').option).toBe('size');
});
