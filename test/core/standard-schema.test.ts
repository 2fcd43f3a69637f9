import { describe, expect, test } from 'vitest';
import { describeIssues, checkSchema } from '../../src/core/standard-schema.ts';
import { InvalidOptionError, type StandardSchema } from '../../src/entries/core.ts';

const text: StandardSchema<string> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => (typeof value === 'string' ? { value } : { issues: [{ message: 'must be a text' }] }),
  },
};

describe('checkSchema', () => {
  test('accepts a schema that is a function, as in arktype', () => {
    const callable = Object.assign(() => {}, text);
    expect(checkSchema('input', callable)).toBe(callable);
  });

  test.each([undefined, null, {}, { '~standard': { version: 2, validate: () => ({}) } }, () => true])(
    'refuses %s, and names the option',
    (value) => {
      const check = (): unknown => checkSchema('input', value as never);
      expect(check).toThrow(InvalidOptionError);
      expect(check).toThrow(/^input is /);
    },
  );
});

describe('describeIssues', () => {
  test('names the field of each issue, even when path segments are `{ key }` objects', () => {
    const issues = [
      { message: 'must be a number', path: ['items', { key: 2 }, 'price'] },
      { message: 'is missing', path: [{ key: 'name' }] },
      { message: 'must be an object' },
    ];
    expect(describeIssues(issues)).toBe('items[2].price: must be a number; name: is missing; must be an object');
  });
});
