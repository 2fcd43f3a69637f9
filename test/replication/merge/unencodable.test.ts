import { expect, it } from 'vitest';
import { MergeState, register } from '../../../src/entries/merge.ts';

it.each([
  [new Date(0), /^the value is a Date;/],
  [{ at: new Date(0) }, /^at is a Date;/],
  [[1, NaN], /^\[1\] is NaN;/],
  [undefined, /^the value is undefined;/],
])('a register names the part of %o that it cannot encode, and keeps its value', (value, message) => {
  const { title } = new MergeState({ title: register<unknown>() }, { id: 'a' }).data;
  title.set('kept');
  expect(() => title.set(value)).toThrow(message);
  expect(title.get()).toBe('kept');
});
