import { expect, it } from 'vitest';
import { exportsOf, missingPackageError } from '../../src/core/optional-package.ts';

const errorFor = (message: string) => missingPackageError('yaml', 'a file in YAML', new Error(message));

it.each(["Cannot find package 'yaml' imported from /app/main.js", "Cannot find module 'yaml'"])(
  'the error suggests `npm install` when an optional package fails to load with: %s',
  (message) =>
    expect(errorFor(message)).toMatchObject({
      code: 'missing-package',
      message: 'a file in YAML needs the package yaml; install it beside quorate: npm install yaml',
    }),
);

it.each([
  'Dynamic require of "process" is not supported',
  "Cannot find module 'other' imported from /app/yaml/main.js",
])('reports the underlying error when loading a package fails with: %s', (message) =>
  expect(errorFor(message).message).toContain(`loading it failed: ${message}`),
);

it('`exportsOf` unwraps a module that a bundler exposes only as a default export', () => {
  const exports = { parse: JSON.parse };
  expect(exportsOf({ default: exports })).toBe(exports);
});
