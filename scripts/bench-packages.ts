import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const bench = new URL('../bench/', import.meta.url);
const STAMP = '.installed-lock.json';

/**
 * Installs the packages of a folder when they are missing or not what its lockfile says. Test files call it at the same time, so each
 * installs aside, and the first to finish moves its packages into place.
 */
export function installPackages(folder: URL): void {
  const [target, lock] = [fileURLToPath(folder), readFileSync(new URL('package-lock.json', folder), 'utf8')];
  const modules = join(target, 'node_modules');
  const isInstalled = (): boolean =>
    existsSync(join(modules, STAMP)) && readFileSync(join(modules, STAMP), 'utf8') === lock;
  if (isInstalled()) return;
  process.stderr.write(`Installing the packages of ${target} ...\n`);
  const cwd = mkdtempSync(fileURLToPath(new URL('../node_modules/.installing-', import.meta.url)));
  try {
    for (const name of ['package.json', 'package-lock.json', '.npmrc'])
      if (existsSync(join(target, name))) copyFileSync(join(target, name), join(cwd, name));
    const args = ['ci', '--ignore-scripts', '--loglevel=error', '--no-engine-strict'];
    if (spawnSync('npm', args, { cwd, stdio: ['ignore', 2, 2] }).status !== 0)
      throw new Error(`npm ci for ${target} failed`);
    writeFileSync(join(cwd, 'node_modules', STAMP), lock);
    if (existsSync(modules) && !isInstalled()) renameSync(modules, join(cwd, 'old'));
    renameSync(join(cwd, 'node_modules'), modules);
  } catch (error) {
    if (!isInstalled()) throw error;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/**
 * Installs what the benchmarks need, and links the package itself beside it, so that suites import it by its public
 * names. (As a `file:` dependency it would be in the lockfile with all its development tools, and each change of those
 * would break the installation.)
 */
export function installBenchPackages(): void {
  installPackages(bench);
  const link = new URL('node_modules/quorate', bench);
  if (!existsSync(link)) symlinkSync('../..', link, 'dir');
}
