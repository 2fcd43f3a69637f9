import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { entries } from '../../../scripts/entries.js';
import { freePorts } from '../process/free-ports.ts';
import { install, packCheckout, run } from '../../tooling/installed-package.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const [port] = await freePorts(1);
const modules = resolve('test/e2e/frameworks/node_modules');
let folder: string, packed: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-installing-'));
  packed = packCheckout(folder);
}, 600_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/**
 * Creates a project with the packed package installed.
 * @param extraPackages - maps the name of each extra package to its folder in this directory's `node_modules`
 */
function createProject(files: Record<string, string | object>, extraPackages: Record<string, string> = {}) {
  const project = mkdtempSync(join(folder, 'project-'));
  install(project, packed);
  for (const [name, from] of Object.entries(extraPackages))
    symlinkSync(join(modules, from), join(project, 'node_modules', name), 'dir');
  for (const [name, text] of Object.entries({ 'package.json': {}, ...files }))
    writeFileSync(join(project, name), typeof text === 'string' ? text : JSON.stringify(text));
  return { project, node: (...args: string[]) => run(project, process.execPath, args) };
}

const IMPORT_ALL = entries.map(({ name }, i) => `export * as m${i} from '${name}';\n`).join('');
const READ_YAML = `import { openConfig } from 'quorate/config';
  import { file } from 'quorate/config/node';
  const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
  openConfig({ schema, sources: [file('a.yaml')] }).catch((error) => console.log(error.message));`;

describe('optional packages', () => {
  it.each(['ws-7', 'ws-8.18'])('opening a WebSocket transport with %s fails with an upgrade hint', (ws) => {
    const program = `import { openWebSocketTransport } from 'quorate/transport/websocket/node';
      openWebSocketTransport({ id: 'a', cluster: 'test', listen: null }).catch((error) => console.log(error.message));`;
    expect(createProject({ 'main.mjs': program }, { ws }).node('main.mjs')).toMatch(/older than 8\.23.*ws@latest/);
  });

  it('reading a YAML file with yaml 1 fails with an upgrade hint', () => {
    const { node } = createProject({ 'main.mjs': READ_YAML, 'a.yaml': 'port: 1' }, { yaml: 'yaml-1' });
    expect(node('main.mjs')).toMatch(/older than 2.*yaml@latest/);
  });
});

it('Vite builds a page that imports a module whose optional package is missing', () => {
  const page = `<script type="module">import * as all from 'quorate/quorum/analysis'; console.log(all);</script>`;
  const { node } = createProject({ 'index.html': page });
  expect(node(resolve('node_modules/vite/bin/vite.js'), 'build')).toContain('built in');
});

it('TypeScript 5 with "module": "commonjs" finds the types of every import', { timeout: 300_000 }, () => {
  const compilerOptions = { module: 'commonjs', target: 'ES2022', strict: true, noEmit: true, skipLibCheck: true };
  const wrong = `import { majority } from 'quorate/quorum';\n// @ts-expect-error\nmajority(3);\n`;
  const files = { 'tsconfig.json': { compilerOptions }, 'main.ts': IMPORT_ALL + wrong };
  expect(createProject(files).node(join(modules, 'typescript/bin/tsc'))).toBe('');
});

describe('a bundle of every entry point, without optional packages', () => {
  const files = { 'main.mjs': IMPORT_ALL + READ_YAML, 'a.yaml': 'port: 1' };
  const expected = /install it beside quorate: npm install yaml/;

  it.each(['esm', 'cjs'] as const)('runs and names the missing package when built by esbuild as %s', async (format) => {
    const { project, node } = createProject(files);
    const outfile = join(project, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
    const entryPoints = [join(project, 'main.mjs')];
    const { warnings } = await build({ entryPoints, outfile, format, bundle: true, platform: 'node' });
    rmSync(join(project, 'node_modules'), { recursive: true });
    expect(warnings).toEqual([]);
    expect(node(outfile)).toMatch(expected);
  });

  it('runs and names the missing package when built by webpack', () => {
    const pack = `require('webpack')({ mode: 'none', target: 'node26', entry: './main.mjs' }, (error, stats) =>
      console.log(error ?? stats.compilation.errors.join('\\n')));`;
    const { project, node } = createProject({ ...files, 'pack.cjs': pack }, { webpack: 'webpack' });
    expect(node('pack.cjs')).toBe('\n');
    rmSync(join(project, 'node_modules'), { recursive: true });
    expect(node('dist/main.js')).toMatch(expected);
  });
});

describe('Jest, configured to transform the package', { timeout: 300_000 }, () => {
  const setting = '{ "transformIgnorePatterns": ["/node_modules/(?!.*(quorate|p-retry|is-network-error))"] }';
  const test = `import { Mutex } from 'quorate/coordination';
    import { connectStore, openStore } from 'quorate/coordination/node';
    import { wasNotSent } from 'quorate/core';
    test('a lock', async () => {
      const cluster = { members: { a: '127.0.0.1:${port}' }, secret: 'a secret that is long enough' };
      const member = await openStore({ ...cluster, id: 'a', directory: 'data' });
      const store = await connectStore(cluster);
      expect(await new Mutex(store, 'job').run(async () => 'done')).toBe('done');
      await store.close();
      await member.close();
    }, 100_000);
    test('an error of the platform', async () => {
      expect(await fetch('http://127.0.0.1:${port}').catch(wasNotSent)).toBe(true);
    });`;
  const jest = [join(modules, 'jest/bin/jest.js'), '--json', '--no-cache'];
  const passed = { success: true, numPassedTests: 2 };

  it('runs a test of a store and a transport as ES modules', () => {
    const { node } = createProject({ 'package.json': { type: 'module' }, 'a.test.js': test });
    expect(JSON.parse(node('--experimental-vm-modules', ...jest))).toMatchObject(passed);
  });

  it('runs a test of a store and a transport through Babel', () => {
    const presets = [[join(modules, '@babel/preset-env'), { targets: { node: 'current' } }]];
    const { node } = createProject({
      'jest.config.json': setting,
      'babel.config.json': { presets },
      'a.test.js': test,
    });
    expect(JSON.parse(node(...jest))).toMatchObject(passed);
  });

  it('runs a test of a store and a transport through ts-jest, as in a NestJS project', () => {
    const compilerOptions = { module: 'commonjs', target: 'ES2022', allowJs: true, isolatedModules: true };
    const files = {
      'jest.config.json': { ...(JSON.parse(setting) as object), transform: { '\\.[tj]s$': 'ts-jest' } },
      'tsconfig.json': { compilerOptions: { ...compilerOptions, esModuleInterop: true } },
      'a.test.ts': test,
    };
    expect(JSON.parse(createProject(files, { 'ts-jest': 'ts-jest' }).node(...jest))).toMatchObject(passed);
  });
});
