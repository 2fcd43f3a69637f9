import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { run } from '../../tooling/installed-package.ts';

it('installing the last commit from a git URL builds both formats and the types', { timeout: 900_000 }, () => {
  const project = mkdtempSync(join(tmpdir(), 'quorate-git-'));
  onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  writeFileSync(join(project, 'package.json'), '{}');
  run(project, 'npm', ['install', '--no-audit', '--no-fund', `git+${pathToFileURL('.').href}`]);

  const program = `new (require('quorate/hashing').HashRing)(['a']).get('key')`;
  for (const flag of ['--experimental-require-module', '--no-experimental-require-module'])
    expect(run(project, process.execPath, [flag, '-p', program]).trim()).toBe('a');
  expect(existsSync(join(project, 'node_modules/quorate/dist/entries/hashing.d.ts'))).toBe(true);
});
