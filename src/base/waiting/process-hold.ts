/**
 * Keeps the Node.js process alive while a caller awaits a result. The library's own timers are unreferenced, so the
 * process could otherwise exit in the middle of a call. Each open wait takes one hold.
 */
import type { Cancel, Clock } from '../core/clock.js';
import { sharedWeakSet } from '../core/copies.js';
import { isFake, isWorkerd, systemClock } from '../core/system.js';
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
let timer: Timer | undefined;
let holds = 0;

const doNothing = (): void => {};

/**
 * Keeps the process alive until the returned function is called. Timers of the system clock do not keep it alive, so
 * without this a program that awaits a call could end in the middle of it. Does nothing for other clocks, such as a
 * virtual one.
 */
export function holdProcess(clock: Clock): Cancel {
  const simulated: SimulatedClock = clock;
  if (simulated.hold !== undefined) return simulated.hold();
  if (clock.after !== systemClock.after) return doNothing;
  if (isWorkerd) return holdRequest();
  // A fake interval holds nothing, and a test that runs all timers would never end.
  if (!timer && !isFake(setInterval)) timer = setInterval(doNothing, MAX_INTERVAL_MS);
  if (holds++ === 0) timer?.ref?.();
  let held = true;
  return () => {
    if (held && --holds === 0) timer?.unref?.();
    held = false;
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
  let release = doNothing;
  if (!isWorkerd) return release;
  try {
    // Without a timer, workerd cancels a request that waits for another request as hung. Only the request itself can
    // clear the timer, and a promise's callbacks run in the request that created the promise.
    const pending = setInterval(doNothing, MAX_INTERVAL_MS);
    const released = new Promise<void>((resolve) => (release = resolve)).then(() => clearInterval(pending));
    (globalThis as WorkerdGlobals).process?.getBuiltinModule?.('cloudflare:workers')?.waitUntil?.(released);
  } catch {
    // workerd refuses timers while a module loads, and offers no other way to tell. There is no request to hold.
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
