import { expect, it } from 'vitest';
import { Replacements } from '../../../../src/tools/testing/app/replace.ts';

it.each([
  ['set', { value: 'theirs' }],
  ['setGetter', { get: () => 'theirs' }],
] as const)('`undo` keeps a property that other code has replaced after `%s`', (method, theirs) => {
  const [replacements, object] = [new Replacements(), { name: 'real' }];
  replacements[method](object, 'name', () => 'ours');
  Object.defineProperty(object, 'name', theirs);
  replacements.undo();
  expect(object.name).toBe('theirs');
});
