import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('`npm run fuzz` runs the requested number of inputs in bundled workers', async () => {
  const args = [
    '--conditions=quorate-source',
    'test/support/commands/fuzz.ts',
    'zab-message',
    '--inputs',
    '100',
    '--json',
  ];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(JSON.parse(stdout)).toMatchObject({ decoder: 'zab-message', inputs: 100 });
});
