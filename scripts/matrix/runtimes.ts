import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProcessRunner, ProcessResult } from './children.ts';

/** A JavaScript runtime that the package must support. */
export interface Runtime {
  readonly name: string;
  /** The name of the executable. */
  readonly program: string;
  /** The environment variable that overrides the executable's path. */
  readonly variable: string;
  /** The npm package that provides the runtime, directly or through platform packages. */
  readonly npmPackage: string;
  /** The required major version. */
  readonly major?: number;
  /** Arguments that precede the script's path. */
  readonly args: readonly string[];
  /** Whether to run the test suite, in addition to the package checks. */
  readonly runsTests: boolean;
}

/** A runtime that can be used. */
export interface InstalledRuntime {
  readonly path: string;
  readonly version: string;
  /** A folder for `PATH` that contains only the executable, under its standard name. */
  readonly folder: string;
}

/** An unavailable runtime, with the reason. */
export interface MissingRuntime {
  readonly missing: string;
}

const INSTALL_MS = 300_000;
const VERSION_MS = 20_000;

const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
/** The minimum version that `engines` allows, such as `20.19.0`. */
const oldest = `${(JSON.parse(manifest) as { engines: { node: string } }).engines.node.replace(/^>=(\d+\.\d+)$/, '$1')}.0`;

export const runtimes: readonly Runtime[] = [
  { ...nodeRuntime('oldest', oldest), runsTests: false },
  ...[20, 22, 24, 26].map((major) => ({ ...nodeRuntime(`node${major}`, `${major}`), major })),
  { ...nodeRuntime('newest', 'latest'), runsTests: false },
  { name: 'bun', program: 'bun', variable: 'BUN', npmPackage: 'bun', args: [], runsTests: false },
  {
    name: 'deno',
    program: 'deno',
    variable: 'DENO',
    npmPackage: 'deno',
    args: ['run', '--allow-all', '--quiet'],
    runsTests: false,
  },
];

function nodeRuntime(name: string, version: string): Runtime {
  // The package for ARM Macs has a different prefix, because the regular name was already taken.
  const prefix = process.platform === 'darwin' && process.arch === 'arm64' ? 'node-bin' : 'node';
  const npmPackage = `${prefix}-${process.platform}-${process.arch}@${version}`;
  const variable = (name.startsWith('node') ? name : `node_${name}`).toUpperCase();
  return { name, program: 'node', variable, npmPackage, args: [], runsTests: true };
}

/**
 * Finds a runtime through its environment variable, then tries the current Node, then installs it from npm under
 * `folder`. Install scripts are disabled, so nothing is downloaded from outside the registry.
 */
export async function findRuntime(
  runtime: Runtime,
  folder: string,
  children: ProcessRunner,
): Promise<InstalledRuntime | MissingRuntime> {
  const overridePath = process.env[runtime.variable];
  if (overridePath !== undefined) return await tryProgram(runtime, overridePath, folder, children);
  if (Number.parseInt(process.versions.node) === runtime.major)
    return await tryProgram(runtime, process.execPath, folder, children);
  const installFolder = join(folder, `install-${runtime.name}`);
  mkdirSync(installFolder);
  writeFileSync(join(installFolder, 'package.json'), '{"private":true}');
  const args = ['install', '--ignore-scripts', '--no-save', '--loglevel=error', runtime.npmPackage];
  const { code, stderr, how } = await children.run('npm', args, { cwd: installFolder, timeoutMs: INSTALL_MS });
  if (code !== 0) return missing(runtime, `npm could not install ${runtime.npmPackage} (${npmReason(stderr) ?? how})`);
  let result: InstalledRuntime | MissingRuntime = missing(
    runtime,
    `${runtime.npmPackage} has no program for this machine`,
  );
  for (const path of findExecutables(join(installFolder, 'node_modules'))) {
    result = await tryProgram(runtime, path, folder, children);
    if ('path' in result) break;
  }
  return result;
}

/** Lists the executables in the platform packages. Bun has several, including builds for older CPUs. */
function findExecutables(modules: string): string[] {
  const platformPackages = readdirSync(modules).flatMap((name) =>
    name.startsWith('@') ? readdirSync(join(modules, name)).map((inner) => join(name, inner)) : [name],
  );
  const files = ['bin/node', 'bin/bun', 'deno'];
  return platformPackages
    .filter((name) => name.includes('-'))
    .flatMap((name) => files.map((file) => join(modules, name, file)))
    .filter((path) => existsSync(path));
}

async function tryProgram(
  runtime: Runtime,
  path: string,
  folder: string,
  children: ProcessRunner,
): Promise<InstalledRuntime | MissingRuntime> {
  const result = await children.run(path, ['--version'], { cwd: folder, timeoutMs: VERSION_MS });
  const version = /(\d+)\.\d+\.\d+[^\s,]*/.exec(result.stdout);
  if (result.code !== 0 || version === null) return missing(runtime, `${path} cannot be run: ${firstLine(result)}`);
  if (runtime.major !== undefined && Number(version[1]) !== runtime.major)
    return missing(runtime, `${path} is version ${version[0]}`);
  const bin = join(folder, `bin-${runtime.name}`);
  mkdirSync(bin);
  symlinkSync(path, join(bin, runtime.program));
  return { path, version: version[0], folder: bin };
}

function missing({ variable, name }: Runtime, reason: string): MissingRuntime {
  return { missing: `${reason}; set ${variable} to the path of a ${name} program, or give --allow-missing` };
}

function npmReason(stderr: string): string | undefined {
  return /npm error code (\S+)/.exec(stderr)?.[1];
}

function firstLine({ stderr, how }: ProcessResult): string {
  return stderr.trim().split('\n', 1)[0] || how;
}
