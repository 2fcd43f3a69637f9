import { readdirSync } from 'node:fs';
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { createExitHook } from './exit-hook.ts';
import { parseStat, readOrEmpty, type ProcessStat } from './processes.ts';

/** The longest wait for all threads to stop, in milliseconds. A thread stops only after its disk I/O ends. */
const MAX_WAIT_MS = 50;

/**
 * Runs an action while processes are suspended with SIGSTOP. They resume afterwards, even if this process is killed
 * meanwhile. Processes that an operator or a debugger has stopped stay stopped.
 *
 * @param group - their process group, which also covers any children that they start meanwhile
 */
export function whileSuspended(processes: readonly ProcessStat[], group: number, action: () => void): void {
  const running = processes.filter(({ state }) => !isStopped(state));
  const isWholeGroup = running.length === processes.length && running.some((info) => info.group === group);
  // For `kill`, a negative id addresses a whole process group.
  const targets = [...(isWholeGroup ? [-group] : []), ...running.map(({ pid }) => pid)];
  const guard = createExitHook('kill -s CONT -- "$@"', targets.map(String));
  try {
    send(targets, 'SIGSTOP');
    const sleepCell = new Int32Array(new SharedArrayBuffer(4));
    for (let ms = 0; ms < MAX_WAIT_MS && running.some(({ pid }) => mayWrite(pid)); ms++)
      Atomics.wait(sleepCell, 0, 0, 1);
    action();
  } finally {
    send(targets, 'SIGCONT');
    guard.cancel();
  }
}

function isStopped(state: string): boolean {
  return state === 'T' || state === 't';
}

/** Whether a thread of a process that got SIGSTOP may still be in the middle of a write. */
function mayWrite(pid: number): boolean {
  try {
    return readdirSync(`/proc/${pid}/task`).some((thread) =>
      ['R', 'D'].includes(parseStat(readOrEmpty(`/proc/${pid}/task/${thread}/stat`))?.state ?? ''),
    );
  } catch {
    return false; // the process has exited
  }
}

function send(targets: readonly number[], signal: NodeJS.Signals): void {
  for (const target of targets) {
    // Ignore errors: `kill` throws if the process has just exited or belongs to another user.
    tryOrUndefined(() => process.kill(target, signal));
  }
}
