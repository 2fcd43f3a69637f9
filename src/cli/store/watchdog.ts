import { spawn } from 'node:child_process';

/** Ends a command when this process dies without a chance to do so, as by SIGKILL. */
export interface Watchdog {
  /** @param target - as `kill` takes it: a process, or a group if below 0 */
  watch(target: number): void;
  /** Lets it end, and leave the command alone. */
  dismiss(): void;
}

/** Reads its target, and then a line that dismisses it. The system closes the pipe when this process dies: then that line is missing. */
const SCRIPT = `read target && [ -n "$target" ] && ! read _ && kill -s TERM -- "$target" && { sleep "$1"; kill -s KILL -- "$target"; }`;

/**
 * Starts a shell as a watchdog, in a process group of its own: what kills the group of this process does not reach it.
 *
 * @param graceMs - the time between SIGTERM and SIGKILL
 */
export function startWatchdog(graceMs: number, onError: (error: Error) => void): Watchdog {
  const args = ['-c', SCRIPT, 'quorate-watchdog', (graceMs / 1000).toFixed(3)];
  const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  shell.on('error', onError);
  shell.stdin.on('error', () => {}); // it has not started, or was killed
  return {
    watch: (target) => void shell.stdin.write(`${target}\n`),
    dismiss: () => void shell.stdin.end('\n'),
  };
}
