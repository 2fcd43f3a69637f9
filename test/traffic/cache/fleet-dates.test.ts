import { expect, it } from 'vitest';
import { MalformedError } from '../../../src/base/core/errors.js';
import { packDates, unpackDates } from '../../../src/traffic/cache/fleet/dates.js';

it('packed dates are restored beside nulls, and in an object that occurs twice', () => {
  const row = { at: new Date(5), deletedAt: null, name: '5' };
  const received = JSON.parse(JSON.stringify(packDates({ value: [row, row] }))) as object;
  unpackDates(received);
  expect(received).toHaveProperty('value', [row, row]);
});

it('`packDates` leaves a circular reference for the codec to handle', () => {
  const value = { children: [] as unknown[] };
  value.children.push(value);
  expect((packDates({ value }) as { value: typeof value }).value.children[0]).toBe(value);
});

it.each(['missing', 'none.at', 'text.0', '__proto__.at'])('`unpackDates` rejects the invalid path %s', (path) => {
  const value = Object.assign(Object.create({ at: '5' }) as object, { none: null, text: '5' });
  const response = { value, dates: [['value', ...path.split('.')]] };
  expect(() => unpackDates(response)).toThrow(MalformedError);
});
