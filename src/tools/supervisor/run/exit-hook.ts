import { spawn } from 'node:child_process';

/** A shell script that is waiting to run. */
export interface ExitHook {
  /** Runs the script now. This process stays alive until the script has finished. */
  run(): void;
  /** Prevents the script from ever running. */
  cancel(): void;
}

/**
 * Starts a shell that runs a script when this process exits, even from SIGKILL, or earlier on request. The shell waits
 * for a pipe to close.
 *
 * @param args - the script's positional parameters
 */
export function createExitHook(script: string, args: readonly string[]): ExitHook {
  const child = spawn('/bin/sh', ['-c', `read -r _; ${script}`, 'quorate', ...args], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Spawning fails if the system is out of processes or file descriptors. The caller then continues without the hook or
  // its pipe.
  child.on('error', () => {});
  return {
    run: () => void (child.stdin as typeof child.stdin | undefined)?.destroy(),
    cancel: () => void child.kill('SIGKILL'),
  };
}
