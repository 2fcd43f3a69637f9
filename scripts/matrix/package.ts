import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Authority } from '../../examples/replicated-kv/certificates.ts';
import type { ProcessRunner } from './children.ts';

const BUILD_MS = 300_000;

/** Generated paths that are not copied. They are linked, built or installed as needed. */
const GENERATED = new Set(['node_modules', '.git', 'dist', 'coverage', '.mutants', 'docs/api', 'bench/.data']);

/** Copies the checkout to isolate it from concurrent edits and from test output. Symlinks `node_modules`. */
export function copyCheckout(root: string, copy: string): void {
  cpSync(root, copy, {
    recursive: true,
    filter: (path) => !GENERATED.has(relative(root, path)) && !path.endsWith('/node_modules'),
  });
  for (const modules of ['node_modules', 'bench/node_modules'])
    if (existsSync(join(root, modules))) symlinkSync(join(root, modules), join(copy, modules), 'dir');
}

/**
 * Creates a project that has only the unpacked tarball, its locked runtime dependencies and `ws` installed. Also adds
 * the check programs and their certificates.
 */
export async function makeProject(checkout: string, project: string, children: ProcessRunner): Promise<void> {
  const runTool = async (cwd: string, command: string, ...args: readonly string[]): Promise<void> => {
    const { code, stdout, stderr, how } = await children.run(command, args, { cwd, timeoutMs: BUILD_MS });
    if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${how}\n${stdout}${stderr}`.trim());
  };
  const installed = join(project, 'node_modules/quorate');
  mkdirSync(installed, { recursive: true });
  // Includes the declarations: some tests need them, and an older Node.js cannot build them.
  await runTool(checkout, 'npm', 'run', '--silent', 'build');
  await runTool(checkout, 'npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', project);
  const tarball = readdirSync(project).find((file) => file.endsWith('.tgz'))!;
  // Deno resolves only the dependencies in the manifest.
  const manifest = { private: true, dependencies: { quorate: `file:${tarball}` } };
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
  await runTool(project, 'tar', '-xzf', tarball, '-C', installed, '--strip-components=1');
  for (const path of runtimePackages(checkout))
    if (existsSync(join(checkout, path)))
      // optional packages for other platforms are not installed
      cpSync(join(checkout, path), join(project, path), { recursive: true, dereference: true });
  cpSync(join(checkout, 'scripts/matrix/programs'), project, { recursive: true });
  const authority = await Authority.create();
  const certificates = { a: await authority.issue('a'), b: await authority.issue('b') };
  writeFileSync(join(project, 'certificates.json'), JSON.stringify(certificates));
}

/** The folders of the runtime dependencies in the lockfile, plus `ws` for the check programs. */
function runtimePackages(checkout: string): string[] {
  const lock = JSON.parse(readFileSync(join(checkout, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly dev?: boolean; readonly devOptional?: boolean }>>;
  };
  return Object.entries(lock.packages)
    .filter(([path, { dev, devOptional }]) => path !== '' && dev !== true && devOptional !== true)
    .map(([path]) => path)
    .concat('node_modules/ws');
}
