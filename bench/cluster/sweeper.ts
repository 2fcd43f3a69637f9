/**
 * Waits until the parent process exits or disconnects, then kills the registered processes and removes the folder named
 * by its argument.
 */
import { rmSync } from 'node:fs';

/** A process that was just killed may still be in the middle of a write. */
const RETRIES = { maxRetries: 50, retryDelay: 100 };

const pids: number[] = [];

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // already exited
  }
}

process.on('message', (pid) => void pids.push(pid as number));
process.on('disconnect', () => {
  pids.forEach(kill);
  rmSync(process.argv[2]!, { recursive: true, force: true, ...RETRIES });
  process.exit(0);
});
// Exit only after cleaning up.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {});
