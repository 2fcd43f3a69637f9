/**
 * Runs a user's command as the gate of `quorate supervise`: the check that a new version must pass during an upgrade.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkList } from '../../../core/options.ts';
import { checkRedacted } from '../../supervisor/agent/options.ts';
import type { Gate } from '../../supervisor/rollout/upgrades.ts';
import { createExitHook } from '../../supervisor/run/exit-hook.ts';
import { findProgram } from '../../supervisor/run/launch.ts';

/** The exit code for an unknown verdict: `EX_TEMPFAIL`. */
const UNKNOWN_CODE = 75;

/** Explanations of the shell's special exit codes. */
const SHELL_CODES: Readonly<Record<number, string | undefined>> = {
  126: ' (a command in it is not executable)',
  127: ' (a command in it was not found)',
};

/**
 * Kills the process group `$1`, and any process that left it but has `$2` in its environment. Sends SIGTERM, then
 * SIGKILL a second later.
 */
const KILL_TREE_SCRIPT = `
  end() {
    found=1
    kill -s $3 -- "-$1" && found=0
    for file in $(grep -lszxF -e "$2" /proc/[0-9]*/environ); do
      file=\${file#/proc/}; found=0
      grep -qs "^NSpgid:.$1\\$" "/proc/\${file%/*}/status" || kill -s $3 "\${file%/*}"
    done
    return $found
  }
  end "$1" "$2" TERM && sleep 1 && end "$1" "$2" KILL`;

/**
 * Creates a gate from a command whose exit code rates a version: 0 good, 1 bad, 75 unknown. Any other code is an error.
 * The command's descendants are killed when it exits, when it times out, or when this process dies.
 *
 * @throws InvalidOptionError
 */
export function commandGate(command: readonly string[], cwd: string): Gate {
  const words = checkRedacted(command, () => checkList('gate', command, 'words')).map(String);
  if (words.some((word) => word.includes('\0')))
    throw new InvalidOptionError('gate', words, 'a list of words without the character NUL');
  const [file = '', ...args] = words;
  return async (version, signal) => {
    const id = randomUUID();
    const env = { ...process.env, QUORATE_VERSION: version, QUORATE_GATE: id };
    findProgram(file, cwd, process.env.PATH); // throws a clearer error than `spawn`
    const child = spawn(file, args, { cwd, env, detached: true, stdio: ['ignore', 'ignore', 'inherit'] });
    const cleanup =
      child.pid === undefined ? null : createExitHook(KILL_TREE_SCRIPT, [String(child.pid), `QUORATE_GATE=${id}`]);
    try {
      const [code, endedBy] = (await once(child, 'exit', { signal })) as [number | null, string | null];
      if (code === 0 || code === 1 || code === UNKNOWN_CODE)
        return code === 0 ? 'good' : code === 1 ? 'bad' : 'unknown';
      const status = code === null ? endedBy : `code ${code}${SHELL_CODES[code] ?? ''}`;
      throw new Error(`${file} ended with ${status}; a gate must exit with 0, 1 or ${UNKNOWN_CODE}`);
    } catch (error) {
      if (child.pid !== undefined) throw error;
      // Do not attach the original error, because it contains the command's arguments, which may be secret.
      const { code } = error as NodeJS.ErrnoException;
      throw new Error(`${file} cannot be started (${code})${code === 'ENOENT' ? ': check its #! line' : ''}`);
    } finally {
      cleanup?.run();
    }
  };
}
