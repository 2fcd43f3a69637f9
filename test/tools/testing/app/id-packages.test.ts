import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { resetIdPackages, trackFill } from '../../../../src/tools/testing/app/id-packages.ts';
import { Replacements } from '../../../../src/tools/testing/app/replace.ts';

/** Calls `trackFill` from a file of a package. */
function fillIn(file: string, view = new Uint8Array(16)): boolean {
  const call = runInThisContext('(fill, view) => fill(view)', `/node_modules/${file}`) as (
    ...args: unknown[]
  ) => boolean;
  return call(trackFill, view);
}

function startRun(): Replacements {
  const replacements = new Replacements();
  resetIdPackages(replacements);
  return replacements;
}

it.each([
  ['nanoid/index.js', 128, true],
  ['uuid/rng.js', 256, true],
  ['nanoid/index.js', 127, false],
  ['uuid-tools/index.js', 256, false],
])(
  'a buffer that %s fills with %i random bytes is reset after a run only if it is an entropy pool (%s)',
  (file, size, isPool) => {
    const [run, view] = [startRun(), new Uint8Array(size)];
    expect(fillIn(file, view)).toBe(isPool);
    run.undo();
    expect(view.length).toBe(isPool ? 0 : size);
  },
);

it("an id package's entropy pool is empty from the start of a run until it is refilled", () => {
  const pool = new Uint8Array(128);
  fillIn('nanoid/index.js', pool);
  const run = startRun();
  expect(pool.length).toBe(0);
  fillIn('nanoid/index.js', pool);
  expect(pool.length).toBe(128);
  run.undo();
});

it.each([
  ['a/v7.js', -Infinity, -Infinity],
  ['b/v7.js', 0, 5],
  ['v1.js', -Infinity, 5],
])(
  "a run resets only the last timestamp of uuid's `v7` (file: %s, first value: %d, after the run: %d)",
  (file, first, expected) => {
    const run = startRun();
    const state: { msecs?: number } = {};
    fillIn(`uuid/${file}`);
    state.msecs = first;
    expect(state).toEqual({ msecs: first });
    state.msecs = 5;
    run.undo();
    expect(state.msecs).toBe(expected);
  },
);

it('tracking a random fill leaves `Error` and `Object.prototype` unchanged', async () => {
  const read = () => [Reflect.get(Error, 'prepareStackTrace'), Error.stackTraceLimit, 'msecs' in {}];
  const before = read();
  await Promise.resolve(fillIn('uuid/stateless/v7.js'));
  expect(read()).toEqual(before);
});

it("the uuid package's saved references to `randomUUID` call the simulated function during a run", async () => {
  const project = mkdtempSync(join(tmpdir(), 'quorate-uuid-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  const copies = ['dist', 'dist/cjs', 'dist/esm', 'dist-node'].map((folder) => {
    const file = join(project, 'node_modules/uuid', folder, 'native.js');
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(join(project, 'node_modules/uuid/package.json'), '{}');
    writeFileSync(file, "exports.default = { randomUUID: () => 'copied' };");
    return (createRequire(file)(file) as { default: { randomUUID(): string } }).default;
  });
  // The module looks for uuid only once, so load a new instance.
  const url = new URL('../../../../src/tools/testing/app/id-packages.ts?uuid', import.meta.url);
  const fresh = (await import(url.href)) as { resetIdPackages: typeof resetIdPackages };
  const run = new Replacements();
  run.set(process, 'cwd', () => project);
  run.set(crypto, 'randomUUID', () => 'seeded');
  onTestFinished(() => run.undo());
  fresh.resetIdPackages(run);
  expect(copies.map((copy) => copy.randomUUID())).toEqual(Array(4).fill('seeded'));
});
