import { expect, it } from 'vitest';
import { checkGroup } from '../../../src/entries/host.js';

it('the name of a group has 64 characters at most', () => {
  expect(checkGroup('g'.repeat(64))).toHaveLength(64);
  expect(() => checkGroup('g'.repeat(65))).toThrow('group');
});
