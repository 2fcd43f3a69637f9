import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('platformFetch passes its dispatcher in the first call of a process, before Node.js has loaded undici', async () => {
  const source = new URL('../../../src/engines/client/platform-fetch.ts', import.meta.url);
  const program = `const { platformFetch } = await import('${source.href}');
    platformFetch('https://localhost/', {}, (_, init) => process.stdout.write(typeof init.dispatcher));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  expect(stdout).toBe('object');
});
