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

const root = fileURLToPath(new URL('../..', import.meta.url));
const STAMP = '.installed-lock.json';

/**
 * Installs a folder's packages if they are missing or differ from its lockfile. Test files call this concurrently, so
 * each installs into a temporary folder, and the first to finish renames its result into place.
 *
 * It links this package among them, so that the folder can use its public import paths. A `file:` dependency would put
 * all its development tools in the lockfile, and any change to them would break the installation.
 */
export function installPackages(folder: URL): void {
  const [target, lock] = [fileURLToPath(folder), readFileSync(new URL('package-lock.json', folder), 'utf8')];
  const modules = join(target, 'node_modules');
  const isInstalled = (): boolean =>
    existsSync(join(modules, STAMP)) && readFileSync(join(modules, STAMP), 'utf8') === lock;
  if (isInstalled()) return;
  process.stderr.write(`Installing the packages of ${target} ...\n`);
  const cwd = mkdtempSync(fileURLToPath(new URL('../../node_modules/.installing-', import.meta.url)));
  try {
    for (const name of ['package.json', 'package-lock.json', '.npmrc'])
      if (existsSync(join(target, name))) copyFileSync(join(target, name), join(cwd, name));
    const command = 'npm ci --ignore-scripts --loglevel=error --no-engine-strict';
    if (spawnSync(command, { cwd, shell: true, stdio: ['ignore', 2, 2] }).status !== 0)
      throw new Error(`npm ci for ${target} failed`);
    symlinkSync(root, join(cwd, 'node_modules/quorate'), 'junction'); // needs no privilege on Windows
    writeFileSync(join(cwd, 'node_modules', STAMP), lock);
    if (existsSync(modules) && !isInstalled()) renameSync(modules, join(cwd, 'old'));
    renameSync(join(cwd, 'node_modules'), modules);
  } catch (error) {
    if (!isInstalled()) throw error;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Installs the benchmarks' dependencies. */
export function installBenchPackages(): void {
  installPackages(new URL('../../bench/', import.meta.url));
}
