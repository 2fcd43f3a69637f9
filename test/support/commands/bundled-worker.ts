import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { build } from 'tsup';
import { filesOfThePage } from '../../../scripts/files-of-the-page.js';

/**
 * Bundles a worker into one script of plain JavaScript and returns its path. Workers that compute for minutes run a
 * quarter faster than through the loader for TypeScript, which names each closure when it is made.
 *
 * The script is removed when this process exits; an interrupt is an exit.
 */
export async function bundledWorker(source: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-worker-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const [signal, code] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const) {
    process.once(signal, () => process.exit(code));
  }
  const name = basename(source, '.ts');
  await build({
    entry: { [name]: source },
    outDir: folder,
    config: false,
    format: 'esm',
    outExtension: () => ({ js: '.mjs' }),
    platform: 'node',
    target: 'es2022',
    noExternal: [/.*/],
    esbuildPlugins: [filesOfThePage],
    banner: { js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);" },
    silent: true,
  });
  return join(folder, `${name}.mjs`);
}
