import { expect, it } from 'vitest';
import { packTypes, unpackTypes } from '../../../src/core/codec/value-types.ts';
import { MalformedError } from '../../../src/core/errors.ts';

it('packed dates are restored beside nulls, and in an object that occurs twice', () => {
  const row = { at: new Date(5), deletedAt: null, name: '5' };
  const received = JSON.parse(JSON.stringify(packTypes({ value: [row, row] }))) as object;
  unpackTypes(received);
  expect(received).toHaveProperty('value', [row, row]);
});

it('`packTypes` leaves a circular reference for the codec to handle', () => {
  const value = { children: [] as unknown[] };
  value.children.push(value);
  expect((packTypes({ value }) as { value: typeof value }).value.children[0]).toBe(value);
});

it.each(['missing', 'none.at', 'text.0', '__proto__.at'])('`unpackTypes` rejects the invalid path %s', (path) => {
  const value = Object.assign(Object.create({ at: '5' }) as object, { none: null, text: '5' });
  const response = { value, dates: [['value', ...path.split('.')]] };
  expect(() => unpackTypes(response)).toThrow(MalformedError);
});
