import { spawn } from 'node:child_process';

/** A script that waits for its turn. */
export interface Afterwards {
  /** Runs it now. This process does not end before the script has. */
  run(): void;
  /** Makes sure that it never runs. */
  cancel(): void;
}

/**
 * Prepares a script of the shell that runs at the latest when this process ends, even by SIGKILL: it waits for the end of a pipe.
 *
 * @param args - its `$1` and following
 */
export function afterwards(script: string, args: readonly string[]): Afterwards {
  const child = spawn('/bin/sh', ['-c', `read -r _; ${script}`, 'quorate', ...args], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Without a process or a file to spare there is no script, and no pipe. What it guards goes on all the same.
  child.on('error', () => {});
  return {
    run: () => void (child.stdin as typeof child.stdin | undefined)?.destroy(),
    cancel: () => void child.kill('SIGKILL'),
  };
}
