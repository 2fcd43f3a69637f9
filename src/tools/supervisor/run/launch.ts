import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { accessSync, closeSync, constants, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { QuorateError } from '../../../base/core/errors.js';
import { isArgumentOfAny, parseStat, readOrNothing, type ProcessId } from './processes.js';

/** What a process needs to start. */
export interface Launch {
  /** The folder of the run. */
  readonly directory: string;
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** The exit code of a launcher that could not write who it is. A program may end with it, too. */
export const NOT_CLAIMED = 125;

/**
 * Writes who it is to a file that must not exist yet, and becomes the program. An agent that wants to be sure that a run never starts creates
 * the file itself: only one of both can.
 */
const LAUNCHER =
  'read -r quorate_boot </proc/sys/kernel/random/boot_id; read -r quorate_stat </proc/$$/stat; ' +
  `set -C; echo "$quorate_boot $quorate_stat" >"$0" || exit ${NOT_CLAIMED}; set +C; exec "$@"`;

/** The file of a run that says which process it is. */
const CLAIM = 'process';

/** The file that takes what a run writes to its standard output and error. */
export const OUTPUT = 'output';

/**
 * Starts a program in a session and process group of its own. It writes straight to a file, so that it does not notice when the agent ends.
 *
 * @throws QuorateError with code `cannot-start`, and the reason
 */
export function launch({ directory, command, cwd, env }: Launch): ChildProcess {
  const [name = '', ...args] = command;
  const passed = throughShell(findProgram(name, cwd, env.PATH), env);
  const output = openSync(join(directory, OUTPUT), 'a', 0o640);
  try {
    return spawn('/bin/sh', ['-c', LAUNCHER, join(directory, CLAIM), ...passed.command, ...args], {
      cwd,
      env: passed.env,
      detached: true,
      stdio: ['ignore', output, output],
    });
  } finally {
    closeSync(output);
  }
}

/** Where a program is, found as a shell does it. @throws QuorateError with code `cannot-start` */
export function findProgram(name: string, cwd: string, path = '/usr/bin:/bin'): string {
  if (!isDirectory(cwd)) throw cannotStart(name, `its directory ${cwd} does not exist (ENOENT)`);
  const places = name.includes('/') ? [''] : path.split(delimiter);
  let denied = false;
  for (const place of places) {
    const file = resolve(cwd, place, name);
    try {
      accessSync(file, constants.X_OK);
      if (!isDirectory(file)) return file;
      denied = true;
    } catch (error) {
      denied ||= (error as NodeJS.ErrnoException).code === 'EACCES';
    }
  }
  // A whole command line in the place of the name may have a secret.
  if (!denied && /[\s=]/.test(name))
    throw cannotStart(
      name,
      'there is no such file (ENOENT); put each argument in its own element of command, and variables in env',
    );
  const where = name.includes('/') ? resolve(cwd, name) : `${name} on the PATH`;
  if (denied)
    throw cannotStart(name, `${where} is not executable (EACCES); set its permissions, or start it as another user`);
  throw cannotStart(name, `there is no ${where} (ENOENT)`);
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

function cannotStart(name: string, reason: string): QuorateError {
  return new QuorateError('cannot-start', `${name.replace(/([\s=])[^]*/, '$1...')} cannot be started: ${reason}`);
}

/**
 * Which process a run is. `null`: it has none, and never will. `'undecided'`: it starts at this moment, so ask again.
 */
export function claimOf(directory: string): ProcessId | null | 'undecided' {
  const path = join(directory, CLAIM);
  try {
    writeFileSync(path, 'none\n', { flag: 'wx' });
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  // Between the two it may write it; and nobody writes it when no launcher runs.
  if (readFileSync(path, 'utf8') === '' && isArgumentOfAny(path)) return 'undecided';
  return startedAs(directory);
}

/** Which process has made the file of a run; `null` as long as none has. */
export function startedAs(directory: string): ProcessId | null {
  const text = readOrNothing(join(directory, CLAIM));
  const space = text.indexOf(' ');
  const facts = text.endsWith('\n') ? parseStat(text.slice(space + 1)) : null;
  return facts && { pid: facts.pid, startTicks: facts.startTicks, boot: text.slice(0, space) };
}

const ENV = '/usr/bin/env';
const SHELL_NAME = /^[a-z_]\w*$/i;

/** Whether `env` knows `-S`, as that of GNU does. */
let canSplit: boolean | undefined;

/**
 * What a shell must run so that a program gets all its variables. Some shells, such as dash, drop those with names like `db.url`. They pass the
 * shell under other names, and `env` gives them their own again. Values stay out of the arguments, which all users can read.
 */
function throughShell(
  program: string,
  env: NodeJS.ProcessEnv,
): { readonly command: readonly string[]; readonly env: NodeJS.ProcessEnv } {
  const names = Object.keys(env).filter((name) => /^[^=]+$/.test(name) && !SHELL_NAME.test(name));
  if (names.length === 0 || !(canSplit ||= spawnSync(ENV, ['-S', '/bin/sh -c :']).status === 0))
    return { command: [program], env };
  const carrier = (i: number): string => `QUORATE_VARIABLE_${i}`;
  const words = [
    ...names.map((_, i) => `-u ${carrier(i)}`),
    '--',
    ...names.map((name, i) => `'${name.replace(/['\\]/g, '\\$&')}'=\${${carrier(i)}}`),
  ];
  // `env` would take a path with = for one more variable.
  const start = program.includes('=') ? ['/usr/bin/nice', '-n', '0', program] : [program];
  return {
    command: [ENV, '-S', words.join(' '), ...start],
    env: { ...env, ...Object.fromEntries(names.map((name, i) => [carrier(i), env[name]])) },
  };
}
