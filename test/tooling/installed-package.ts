import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const root = resolve('.');

/** Runs a command and returns its stdout. On failure, throws an error that contains all its output. */
export function run(cwd: string, command: string, args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}\n${stdout}${stderr}`);
  return stdout;
}

/** Builds this checkout if needed, packs it into `folder`, and returns the tarball's path. */
export function packCheckout(folder: string): string {
  run(root, process.execPath, ['scripts/build/when-needed.js']);
  run(folder, 'npm', ['pack', root, '--ignore-scripts', '--loglevel=error']);
  return join(
    folder,
    readdirSync(folder).find((file) => file.endsWith('.tgz'))!,
  );
}

/**
 * Unpacks a tarball into a project's node_modules (creating the project if needed), and links its runtime dependencies.
 *
 * @param extraPackages - additional packages to link from this checkout
 * @returns the folder of the installed package
 */
export function install(project: string, tarball: string, extraPackages: readonly string[] = []): string {
  const modules = join(project, 'node_modules');
  const folder = join(modules, 'quorate');
  mkdirSync(folder, { recursive: true });
  run(root, 'tar', ['-xzf', tarball, '-C', folder, '--strip-components=1']);
  const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { dependencies: object };
  for (const name of [...Object.keys(manifest.dependencies), ...extraPackages]) {
    mkdirSync(join(modules, name, '..'), { recursive: true });
    symlinkSync(join(root, 'node_modules', name), join(modules, name), 'dir');
  }
  return folder;
}
