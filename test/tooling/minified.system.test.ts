import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'tsup';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { filesOfThePage } from '../../scripts/build/files-of-the-page.js';
import type * as balancers from '../../src/entries/balancer.ts';
import type * as core from '../../src/entries/core.ts';
import type * as layers from '../../src/entries/balancer/layers.ts';

type Module = Readonly<Record<string, unknown>>;

let folder: string;
let modules: ReadonlyMap<string, Module>;

/** Builds and loads a minified bundle of all entry points. */
beforeAll(async () => {
  folder = mkdtempSync(resolve('node_modules/.minified-')); // inside node_modules, so that external packages resolve
  const all = entries.filter(({ subpath }) => subpath !== '.');
  const exported = all.map(({ source }, i) => `export * as entry${i} from ${JSON.stringify(resolve(source))};`);
  writeFileSync(join(folder, 'all.ts'), exported.join('\n'));
  await build({
    entry: { all: join(folder, 'all.ts') },
    outDir: folder,
    config: false,
    format: 'esm',
    platform: 'node',
    target: 'es2022',
    minify: true,
    outExtension: () => ({ js: '.mjs' }),
    silent: true,
    esbuildPlugins: [filesOfThePage],
  });
  const bundle = (await import(pathToFileURL(join(folder, 'all.mjs')).href)) as Readonly<Record<string, Module>>;
  modules = new Map(all.map(({ subpath }, i) => [subpath, bundle[`entry${i}`]!]));
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

describe('in a minified bundle', () => {
  it('each error class keeps its name', () => {
    const { QuorateError } = modules.get('./core') as unknown as typeof core;
    const errors = [...modules.values()].flatMap((module) =>
      Object.entries(module).filter(([, value]) => Object(value).prototype instanceof QuorateError),
    );
    expect(errors.length).toBeGreaterThan(20);
    for (const [name, value] of errors) expect(value).toHaveProperty('name', name);
  });

  it("an error's string starts with its class name, including for a user's subclass", () => {
    const { ClosedError } = modules.get('./core') as unknown as typeof core;
    class MyError extends ClosedError {}
    expect(String(new ClosedError('the door'))).toBe('ClosedError: the door is closed');
    expect(String(new MyError('the door'))).toBe('MyError: the door is closed');
  });

  it('error messages still contain the original class names', () => {
    const { OutlierEjection, SlowStart } = modules.get('./balancer/layers') as unknown as typeof layers;
    const { RoundRobin, StaticRoundRobin } = modules.get('./balancer') as unknown as typeof balancers;
    expect(() => new OutlierEjection(new OutlierEjection(new RoundRobin()))).toThrow(
      /OutlierEjection.*OutlierEjection/,
    );
    expect(() => new SlowStart(new StaticRoundRobin())).toThrow(/StaticRoundRobin.*SlowStart/);
  });
});
