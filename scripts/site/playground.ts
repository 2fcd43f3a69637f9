import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'tsup';

const SOURCES = 'examples/playground';

/** Builds the playground as a page and one classic script, because browsers do not load modules from `file:` URLs. */
export async function buildPlayground(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  await build({
    entry: { playground: join(SOURCES, 'main.ts') },
    outDir: folder,
    outExtension: () => ({ js: '.js' }),
    config: false,
    format: 'iife',
    platform: 'browser',
    target: 'es2022',
    noExternal: [/.*/],
    minify: 'terser', // several kilobytes smaller than with esbuild alone
    minifySyntax: true,
    minifyIdentifiers: true,
    terserOptions: { ecma: 2020, compress: { passes: 2, keep_fargs: false, pure_getters: true } },
    silent: true,
  });
  await build({ entry: [join(SOURCES, 'playground.css')], outDir: folder, config: false, minify: true, silent: true });
  copyFileSync(join(SOURCES, 'index.html'), join(folder, 'index.html'));
  copyFileSync('docs/pictures/logo.svg', join(folder, 'logo.svg'));
}
