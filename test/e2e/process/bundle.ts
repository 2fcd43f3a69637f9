import { mkdtempSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'tsup';
import { afterAll, beforeAll } from 'vitest';
import { filesOfThePage } from '../../../scripts/build/files-of-the-page.js';

/** The root of the source tree that contains these tests, which may be a copy with a planted bug. */
const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/** Matches the `.ts` in `new URL('./name.ts', import.meta.url)`, which a program uses to start a sibling program. */
const SIBLING_EXTENSION = /(?<=new URL\('\.\/[\w-]+)\.ts(?=', import\.meta\.url\))/g;

/** Options for {@link bundle}. */
export interface BundleOptions {
  /** Transforms a source file before bundling, for example to plant a bug. */
  readonly change?: (source: string, path: string) => string;
}

/**
 * Bundles programs and their imports into a folder. `NAME.ts` becomes `NAME.mjs`, and references between sibling
 * programs are rewritten to match. A bundle starts several times faster than the sources.
 */
export async function bundle(
  folder: string,
  sources: readonly string[],
  { change = (source) => source }: BundleOptions = {},
): Promise<void> {
  await build({
    entry: Object.fromEntries(sources.map((source) => [basename(source, '.ts'), resolve(ROOT, source)])),
    outDir: folder,
    config: false,
    format: 'esm',
    outExtension: () => ({ js: '.mjs' }),
    platform: 'node',
    target: 'node26',
    removeNodeProtocol: false,
    noExternal: [/.*/],
    banner: { js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);" },
    esbuildPlugins: [
      filesOfThePage,
      {
        name: 'change-sources',
        setup({ onLoad }) {
          onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
            contents: change(await readFile(path, 'utf8'), path).replace(SIBLING_EXTENSION, '.mjs'),
            loader: 'ts',
          }));
        },
      },
    ],
    silent: true,
  });
}

/** Bundles an example's `main.ts`, and the program of its child processes if it has one. */
export function bundleExample(
  folder: string,
  name: string,
  child: string | null,
  options?: BundleOptions,
): Promise<void> {
  const programs = child === null ? ['main'] : ['main', child];
  return bundle(
    folder,
    programs.map((program) => `examples/${name}/${program}.ts`),
    options,
  );
}

/**
 * Bundles programs in `beforeAll` and removes the bundles in `afterAll`. Returns a function that maps a program's name
 * to its bundle's path.
 */
export function bundledForTests(sources: readonly string[], options?: BundleOptions): (name: string) => string {
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-programs-'));
    await bundle(folder, sources, options);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  return (name) => join(folder, `${name}.mjs`);
}
