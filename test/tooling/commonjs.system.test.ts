import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { install, packCheckout, run } from './installed-package.ts';

const project = mkdtempSync(join(tmpdir(), 'quorate-commonjs-'));
const requireAll = `[${entries.map(({ name }) => `require('${name}')`).join()}]`;

beforeAll(() => void install(project, packCheckout(project)), 600_000);
afterAll(() => rmSync(project, { recursive: true, force: true }));

it('the subpaths have the export conditions of the root, in the same order', () => {
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { exports: Record<string, unknown> };
  expect(JSON.stringify(exports['./*'])).toBe(JSON.stringify(exports['.']).replaceAll('index', 'entries/*'));
});

it('both formats have the same exports, with the same function and class names', () => {
  const program = `${requireAll}.flatMap((all) => Object.keys(all).sort().map((key) => [key, all[key]?.name])).join('\\n')`;
  const listExports = (flag: string) => run(project, process.execPath, [flag, '-p', program]);
  expect(listExports('--no-experimental-require-module')).toBe(listExports('--experimental-require-module'));
});

it('a bundler resolves require to the ES modules', async () => {
  const stdin = { contents: `require('quorate/hashing')`, resolveDir: project };
  const { metafile } = await build({ stdin, bundle: true, platform: 'node', metafile: true, write: false });
  expect(Object.keys(metafile.inputs)).toContainEqual(expect.stringContaining('dist/entries/hashing.js'));
});

it('the converted copy of p-retry includes its licence', () => {
  const copy = readFileSync(join(project, 'node_modules/quorate/dist/cjs/p-retry.js'), 'utf8');
  expect(copy).toContain(readFileSync('node_modules/p-retry/license', 'utf8'));
});
