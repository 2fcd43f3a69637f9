import { expect, it } from 'vitest';
import { refuseUnknownKeys } from '../../src/core/unknown-keys.ts';

it('`refuseUnknownKeys` accepts an unknown key whose value is undefined', () => {
  expect(() => refuseUnknownKeys('a plan', { version: 1, owner: undefined }, 'programs version')).not.toThrow();
});

it('`refuseUnknownKeys` suggests the known key for a misspelled one', () => {
  expect(() => refuseUnknownKeys('a plan', { verison: 1 }, 'programs version')).toThrow('did you mean version?');
});
