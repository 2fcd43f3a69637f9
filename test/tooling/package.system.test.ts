import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { isThorough } from '../support/budget.ts';
import { install, packCheckout, run } from './installed-package.ts';
import { portable } from './portable-entries.ts';

const root = resolve('.');
const names = entries.map(({ name }) => name);

let project: string;
let packed: string;

beforeAll(() => {
  project = mkdtempSync(join(tmpdir(), 'quorate-package-'));
  packed = install(project, packCheckout(project));
}, 600_000);

afterAll(() => {
  rmSync(project, { recursive: true, force: true });
});

function manifest(): {
  scripts: object;
  version: string;
  bin: { quorate: string };
  dependencies: Record<string, string>;
} {
  return JSON.parse(readFileSync(join(packed, 'package.json'), 'utf8')) as ReturnType<typeof manifest>;
}

/** Runs a program in the project that has the package installed; returns what it prints, as JSON. */
function evaluate(file: string, program: string): unknown {
  writeFileSync(join(project, file), program);
  return JSON.parse(run(project, process.execPath, ['--no-warnings', file]));
}

describe('the packed tarball', () => {
  it('loads by import and by require, with the same names', () => {
    const list = JSON.stringify(names);
    const imported = evaluate(
      'import.mjs',
      `const names = ${list}, found = {};
      for (const name of names) found[name] = Object.keys(await import(name)).sort();
      console.log(JSON.stringify(found));`,
    ) as Record<string, string[]>;
    const required = evaluate(
      'require.cjs',
      `const found = {};
      for (const name of ${list}) found[name] = Object.keys(require(name)).sort();
      console.log(JSON.stringify(found));`,
    );
    expect(Object.keys(imported)).toEqual(names);
    for (const name of names) expect(imported[name]).not.toEqual([]);
    expect(required).toEqual(imported);
  });

  it("keeps each class's `name` equal to its exported name", () => {
    const others = evaluate(
      'classes.mjs',
      `const others = [];
      for (const entry of ${JSON.stringify(names)}) {
        const exported = await import(entry);
        for (const [name, value] of Object.entries(exported)) {
          if (exported[value?.name] === value) continue; // its own name, or a deprecated one beside it
          if (typeof value === 'function' && /^class\\b/.test(String(value))) others.push(name + ': ' + value.name);
        }
      }
      console.log(JSON.stringify(others));`,
    );
    expect(others).toEqual([]);
  });

  it('includes a working `quorate` command', () => {
    const { bin, version } = manifest();
    const command = join(packed, bin.quorate);
    expect(readFileSync(command, 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/);
    expect(run(project, process.execPath, [command, '--help'])).toContain('quorate journal check');
    expect(run(project, process.execPath, [command, '--version'])).toContain(version);
  });

  it('shares one module instance between import and require', () => {
    const same = evaluate(
      'same.cjs',
      `const { QuorateError } = require('quorate/core');
      import('quorate').then((root) => console.log(root.QuorateError === QuorateError));`,
    );
    expect(same).toBe(true);
  });

  // In quick runs, the guide tests cover the type declarations.
  it.runIf(isThorough).each([
    ['NodeNext', 'typescript'],
    ['Bundler', 'typescript'],
    ['NodeNext', 'typescript-least'], // the oldest version that requirements.md names
    ['Bundler', 'typescript-least'],
  ])('portable entries type-check without Node.js types (resolution: %s, compiler: %s)', (resolution, compiler) => {
    const program = portable.map(({ name }, i) => `import * as m${i} from '${name}';\nexport { m${i} };\n`).join('');
    writeFileSync(join(project, 'consumer.mts'), program);
    const module = resolution === 'Bundler' ? 'ESNext' : resolution;
    const lib = 'ES2022,DOM';
    const flags = ['--module', module, '--moduleResolution', resolution, '--lib', lib, '--target', 'ES2022'];
    const tsc = join(root, 'node_modules', compiler, 'bin/tsc');
    run(project, process.execPath, [tsc, '--noEmit', '--strict', '--skipDefaultLibCheck', ...flags, 'consumer.mts']);
  });

  it('portable entries import no Node.js built-in modules', () => {
    expect([...reachable(join(packed, 'dist/entries/transport/tcp.js')).packages]).toContain('node:net');
    for (const { output } of portable) {
      const files = reachable(join(packed, output));
      expect([...files.packages].filter((name) => builtinModules.includes(name.replace('node:', '')))).toEqual([]);
    }
  });

  it('loads fewer than 90 package files to start an app cluster member', () => {
    const dist = join(packed, 'dist');
    const engine = readdirSync(dist).find((name) => name.startsWith('cluster-'))!;
    const files = new Set<string>();
    for (const start of ['entries/app.js', engine]) reachable(join(dist, start), files);
    expect(files.size).toBeLessThan(90);
  });

  it.each(['preinstall', 'install', 'postinstall', 'prepare'])('has no `%s` script for npm to warn about', (name) => {
    expect(manifest().scripts).not.toHaveProperty(name);
  });

  it('imports no package but its runtime dependencies', () => {
    const allowed = Object.keys(manifest().dependencies);
    for (const { output } of entries)
      for (const name of reachable(join(packed, output)).packages)
        if (!name.startsWith('node:')) expect(allowed).toContain(name);
  });

  it('suggests `npm install ws` when the WebSocket package is missing', () => {
    const message = evaluate(
      'websocket.mjs',
      `import { openWebSocketTransport } from 'quorate/transport/websocket/node';
      const options = { id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } };
      const error = await openWebSocketTransport(options).catch((reason) => reason);
      console.log(JSON.stringify([error.code, error.message]));`,
    );
    expect(message).toEqual(['missing-package', expect.stringContaining('npm install ws')]);
  });

  it('suggests which packages to install when the YAML and TOML parsers are missing', () => {
    const message = evaluate(
      'settings.mjs',
      `import { writeFileSync } from 'node:fs';
      import { openConfig } from 'quorate/config';
      import { file } from 'quorate/config/node';
      const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
      for (const name of ['a.yaml', 'a.toml']) writeFileSync(name, '# none');
      const error = await openConfig({ schema, sources: [file('a.yaml'), file('a.toml')] }).catch((reason) => reason);
      console.log(JSON.stringify(error.message));`,
    );
    expect(message).toMatch(/npm install yaml.*npm install smol-toml/);
  });

  it('suggests `npm install yalps` when optimalStrategy cannot load its solver', () => {
    const message = evaluate(
      'strategy.mjs',
      `import { majority } from 'quorate/quorum';
      import { optimalStrategy, resilience } from 'quorate/quorum/analysis';
      const system = majority(['a', 'b', 'c']);
      const error = await optimalStrategy({ system }).catch((reason) => reason);
      console.log(JSON.stringify([resilience(system), error.code, error.message]));`,
    );
    expect(message).toEqual([1, 'missing-package', expect.stringContaining('npm install yalps')]);
  });

  it('contains only the build output and documentation', () => {
    const texts = ['README.md', 'LICENSE', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'llms.txt'];
    expect(readdirSync(packed).sort()).toEqual(['dist', 'docs', 'package.json', ...texts].sort());
    const sources = readdirSync(join(packed, 'dist'), { recursive: true, encoding: 'utf8' });
    expect(sources.filter((file) => /\.(ts|js)$/.test(file) && /\.test\.|(?<!\.d)\.ts$/.test(file))).toEqual([]);
  });
});

/** Walks the static imports of `file`, adding each file to `seen`, and returns the packages that they import. */
function reachable(file: string, seen = new Set<string>(), packages = new Set<string>()): { packages: Set<string> } {
  if (seen.has(file)) return { packages };
  seen.add(file);
  for (const [, from] of readFileSync(file, 'utf8').matchAll(/(?:^import|\bfrom) ["']([^"']+)["'];$/gm)) {
    if (from!.startsWith('.')) reachable(join(file, '..', from!), seen, packages);
    else packages.add(from!);
  }
  return { packages };
}
