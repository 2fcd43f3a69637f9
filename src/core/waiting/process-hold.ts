/**
 * Keeps the Node.js process alive while a caller awaits a result. The library's own timers are unreferenced, so the
 * process could otherwise exit in the middle of a call. Open waits are reference-counted, and each reference is called
 * a hold.
 */
import type { Cancel, Clock } from '../clock.ts';
import { sharedSymbol } from '../copies.ts';
import { hasRealTimers, isFake, isWorkerd } from '../system.ts';
import type { SimulatedClock } from './simulated.ts';
import { LONGEST_TIMER_MS } from './timers.ts';

/** A Node.js timer. A browser's timer is a number, and has neither method. */
interface Timer {
  ref?(): void;
  unref?(): void;
}

/**
 * A no-op timer that keeps the process alive while any wait is open. One timer is shared, and toggled with `ref` and
 * `unref`, because creating a timer per call would add about half to the cost of a command.
 */
let timer: Timer | undefined;
let holds = 0;

const doNothing = (): void => {};

/**
 * Keeps the process alive until the returned function is called. Timers of the system clock do not keep it alive, so
 * without this a program that awaits a call could end in the middle of it. Does nothing for other clocks, such as a
 * virtual one.
 */
export function holdProcess(clock: Clock): Cancel {
  if ((clock as SimulatedClock).hold) return (clock as SimulatedClock).hold!();
  if (!hasRealTimers(clock)) return doNothing;
  if (isWorkerd) return holdRequest();
  // Create no interval under a test's fake timers: it would not keep the process alive, and a test that runs all timers
  // would never end.
  if (!timer && !isFake(setInterval)) timer = setInterval(doNothing, LONGEST_TIMER_MS);
  if (holds++ === 0) timer?.ref?.();
  let isHeld = true;
  return () => {
    if (isHeld && --holds === 0) timer?.unref?.();
    isHeld = false;
  };
}

/** The part of `process` through which workerd offers `waitUntil`, if its Node.js compatibility is on. */
interface WorkerdGlobals {
  readonly process?: {
    getBuiltinModule?(name: string): { waitUntil?(promise: Promise<void>): void } | undefined;
  };
}

/**
 * On Cloudflare Workers, keeps the current request running until the returned function is called. Otherwise its code
 * stops once it has responded or its client has left, and not even `finally` runs. Does nothing on other platforms.
 */
export function holdRequest(): Cancel {
  if (!isWorkerd) return doNothing;
  const { promise, resolve: release } = Promise.withResolvers<void>();
  try {
    // If a request waits for another request and has no timer, workerd considers it hung and cancels it. Only the
    // request that set a timer can clear it, but `release` may be called from another request. So clear the timer in a
    // promise callback, which runs in the request that created the promise.
    const pending = setInterval(doNothing, LONGEST_TIMER_MS);
    const released = promise.then(() => clearInterval(pending));
    (globalThis as WorkerdGlobals).process?.getBuiltinModule?.('cloudflare:workers')?.waitUntil?.(released);
  } catch {
    // `setInterval` throws while a module is loading, which cannot be detected in advance. No request is running then,
    // so there is nothing to keep alive.
  }
  return release;
}

/** Keeps the process alive until the promise settles: for a call that awaits background work. */
export function holdProcessUntil<Result>(clock: Clock, promise: Promise<Result>): Promise<Result> {
  return promise.finally(holdProcess(clock));
}

/** How many waits keep the process alive now. */
export function processHolds(): number {
  return holds;
}

const BACKGROUND = /* @__PURE__ */ sharedSymbol('background');

/** Marks a signal as belonging to background work, whose sockets should not keep the process alive. */
export function markAsBackground(signal: AbortSignal): AbortSignal {
  return Object.defineProperty(signal, BACKGROUND, { value: true });
}

/** Whether {@link markAsBackground} has marked the signal. */
export function isBackgroundSignal(signal: AbortSignal): boolean {
  return BACKGROUND in signal;
}
