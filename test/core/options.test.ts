import { describe, expect, it } from 'vitest';
import { checkRecord, checkOptions, checkNumber, checkList } from '../../src/core/options.ts';

describe('checkNumber', () => {
  it('states the maximum when the value is too large', () => {
    expect(() => checkNumber('timeoutMs', Infinity, { min: 1 })).toThrow('from 1 to 9007199254740991');
  });

  it('states the minimum when the value is too small', () => {
    expect(() => checkNumber('timeoutMs', 0, { min: 1 })).toThrow(
      'timeoutMs is 0; it must be a whole number at least 1',
    );
  });

  it('states no maximum when the range is unbounded', () => {
    const range = { min: 0, max: Number.MAX_VALUE, integer: false };
    expect(() => checkNumber('weight', Infinity, range)).toThrow('it must be a finite number at least 0');
  });
});

describe('checkOptions', () => {
  it('rejects null', () => {
    expect(() => checkOptions('options', null!)).toThrow('options is null; it must be an object of options');
  });
});

describe('checkList', () => {
  it('accepts an iterable such as a Set', () => {
    expect(checkList('nodes', new Set(['a', 'b']), 'names')).toEqual(['a', 'b']);
  });

  it.each([['10.0.0.1:80'], [null], [undefined], [5], [{}]])('rejects %j', (value) => {
    expect(() => checkList('nodes', value as never, 'names')).toThrow('it must be a list of names, such as an array');
  });
});

describe('checkRecord', () => {
  it('accepts an object without a prototype', () => {
    expect(checkRecord('members', Object.assign(Object.create(null), { a: 1 }), 'a record')).toEqual([['a', 1]]);
  });

  it.each([[new Set(['a'])], [['a']], [null], ['a']])('rejects %j', (value) => {
    expect(() => checkRecord('members', value as never, 'a record of members')).toThrow(
      'it must be a record of members',
    );
  });

  it('rejects a Map, and suggests `Object.fromEntries`', () => {
    const members = new Map([['a', 1]]);
    expect(() => checkRecord('members', members as never, 'a record')).toThrow('use Object.fromEntries(map)');
  });
});
