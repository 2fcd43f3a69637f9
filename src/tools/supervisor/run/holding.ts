import { readdirSync } from 'node:fs';
import { unlessThrown } from '../../../base/core/returned.js';
import { afterwards } from './afterwards.js';
import { parseStat, readOrNothing, type ProcessFacts } from './processes.js';

/** The longest wait for all threads to stop, in milliseconds. A thread stops only after its disk I/O ends. */
const MAX_WAIT_MS = 50;

/**
 * Runs an action while processes are suspended with SIGSTOP. They resume afterwards, even if this process is killed
 * meanwhile. Processes that an operator or a debugger has stopped stay stopped.
 *
 * @param group - their process group, which also covers any children that they start meanwhile
 */
export function whileHolding(processes: readonly ProcessFacts[], group: number, action: () => void): void {
  const moving = processes.filter(({ state }) => !isStopped(state));
  const isWhole = moving.length === processes.length && moving.some((facts) => facts.group === group);
  const targets = [...(isWhole ? [-group] : []), ...moving.map(({ pid }) => pid)];
  const guard = afterwards('kill -s CONT -- "$@"', targets.map(String));
  try {
    send(targets, 'SIGSTOP');
    const never = new Int32Array(new SharedArrayBuffer(4));
    for (let ms = 0; ms < MAX_WAIT_MS && moving.some(({ pid }) => mayWrite(pid)); ms++) Atomics.wait(never, 0, 0, 1);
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
      ['R', 'D'].includes(parseStat(readOrNothing(`/proc/${pid}/task/${thread}/stat`))?.state ?? ''),
    );
  } catch {
    return false; // the process has exited
  }
}

function send(targets: readonly number[], signal: NodeJS.Signals): void {
  for (const target of targets) {
    // It throws if the process has just ended, or belongs to another user.
    unlessThrown(() => process.kill(target, signal));
  }
}
