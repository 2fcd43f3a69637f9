import { expect, it } from 'vitest';
import { exportsOf, isNotInstalled } from '../../src/core/optional-package.ts';

it.each([{}, { default: {} }, { default: undefined }, { default: {}, 'module.exports': {} }])(
  'a package counts as not installed when a bundler replaced it with %o',
  async (module) => {
    const error: unknown = await Promise.resolve(module)
      .then(exportsOf)
      .catch((cause: unknown) => cause);
    expect(isNotInstalled('pg', error)).toBe(true);
  },
);

it('a package that exports only a function counts as installed', () => {
  expect(exportsOf({ default: parseInt })).toBe(parseInt);
});

it('a package that throws while it loads counts as installed', () => {
  expect(isNotInstalled('pg', new SyntaxError('unexpected token'))).toBe(false);
});
