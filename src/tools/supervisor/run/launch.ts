/**
 * Launches a supervised program so that it outlives the agent. A small shell script first writes a claim file (a PID
 * file) to the folder of this execution ("run"), from which a later agent can tell whether the program started.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { accessSync, closeSync, constants, readFileSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { QuorateError } from '../../../core/errors.ts';
import { openOutput } from './output.ts';
import { isArgumentOfAny, parseStat, readOrEmpty, type ProcessId } from './processes.ts';

/** The parameters for starting a process. */
export interface Launch {
  /** The folder for the files of this run (one execution of the program). */
  readonly directory: string;
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/**
 * The exit code of the `LAUNCHER` script if it cannot create the claim file (a PID file). The program itself may also
 * exit with this code.
 */
export const NOT_CLAIMED = 125;

/**
 * A shell script that writes its process identity to a new claim file, then execs the program. An agent can prevent a
 * run from ever starting by creating that file first: only one of them succeeds.
 */
const LAUNCHER =
  'read -r quorate_boot </proc/sys/kernel/random/boot_id; read -r quorate_stat </proc/$$/stat; ' +
  `set -C; echo "$quorate_boot $quorate_stat" >"$0" || exit ${NOT_CLAIMED}; set +C; exec "$@"`;

/** The claim file, which identifies a run's process. */
const CLAIM = 'process';

/** The environment variable that names a run's folder. All descendants of the run inherit it. */
export const RUN_VARIABLE = 'QUORATE_RUN';

/**
 * Starts a program in a session and process group of its own. Its output bypasses the agent, so that it does not
 * notice when the agent ends.
 *
 * @throws QuorateError with code `cannot-start`, and the reason
 */
export function launch({ directory, command, cwd, env }: Launch): ChildProcess {
  const [name = '', ...args] = command;
  const mark = { [RUN_VARIABLE]: directory };
  const wrapped = preserveEnv(findProgram(name, cwd, env.PATH), { ...env, ...mark });
  const output = openOutput(directory, mark);
  try {
    return spawn('/bin/sh', ['-c', LAUNCHER, join(directory, CLAIM), ...wrapped.command, ...args], {
      cwd,
      env: wrapped.env,
      detached: true,
      stdio: ['ignore', output, output],
    });
  } finally {
    closeSync(output);
  }
}

/** Resolves a program's path as a shell would. @throws QuorateError with code `cannot-start` */
export function findProgram(name: string, cwd: string, path = '/usr/bin:/bin'): string {
  if (!isDirectory(cwd)) throw cannotStart(name, `its directory ${cwd} does not exist (ENOENT)`);
  const searchPath = name.includes('/') ? [''] : path.split(delimiter);
  let wasDenied = false;
  for (const folder of searchPath) {
    const file = resolve(cwd, folder, name);
    try {
      accessSync(file, constants.X_OK);
      if (!isDirectory(file)) return file;
      wasDenied = true;
    } catch (error) {
      wasDenied ||= (error as NodeJS.ErrnoException).code === 'EACCES';
    }
  }
  // The name looks like a whole command line, which may contain a secret, so do not repeat it.
  if (!wasDenied && /[\s=]/.test(name))
    throw cannotStart(
      name,
      'there is no such file (ENOENT); put each argument in its own element of command, and variables in env',
    );
  const where = name.includes('/') ? resolve(cwd, name) : `${name} on the PATH`;
  if (wasDenied)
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
 * Determines whether a previous agent's launch succeeded. Returns the process in the claim file. If there is no such
 * file, creates it so that a delayed launcher cannot start the program, and returns `null`. Returns `'undecided'` while
 * the launcher is writing the file; the caller should then retry.
 */
export function resolveClaim(directory: string): ProcessId | null | 'undecided' {
  const path = join(directory, CLAIM);
  try {
    writeFileSync(path, 'none\n', { flag: 'wx' });
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  // An empty file is still being written only if its launcher is running. Otherwise read it again, since the launcher
  // may just have finished.
  if (readFileSync(path, 'utf8') === '' && isArgumentOfAny(path)) return 'undecided';
  return readClaim(directory);
}

/** Returns the process in a run's claim file, or `null` if none has been written. */
export function readClaim(directory: string): ProcessId | null {
  const text = readOrEmpty(join(directory, CLAIM));
  const space = text.indexOf(' ');
  const info = text.endsWith('\n') ? parseStat(text.slice(space + 1)) : null;
  return info && { pid: info.pid, startTicks: info.startTicks, boot: text.slice(0, space) };
}

const ENV = '/usr/bin/env';
const SHELL_NAME = /^[a-z_]\w*$/i;

/** Whether `env` supports `-S`, as GNU `env` does. */
let envSupportsSplit: boolean | undefined;

/**
 * Wraps a program so that all its environment variables survive the shell. Some shells, such as dash, drop names like
 * `db.url`, so those are passed under temporary names, which `env` maps back. Values never appear in arguments, which
 * all users can read.
 */
function preserveEnv(
  program: string,
  env: NodeJS.ProcessEnv,
): { readonly command: readonly string[]; readonly env: NodeJS.ProcessEnv } {
  const names = Object.keys(env).filter((name) => /^[^=]+$/.test(name) && !SHELL_NAME.test(name));
  if (names.length === 0 || !(envSupportsSplit ||= spawnSync(ENV, ['-S', '/bin/sh -c :']).status === 0))
    return { command: [program], env };
  const tempName = (i: number): string => `QUORATE_VARIABLE_${i}`;
  const words = [
    ...names.map((_, i) => `-u ${tempName(i)}`),
    '--',
    ...names.map((name, i) => `'${name.replace(/['\\]/g, '\\$&')}'=\${${tempName(i)}}`),
  ];
  // `env` would treat a program path that contains `=` as a variable assignment, so run such a program through
  // `nice -n 0`, which changes nothing else.
  const start = program.includes('=') ? ['/usr/bin/nice', '-n', '0', program] : [program];
  return {
    command: [ENV, '-S', words.join(' '), ...start],
    env: { ...env, ...Object.fromEntries(names.map((name, i) => [tempName(i), env[name]])) },
  };
}
