import { describe, expect, it } from 'vitest';
import { checkList, checkNumber, checkOptions, checkRecord } from '../../../src/entries/core.js';

describe('a number', () => {
  it('that is too large is told the largest one', () => {
    expect(() => checkNumber('timeoutMs', Infinity, { min: 1 })).toThrow('from 1 to 9007199254740991');
  });

  it('that is too small is told the smallest one', () => {
    expect(() => checkNumber('timeoutMs', 0, { min: 1 })).toThrow(
      'timeoutMs is 0; it must be a whole number at least 1',
    );
  });

  it('without a largest one is told no largest one', () => {
    const range = { min: 0, max: Number.MAX_VALUE, integer: false };
    expect(() => checkNumber('weight', Infinity, range)).toThrow('it must be a finite number at least 0');
  });
});

describe('options', () => {
  it('are not null', () => {
    expect(() => checkOptions('options', null!)).toThrow('options is null; it must be an object of options');
  });
});

describe('a list', () => {
  it('may be any iterable', () => {
    expect(checkList('nodes', new Set(['a', 'b']), 'names')).toEqual(['a', 'b']);
  });

  it.each([['10.0.0.1:80'], [null], [undefined], [5], [{}]])('is not %j', (value) => {
    expect(() => checkList('nodes', value as never, 'names')).toThrow('it must be a list of names, such as an array');
  });
});

describe('a record', () => {
  it('may lack a prototype', () => {
    expect(checkRecord('members', Object.assign(Object.create(null), { a: 1 }), 'a record')).toEqual([['a', 1]]);
  });

  it.each([[new Set(['a'])], [['a']], [null], ['a']])('is not %j', (value) => {
    expect(() => checkRecord('members', value as never, 'a record of members')).toThrow(
      'it must be a record of members',
    );
  });

  it('is not a Map, which is told how to become one', () => {
    const members = new Map([['a', 1]]);
    expect(() => checkRecord('members', members as never, 'a record')).toThrow('use Object.fromEntries(map)');
  });
});
