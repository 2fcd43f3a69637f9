import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const bench = new URL('../bench/', import.meta.url);

/** Installs the packages of a folder when they are missing or not what its lockfile says. */
export function installPackages(folder: URL): void {
  const [cwd, modules] = [fileURLToPath(folder), new URL('node_modules/', folder)];
  const lock = readFileSync(new URL('package-lock.json', folder), 'utf8');
  const stamp = new URL('.installed-lock.json', modules);
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === lock) return;
  process.stderr.write(`Installing the packages of ${cwd} ...\n`);
  const { status } = spawnSync('npm', ['ci', '--ignore-scripts', '--loglevel=error', '--no-engine-strict'], {
    cwd,
    stdio: ['ignore', 2, 2],
  });
  if (status !== 0) throw new Error(`npm ci in ${cwd} failed`);
  mkdirSync(modules, { recursive: true });
  writeFileSync(stamp, lock);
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
