import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * A shell script that keeps the target stopped until its stdin closes, so the target resumes even if the test process
 * is killed. It ignores signals sent to the whole terminal, which would end it too early.
 */
const KEEPER = 'trap "" HUP INT TERM; kill -STOP "$0"; echo stopped; read -r _; kill -CONT "$0"';

/** Pauses a process with SIGSTOP. Resolves with a function that resumes it with SIGCONT. */
export async function pause(pid: number): Promise<() => Promise<void>> {
  const keeper = spawn('sh', ['-c', KEEPER, `${pid}`], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(keeper, 'close');
  await once(keeper.stdout, 'data');
  return async () => {
    keeper.stdin.end();
    await ended;
  };
}
