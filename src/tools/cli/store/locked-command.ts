/** Implements `quorate lock` and `quorate elect`, which run a child process while a distributed lock is held. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants, hostname } from 'node:os';
import { meaningOf } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { onAbort, waitAtMost, withAnySignal, withTimeout } from '../../../core/waiting/index.ts';
import type { Grant } from '../../../services/coordination/recipes/grant.ts';
import { Mutex } from '../../../services/coordination/recipes/mutex.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { shutdownSignal, usageError } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import type { StoreCommand } from './arguments.ts';

type LockCommand = Extract<StoreCommand, { readonly type: 'lock' | 'elect' }>;

/** Exit codes, following the conventions of `flock` and `timeout`. */
const EXIT = { busy: 1, lost: 75, notFound: 127, signal: 128 } as const;

/** The timeout for looking up a lock's holder after the wait has timed out, in milliseconds. */
const HOLDER_TIMEOUT_MS = 5000;

/**
 * Runs a command while a lock is held, with the fencing token in its environment, and stops it if the lock is lost.
 * `elect` repeats this until the command exits on its own.
 *
 * @returns the exit code of the command; 75 when the lock was lost
 */
export async function runLocked(
  store: CoordinationStore,
  options: LockCommand,
  print: (text: string) => void,
): Promise<number> {
  const log = (message: string): void => print(`quorate: ${escapeControls(message)}\n`);
  if (store.caps.fencing === 'none' && !options.unsafe)
    throw usageError(
      `${store.engine} may give a lock to two processes after a failover; add --unsafe if that does no harm`,
    );
  const stopSignal = shutdownSignal();
  const owner = `process ${process.pid} on ${hostname()}`;
  const name = options.type === 'elect' ? `election/${options.name}` : options.name;
  const onError = (error: unknown): void => {
    if (meaningOf(error).kind !== 'outdated') log(`WARNING: ${reasonOf(error)}`); // a lost lock is reported below
  };
  const mutex = new Mutex(store, name, { ttlMs: options.ttlMs, owner, onError, unsafe: options.unsafe });
  for (;;) {
    let grant: Grant;
    try {
      grant = await mutex.lock({ timeoutMs: options.waitMs, signal: stopSignal });
    } catch (error) {
      if (stopSignal.aborted) return EXIT.signal + constants.signals[stopSignal.reason as NodeJS.Signals];
      // A timeout with a cause means that the store failed.
      if (!isQuorateError(error, 'timeout') || error.cause !== undefined) throw error;
      log(await describeBusy(mutex, options.name, stopSignal));
      return EXIT.busy;
    }
    const code = await runChild(grant, options, stopSignal, log);
    await grant.release();
    if (code !== null) return code;
    log(`the lock ${options.name} was lost, and ${options.command[0]} ended`);
    if (options.type === 'lock' || stopSignal.aborted) return EXIT.lost;
  }
}

/** Returns a message that explains why the lock was not acquired. */
async function describeBusy(mutex: Mutex, name: string, stopSignal: AbortSignal): Promise<string> {
  const timeoutOptions = { clock: systemClock, timeoutMs: HOLDER_TIMEOUT_MS, signal: stopSignal, what: 'holder' };
  try {
    const holder = await withTimeout(timeoutOptions, (signal) => mutex.holder({ signal }));
    return `another process holds ${name}${holder?.owner ? `: ${holder.owner}` : ''}`;
  } catch (error) {
    if (!stopSignal.aborted && !isQuorateError(error, 'timeout')) throw error;
    return `${name} could not be taken in time, and the store does not say who holds it; check that the store runs`;
  }
}

/** Resolves with the exit code of the command; `null` when the lock was lost. */
async function runChild(
  grant: Grant,
  { command: [file, ...args], name, ttlMs, graceMs }: LockCommand,
  stopSignal: AbortSignal,
  log: (message: string) => void,
): Promise<number | null> {
  const env = { ...process.env, QUORATE_LOCK: name, QUORATE_TOKEN: String(grant.token) };
  // Run the command in its own process group, so that its descendants can be killed too. Not on a terminal, though:
  // only the foreground process group may read from it. Windows has no process groups.
  const ownGroup = process.stdin.isTTY !== true && process.platform !== 'win32';
  // The lock is renewed every third of its TTL, so it stays held for more than half of the TTL after this process dies.
  // The watchdog must kill the command within that time.
  const watchdog = startWatchdog(Math.min(graceMs, ttlMs / 2), ({ message }) =>
    log(`WARNING: ${file} will keep running if this process is killed: ${message}`),
  );
  try {
    const child = spawn(file!, args, { stdio: 'inherit', env, detached: ownGroup });
    if (child.pid !== undefined) watchdog.watch(ownGroup ? -child.pid : child.pid);
    const ended = waitForExit(child, log);
    const stopChild = (): void => void killChild(child, ownGroup, ended, graceMs);
    const code = await withAnySignal([grant.signal, stopSignal], (stop) => {
      if (stop.aborted) stopChild();
      return ended.finally(onAbort(stop, stopChild));
    });
    return grant.signal.aborted ? null : code;
  } finally {
    watchdog.disarm();
  }
}

async function waitForExit(child: ChildProcess, log: (message: string) => void): Promise<number> {
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return code ?? EXIT.signal + constants.signals[signal!];
  } catch (error) {
    log(reasonOf(error));
    return EXIT.notFound;
  }
}

async function killChild(
  child: ChildProcess,
  ownGroup: boolean,
  ended: Promise<unknown>,
  graceMs: number,
): Promise<void> {
  const send = (signal: NodeJS.Signals): void => {
    try {
      if (ownGroup && child.pid !== undefined) process.kill(-child.pid, signal);
      else child.kill(signal);
    } catch {
      // The process has already exited.
    }
  };
  send('SIGTERM');
  await waitAtMost({ clock: systemClock, timeoutMs: graceMs }, ended);
  send('SIGKILL'); // also kills any remaining descendants
}

/** Kills the command if this process dies without cleaning up, for example from SIGKILL. */
interface Watchdog {
  /** @param target - a process id, or a negated process group id, as for `kill` */
  watch(target: number): void;
  /** Makes the watchdog exit without killing the command. */
  disarm(): void;
}

/**
 * The watchdog's shell script. It reads the id of the process to guard, and then waits for a second line, which tells
 * it to exit. If this process dies first, the pipe closes, and the script kills the guarded process.
 */
const WATCHDOG_SCRIPT = `read target && [ -n "$target" ] && ! read _ && kill -s TERM -- "$target" && { sleep "$1"; kill -s KILL -- "$target"; }`;

/**
 * Starts a shell as a watchdog, in a separate process group, so that it survives a signal to this process's group.
 *
 * @param graceMs - the time between SIGTERM and SIGKILL
 */
function startWatchdog(graceMs: number, onError: (error: Error) => void): Watchdog {
  // On Windows, Node.js puts its children in a job object, which kills them when this process ends.
  if (process.platform === 'win32') return { watch() {}, disarm() {} };
  const args = ['-c', WATCHDOG_SCRIPT, 'quorate-watchdog', (graceMs / 1000).toFixed(3)];
  const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  shell.on('error', onError);
  shell.stdin.on('error', () => {}); // the shell failed to start, or was killed
  return {
    watch: (target) => void shell.stdin.write(`${target}\n`),
    disarm: () => void shell.stdin.end('\n'),
  };
}
