import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { build } from 'tsup';
import { filesOfThePage } from '../../../scripts/build/files-of-the-page.js';

/**
 * Bundles a worker into one plain JavaScript file and returns its path. It starts several times faster than
 * its sources, which matters where processes are killed and restarted.
 *
 * The file is removed when this process exits or is interrupted.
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
    target: 'node26',
    noExternal: [/.*/],
    esbuildPlugins: [filesOfThePage],
    banner: { js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);" },
    silent: true,
  });
  return join(folder, `${name}.mjs`);
}
