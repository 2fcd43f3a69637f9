import { expect, it } from 'vitest';
import { loadOptional } from '../../../src/base/core/optional-package.js';

const failing = (message: string): Promise<object> =>
  loadOptional('yaml', 'a file in YAML', () => Promise.reject(new Error(message)));

it.each(["Cannot find package 'yaml' imported from /app/main.js", "Cannot find module 'yaml'"])(
  'names the command that installs the package after: %s',
  (message) =>
    expect(failing(message)).rejects.toMatchObject({
      code: 'missing-package',
      message: 'a file in YAML needs the package yaml; install it beside quorate: npm install yaml',
    }),
);

it.each([
  'Dynamic require of "process" is not supported',
  "Cannot find module 'other' imported from /app/yaml/main.js",
])('names the real reason after: %s', (message) =>
  expect(failing(message)).rejects.toThrow(`loading it failed: ${message}`),
);

it('unwraps a module that a bundler gave only as the default export', async () => {
  const exports = { parse: JSON.parse };
  expect(await loadOptional('yaml', 'it', async () => ({ default: exports }))).toBe(exports);
});
