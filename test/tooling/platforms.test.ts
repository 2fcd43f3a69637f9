import { expect, it } from 'vitest';
import { skipReasonOf } from '../support/platforms.ts';

it.each([
  ['tools/supervisor/agent', ['darwin', 'win32']],
  ['storage/private-files', ['win32']],
  ['storage/backup', []],
])('the tests in %s are skipped on %j', (file, skipped) => {
  const platforms = ['linux', 'darwin', 'win32'] as const;
  expect(platforms.filter((name) => skipReasonOf(`test/${file}.test.ts > a`, name) !== undefined)).toEqual(skipped);
});
