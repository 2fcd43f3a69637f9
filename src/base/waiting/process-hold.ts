/**
 * Keeps the Node.js process alive while a caller awaits a result. The library's own timers are unreferenced, so the
 * process could otherwise exit in the middle of a call. Each open wait takes one hold.
 */
import type { Cancel, Clock } from '../core/clock.js';
import { sharedWeakSet } from '../core/copies.js';
import { systemClock } from '../core/system.js';
import type { SimulatedClock } from './simulated.js';

/** A Node.js timer. A browser's timer is a number, and has neither method. */
interface Timer {
  ref?(): void;
  unref?(): void;
}

/** The longest interval that platforms accept. */
const MAX_INTERVAL_MS = 0x7fff_ffff;

/**
 * A no-op timer that keeps the process alive while any wait is open. One timer is shared, and toggled with `ref` and
 * `unref`, because creating a timer per call would add about half to the cost of a command.
 */
let timer: Timer | null = null;
let holds = 0;

/**
 * Keeps the process alive until the returned function is called. Timers of the system clock do not keep it alive, so
 * without this a program that awaits a call could end in the middle of it. Does nothing for other clocks, such as a
 * virtual one.
 */
export function holdProcess(clock: Clock): Cancel {
  const simulated: SimulatedClock = clock;
  if (simulated.hold !== undefined) return simulated.hold();
  if (clock.after !== systemClock.after) return () => {};
  timer ??= setInterval(() => {}, MAX_INTERVAL_MS) as Timer;
  if (holds++ === 0) timer.ref?.();
  let held = true;
  return () => {
    if (held && --holds === 0) timer?.unref?.();
    held = false;
  };
}

/** Keeps the process alive until the promise settles: for a call that awaits background work. */
export function holdProcessUntil<Result>(clock: Clock, promise: Promise<Result>): Promise<Result> {
  return promise.finally(holdProcess(clock));
}

/** How many waits keep the process alive now. */
export function processHolds(): number {
  return holds;
}

const backgroundSignals = /* @__PURE__ */ sharedWeakSet<AbortSignal>('backgroundSignals');

/** Marks a signal as belonging to background work, whose sockets should not keep the process alive. */
export function markAsBackground(signal: AbortSignal): AbortSignal {
  backgroundSignals.add(signal);
  return signal;
}

/** Whether {@link markAsBackground} has marked the signal. */
export function isBackgroundSignal(signal: AbortSignal): boolean {
  return backgroundSignals.has(signal);
}
