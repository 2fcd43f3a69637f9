/**
 * Installs the packed package, and tries it in the oldest Node.js that `engines` allows, in Bun and in Deno. The
 * runtimes come from the npm registry. Exit codes: 0 success; 1 a check failed; 2 wrong arguments.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { Authority } from '../../examples/replicated-kv/certificates.ts';
import manifest from '../../package.json' with { type: 'json' };
import { entries } from '../entries.js';
import { pack } from '../release/last.js';

interface Runtime {
  /** The npm package that provides the program. */
  readonly spec: string;
  /** The arguments that precede a script's path. */
  readonly args: readonly string[];
}

const RUNTIMES: Readonly<Record<string, Runtime>> = {
  node: { spec: `node@${manifest.engines.node.replace('>=', '')}.0.0`, args: [] },
  bun: { spec: 'bun', args: [] },
  deno: { spec: 'deno', args: ['run', '--allow-all', '--quiet'] },
};

const TIMEOUT_MS = 120_000;

const install = (cwd: string, ...args: readonly string[]): void =>
  void execFileSync('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', ...args], { cwd });

/** Creates a project that has the tarball and `ws` installed, with the programs and their certificates. */
async function makeProject(project: string): Promise<void> {
  const tarball = pack(join(import.meta.dirname, '../..'), project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  install(project, tarball, `ws@${manifest.devDependencies.ws}`);
  cpSync(join(import.meta.dirname, 'programs'), project, { recursive: true });
  const authority = await Authority.create();
  const certificates = { a: await authority.issue('a'), b: await authority.issue('b') };
  writeFileSync(join(project, 'certificates.json'), JSON.stringify(certificates));
}

/** Runs the programs in one runtime, and returns whether all passed. */
function tryRuntime(name: string, project: string): boolean {
  const { spec, args } = RUNTIMES[name]!;
  const folder = join(project, name);
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, allowScripts: { [name]: true } }));
  install(folder, spec);
  const program = join(folder, 'node_modules/.bin', name);
  const [version] = /\d+\.\d+\.\d+/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))!;
  const paths = entries.map((entry) => entry.name);
  const calls = [
    ['import.mjs', ...paths],
    ['require.cjs', ...paths],
    ['smoke.mjs', folder],
  ];
  const results = calls.map((call) => {
    const { status } = spawnSync(program, [...args, ...call], { cwd: project, stdio: 'inherit', timeout: TIMEOUT_MS });
    console.log(`${status === 0 ? 'ok    ' : 'FAILED'} ${name} ${version}: ${call[0]}`);
    return status === 0;
  });
  return results.every(Boolean);
}

const names = Object.keys(RUNTIMES);
const { args: chosen } = new Command('npm run matrix --')
  .addArgument(new Argument('[runtimes...]', 'where to try the package; all by default').choices(names))
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();

using project = mkdtempDisposableSync(join(tmpdir(), 'quorate-matrix-'));
await makeProject(project.path);
const failed = (chosen.length > 0 ? chosen : names).filter((name) => !tryRuntime(name, project.path));
process.exitCode = failed.length === 0 ? 0 : 1;
