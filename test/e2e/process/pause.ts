import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * A shell script that keeps the target stopped until its stdin closes, so the target resumes even if the test process
 * is killed. It ignores signals sent to the whole terminal, which would end it too early.
 */
const PAUSE_SCRIPT = 'trap "" HUP INT TERM; kill -STOP "$0"; echo stopped; read -r _; kill -CONT "$0"';

/** Pauses a process with SIGSTOP. Resolves with a function that resumes it with SIGCONT. */
export async function pause(pid: number): Promise<() => Promise<void>> {
  const shell = spawn('sh', ['-c', PAUSE_SCRIPT, `${pid}`], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(shell, 'close');
  await once(shell.stdout, 'data');
  return async () => {
    shell.stdin.end();
    await ended;
  };
}
