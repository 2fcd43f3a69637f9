import { resolve } from 'node:path';
import { build } from 'esbuild';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { entries } from '../../scripts/entries.js';
import * as root from '../../src/index.ts';
import { isThorough } from '../support/budget.ts';
import { run } from './installed-package.ts';
import { portable } from './portable-entries.ts';
import { typeErrors } from './type-errors.ts';
import { UserProject } from './user-project.ts';

beforeAll(() => void run('.', process.execPath, ['scripts/build/when-needed.js']), 600_000);

/** Returns the minified size of a bundle that imports one name from a built file. */
async function bytesOf(name: string, output: string): Promise<number> {
  const stdin = { contents: `export { ${name} } from './${output}';`, resolveDir: resolve('.') };
  const options = { bundle: true, minify: true, write: false, format: 'esm', logLevel: 'error' } as const;
  const { outputFiles } = await build({ stdin, ...options });
  return outputFiles[0]!.contents.length;
}

/** Lists names exported by both the root and a subpath: one per subpath, or all of them in thorough runs. */
async function sharedNames(): Promise<{ name: string; output: string }[]> {
  const found = [];
  for (const { name: subpath, output } of portable.filter(({ name }) => name !== 'quorate')) {
    const module = (await import(subpath)) as Record<string, unknown>;
    const shared = Object.entries(root).filter(([name, value]) => module[name] === value);
    found.push(...shared.slice(isThorough ? 0 : -1).map(([name]) => ({ name, output })));
  }
  return found;
}

it.each(await sharedNames())(
  'importing $name from the root makes a bundle no larger than importing it from $output',
  async ({ name, output }) => {
    // The minifier may choose other short names.
    expect(await bytesOf(name, 'dist/index.js')).toBeLessThan(1.01 * (await bytesOf(name, output)));
  },
);

it('the types of all entries compile without `skipLibCheck`, although their `@internal` parts are stripped', () => {
  const options = ['--ignoreConfig', '--strict', '--module', 'nodenext', '--types', 'node'];
  expect(typeErrors('.', [...options, ...entries.map(({ key }) => `dist/${key}.d.ts`)])).toEqual([]);
});

it('a class whose constructor is `@internal` has no public constructor', () => {
  const user = new UserProject();
  onTestFinished(() => user.close());
  const program = "import { Secret } from 'quorate/config';\nnew Secret<string>();";
  expect(user.diagnose(new Map([['main.ts', program]])).join()).toContain('is protected');
});

describe('with neither @types/node nor `skipLibCheck`', () => {
  function errorsOf(keys: readonly string[], lib: string): string[] {
    const options = ['--ignoreConfig', '--strict', '--skipDefaultLibCheck', '--module', 'nodenext', '--lib', lib];
    return typeErrors('.', [...options, ...keys.map((key) => `dist/${key}.d.ts`)]);
  }
  const all = portable.map(({ key }) => key);
  const alone = isThorough ? all : ['entries/raft', 'entries/quorum', 'entries/storage/memory'];

  it.each(alone)('the types of %s compile alone', (key) => {
    expect(errorsOf([key], 'es2022')).toEqual([]);
  });

  it.each(['es2022', 'es2022,dom'])('the types of all portable entries compile with %s', (lib) => {
    expect(errorsOf(all, lib)).toEqual([]);
  });
});
