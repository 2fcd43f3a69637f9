/**
 * Graceful shutdown on SIGINT and SIGTERM. The registered stop functions run one at a time, in reverse order of
 * registration. The process then exits, or first gives the program's own signal handler time to end it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { constants } from 'node:os';
import type { Cancel } from '../clock.ts';
import { sharedSymbol } from '../copies.ts';
import { isQuorateError, TimeoutError } from '../errors.ts';
import { checkNumber, checkOptionKeys } from '../options.ts';
import { type ReportOptions, Reporter, type Warner, processWarner } from '../report.ts';
import { systemClock } from '../system.ts';
import { waitAtMost } from './timeout.ts';
import { onDeadline } from './timers.ts';
import { resumeWork, setStopping } from './work.ts';

/** Options of {@link stopOnSignals}. */
export interface StopOnSignalsOptions extends ReportOptions {
  /**
   * How long to wait for `stop` to finish, in milliseconds. After that, the delay is reported and the next registered
   * `stop` function is called. The process still waits for this one before it exits.
   *
   * @defaultValue 10000
   */
  readonly timeoutMs?: number;
  /**
   * How long your own signal handler has to end the process after all parts have stopped, in milliseconds. Then
   * the process is ended. `Infinity` leaves that to your handler. If several parts set this, the longest time counts.
   *
   * @defaultValue 30000
   */
  readonly exitAfterMs?: number;
}

interface StopHook {
  readonly stop: () => unknown;
  readonly timeoutMs: number;
  readonly exitAfterMs: number | undefined;
  readonly reporter: Reporter;
  /** Whether the program has not asked for this hook; see {@link stopBeforeDefaultExit}. */
  readonly isImplicit?: boolean;
}

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const NOT_STOPPED = 'a part of the program did not stop';
const EXIT_AFTER_MS = 30_000;
const RESUME_EVERY_MS = 1000;
/** How long the same signal counts as a copy. `npm start` forwards the signal that its process group has also received. */
const COPY_WITHIN_MS = 1000;
const DURATION_RANGE = { min: 0, max: Infinity, integer: false };

/** The registered stop functions, in the reverse of the order in which they run. */
let hooks: StopHook[] = [];
let isStopping = false;
let stopped = Promise.resolve();
/**
 * Whether the program had its own signal handler when the first signal arrived. The handler of NestJS
 * removes itself when it is done, and re-raises the signal. That must not be taken for a second Ctrl-C, which forces an
 * exit.
 */
let mayBeRaisedAgain = false;
/** The first signal, for `COPY_WITHIN_MS` after it arrived. */
let recentSignal: NodeJS.Signals | undefined;

/**
 * Calls `stop` on SIGINT and SIGTERM, to stop one part of your program. You can register any number of parts; they stop
 * one at a time, in reverse order. Then the process exits, even as PID 1 in a container. A second signal ends it at
 * once, unless it repeats the first within a second, as when `npm start` forwards it.
 *
 * An app closes by itself, after these parts. Call `stopOnSignals(() => app.close())` to choose its place in the order.
 *
 * If the program has its own handler for the signal, that handler runs once and may end the process. If it does so by
 * raising the signal again, as Nest does, the parts finish stopping first. A process that still runs 30 s
 * (`exitAfterMs`) after the parts have stopped is ended.
 *
 * Listeners for `exit` run before the process exits.
 *
 * @returns a function that unregisters `stop`
 * @throws InvalidOptionError
 */
export function stopOnSignals(stop: () => unknown, options: StopOnSignalsOptions = {}): Cancel {
  checkOptionKeys('stopOnSignals', options, 'timeoutMs exitAfterMs onError log');
  const { exitAfterMs } = options;
  return register({
    stop,
    timeoutMs: checkNumber('timeoutMs', options.timeoutMs ?? 10_000, DURATION_RANGE),
    exitAfterMs: exitAfterMs === undefined ? undefined : checkNumber('exitAfterMs', exitAfterMs, DURATION_RANGE),
    reporter: new Reporter(options),
  });
}

/**
 * Like {@link stopOnSignals}, for a part that stops without being asked to. It does so only if the program has no
 * handler of its own for the signal, so that the process would otherwise end at once. The part stops after those that
 * the program has registered, which may still use it, and the process exits after `timeoutMs` even if it has not.
 */
export function stopBeforeDefaultExit(stop: () => unknown, options: ReportOptions & { timeoutMs: number }): Cancel {
  const { timeoutMs } = options;
  return register({ stop, timeoutMs, reporter: new Reporter(options), exitAfterMs: undefined, isImplicit: true });
}

function register(hook: StopHook): Cancel {
  // If several copies of this package are loaded, only one may handle the signals, or each would wait for the other to
  // end the process. So the listener exposes `addHook` under a shared symbol, and all copies register with the listener
  // that was installed first.
  const key = sharedSymbol('addStopHook');
  Reflect.set(onSignal, key, addHook);
  const listener = process.rawListeners('SIGTERM').find((handler) => key in handler) ?? onSignal;
  return (Reflect.get(listener, key) as typeof addHook)(hook);
}

function addHook(hook: StopHook): Cancel {
  hooks.splice(hook.isImplicit === true ? hooks.filter(({ isImplicit }) => isImplicit).length : hooks.length, 0, hook);
  // Prepend the listener, so that it can count `once` handlers before they remove themselves.
  for (const signal of SIGNALS)
    if (!isStopping && !process.rawListeners(signal).includes(onSignal)) process.prependListener(signal, onSignal);
  return () => {
    if (hooks.includes(hook)) hooks.splice(hooks.indexOf(hook), 1);
    if (hooks.length === 0 && !isStopping) stopListening();
  };
}

function onSignal(signal: NodeJS.Signals): void {
  const isOnlyHandler = process.listenerCount(signal) - countPassiveHandlers() <= 1;
  if (!isStopping) {
    if (!isOnlyHandler) {
      const explicit = hooks.filter(({ isImplicit }) => isImplicit !== true);
      // Leave this signal to the program, whose handler may count the listeners or raise the signal again.
      if (explicit.length === 0) return void process.off(signal, onSignal);
      hooks = explicit;
    }
    isStopping = true;
    recentSignal = signal;
    onDeadline(systemClock, COPY_WITHIN_MS, () => (recentSignal = undefined));
    // Leave out `once` handlers, whose raw wrappers have a `listener` property.
    const persistent = process.rawListeners(signal).filter((handler) => !('listener' in handler));
    mayBeRaisedAgain = persistent.length - countPassiveHandlers() > 1;
    process.on('uncaughtException', ignoreClosed);
    const graceMs = exitDelayMs();
    const warner = hooks.find(({ reporter }) => reporter.options.log !== undefined)?.reporter ?? processWarner;
    const scope = new AsyncLocalStorage<true>();
    setStopping(() => scope.getStore() === true);
    stopped = scope.run(true, runHooks);
    void resumeUntilStopped();
    if (!isOnlyHandler && graceMs !== Infinity)
      void stopped.then(() => systemClock.after(graceMs, () => exitAfterGracePeriod(signal, warner)));
  } else if (isOnlyHandler) {
    if (!mayBeRaisedAgain && signal !== recentSignal) exit(signal);
    mayBeRaisedAgain = false;
  }
  if (isOnlyHandler) void stopped.then(() => setImmediate(exit, signal)); // let pending warnings print first
}

/**
 * Periodically restarts the workers that the shutdown has paused, in case a stop function is waiting for one of them.
 */
async function resumeUntilStopped(): Promise<void> {
  const limit = { clock: systemClock, timeoutMs: RESUME_EVERY_MS };
  const hasStopped = stopped.then(() => true);
  while ((await waitAtMost(limit, hasStopped)) === undefined) resumeWork();
}

function exitDelayMs(): number {
  const delays = hooks.flatMap(({ exitAfterMs }) => exitAfterMs ?? []);
  return delays.length === 0 ? EXIT_AFTER_MS : Math.max(...delays);
}

/**
 * Ends the process if the program's own signal handler has not done so in time. Otherwise it would keep accepting
 * requests after its components have closed.
 */
function exitAfterGracePeriod(signal: NodeJS.Signals, warner: Warner): void {
  const problem = `the program's handler of ${signal} did not end the process in time, so it ends now`;
  warner.warn('timeout', `${problem}; end it in that handler, or set exitAfterMs of stopOnSignals`);
  setImmediate(exit, signal);
}

async function runHooks(): Promise<void> {
  const stopping: Promise<true>[] = [];
  for (let hook = hooks.pop(); hook !== undefined; hook = hooks.pop()) {
    const { timeoutMs, reporter } = hook;
    const running = runHook(hook);
    if (hook.isImplicit !== true) stopping.push(running);
    const hasStopped = await waitAtMost({ clock: systemClock, timeoutMs }, running);
    if (hasStopped === undefined) reporter.failures(NOT_STOPPED)(new TimeoutError('its stop function', timeoutMs));
  }
  await Promise.all(stopping);
}

async function runHook({ stop, reporter }: StopHook): Promise<true> {
  try {
    await stop();
  } catch (error) {
    reporter.failures(NOT_STOPPED)(error);
  }
  return true;
}

/**
 * An `uncaughtException` handler that swallows `closed` errors during shutdown. Pending calls reject
 * when their component stops. If the program does not catch that, the process would crash before the other components
 * have stopped.
 */
function ignoreClosed(error: unknown): void {
  const { cause } = Object(error) as Error; // Node.js wraps a signal's reason in an `AbortError`
  const isClosed = isQuorateError(error, 'closed') || isQuorateError(cause, 'closed');
  if (!isClosed && process.listenerCount('uncaughtException') === 1) throw error;
}

/**
 * Counts the listeners of the widely used package `signal-exit`. They can be ignored, because they act
 * only if there is no other listener.
 */
function countPassiveHandlers(): number {
  type SignalExitEmitters = Readonly<Record<PropertyKey, { readonly count?: number } | undefined>>;
  const version3 = (process as unknown as SignalExitEmitters)['__signal_exit_emitter__'];
  const version4 = (globalThis as unknown as SignalExitEmitters)[Symbol.for('signal-exit emitter')];
  return (version3?.count ?? 0) + (version4?.count ?? 0);
}

function stopListening(): void {
  for (const signal of SIGNALS) process.off(signal, onSignal);
}

function exit(signal: NodeJS.Signals): void {
  stopListening();
  // Re-raise the signal, so that the parent process sees it. This runs after the other exit listeners, in which loggers
  // flush. On Windows, it would only replace the exit code with 1.
  if (process.platform !== 'win32') process.once('exit', () => process.kill(process.pid, signal));
  // The conventional exit code, in case the signal has no effect, as for PID 1.
  process.exit(128 + constants.signals[signal]);
}
