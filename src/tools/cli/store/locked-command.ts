import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants, hostname } from 'node:os';
import { meaningOf } from '../../../base/core/error-meaning.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { systemClock } from '../../../base/core/system.js';
import { onAbort, waitAtMost, withAnySignal, withLimit } from '../../../base/waiting/index.js';
import type { Grant } from '../../../services/coordination/recipes/grant.js';
import { Mutex } from '../../../services/coordination/recipes/mutex.js';
import type { CoordinationStore } from '../../../services/coordination/store.js';
import { untilSignal, wrong } from '../shell.js';
import { asText } from '../terminal.js';
import type { StoreCommand } from './arguments.js';

type LockCommand = Extract<StoreCommand, { readonly type: 'lock' | 'elect' }>;

/** As `flock` and `timeout` have them. */
const EXIT = { busy: 1, lost: 75, notFound: 127, signal: 128 } as const;

/** How long the store may take to say who holds a lock, after the wait for it is over. In milliseconds. */
const HOLDER_WITHIN_MS = 5000;

/**
 * Runs a command while a lock is held, with the token in its environment, and ends it when the lock is lost. `elect` does so again and
 * again, until the command ends by itself.
 *
 * @returns the exit code of the command; 75 when the lock was lost
 */
export async function runLocked(
  store: CoordinationStore,
  call: LockCommand,
  print: (text: string) => void,
): Promise<number> {
  const tell = (message: string): void => print(`quorate: ${asText(message)}\n`);
  if (store.caps.fencing === 'none' && !call.unsafe)
    throw wrong(`${store.engine} may give a lock to two processes after a failover; add --unsafe if that does no harm`);
  const stopped = untilSignal();
  const owner = `process ${process.pid} on ${hostname()}`;
  const name = call.type === 'elect' ? `election/${call.name}` : call.name;
  const onError = (error: unknown): void => {
    if (meaningOf(error).kind !== 'outdated') tell(`WARNING: ${reasonOf(error)}`); // a loss is told below
  };
  const mutex = new Mutex(store, name, { ttlMs: call.ttlMs, owner, onError, unsafe: call.unsafe });
  for (;;) {
    let grant: Grant;
    try {
      grant = await mutex.lock({ timeoutMs: call.waitMs, signal: stopped });
    } catch (error) {
      if (stopped.aborted) return EXIT.signal + constants.signals[stopped.reason as NodeJS.Signals];
      if (!isQuorateError(error, 'timeout') || error.cause !== undefined) throw error; // with a cause, the store is to blame
      tell(await whyBusy(mutex, call.name, stopped));
      return EXIT.busy;
    }
    const code = await runUnder(grant, call, stopped, tell);
    await grant.release();
    if (code !== null) return code;
    tell(`the lock ${call.name} was lost, and ${call.command[0]} ended`);
    if (call.type === 'lock' || stopped.aborted) return EXIT.lost;
  }
}

/** Why a wait was in vain, for people. */
async function whyBusy(mutex: Mutex, name: string, stopped: AbortSignal): Promise<string> {
  const limit = { clock: systemClock, timeoutMs: HOLDER_WITHIN_MS, signal: stopped, what: 'holder' };
  try {
    const holder = await withLimit(limit, (signal) => mutex.holder({ signal }));
    return `another process holds ${name}${holder?.owner ? `: ${holder.owner}` : ''}`;
  } catch (error) {
    if (!stopped.aborted && !isQuorateError(error, 'timeout')) throw error;
    return `${name} could not be taken in time, and the store does not say who holds it; check that the store runs`;
  }
}

/** Resolves with the exit code of the command; `null` when the lock was lost. */
async function runUnder(
  grant: Grant,
  { command: [file, ...args], name, ttlMs, graceMs }: LockCommand,
  stopped: AbortSignal,
  tell: (message: string) => void,
): Promise<number | null> {
  const env = { ...process.env, QUORATE_LOCK: name, QUORATE_TOKEN: String(grant.token) };
  // With a process group of its own all that it started ends with it; a terminal, though, talks to one group only.
  const ownGroup = process.stdin.isTTY !== true;
  // A lock is renewed after a third of its TTL, so it outlives this process by more than half of that.
  const watchdog = startWatchdog(Math.min(graceMs, ttlMs / 2), ({ message }) =>
    tell(`WARNING: ${file} will keep running if this process is killed: ${message}`),
  );
  try {
    const child = spawn(file!, args, { stdio: 'inherit', env, detached: ownGroup });
    if (child.pid !== undefined) watchdog.watch(ownGroup ? -child.pid : child.pid);
    const ended = exitOf(child, tell);
    const end = (): void => void endChild(child, ownGroup, ended, graceMs);
    const code = await withAnySignal([grant.signal, stopped], (over) => {
      if (over.aborted) end();
      return ended.finally(onAbort(over, end));
    });
    return grant.signal.aborted ? null : code;
  } finally {
    watchdog.dismiss();
  }
}

async function exitOf(child: ChildProcess, tell: (message: string) => void): Promise<number> {
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return code ?? EXIT.signal + constants.signals[signal!];
  } catch (error) {
    tell(reasonOf(error));
    return EXIT.notFound;
  }
}

async function endChild(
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
      // It has ended.
    }
  };
  send('SIGTERM');
  await waitAtMost({ clock: systemClock, timeoutMs: graceMs }, ended);
  send('SIGKILL'); // also what it has left behind
}

/** Ends a command when this process dies without a chance to do so, as by SIGKILL. */
interface Watchdog {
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
function startWatchdog(graceMs: number, onError: (error: Error) => void): Watchdog {
  const args = ['-c', SCRIPT, 'quorate-watchdog', (graceMs / 1000).toFixed(3)];
  const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  shell.on('error', onError);
  shell.stdin.on('error', () => {}); // it has not started, or was killed
  return {
    watch: (target) => void shell.stdin.write(`${target}\n`),
    dismiss: () => void shell.stdin.end('\n'),
  };
}
