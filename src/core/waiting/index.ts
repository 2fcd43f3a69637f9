/**
 * All waiting goes through these helpers. Each wait keeps the process alive, honours its abort signal, and handles
 * responses that arrived in time before it times out. Background work explicitly opts out of keeping the process alive.
 */
export { backOffMs, exponentialMs, backOffUntilWoken, retryForever, retryTemporary, retryWhile } from './back-off.ts';
export type { BackOff, RetryOptions } from './back-off.ts';
export { Batch } from './batch.ts';
export { CachedTime } from './cached-time.ts';
export { Deadlines } from './deadlines.ts';
export { Feed } from './feed.ts';
export { Interruptible } from './interruptible.ts';
export { KeyedMutex } from './keyed-mutex.ts';
export { optionalSleep, timerBackup } from './lost-timers.ts';
export { unlessAborted, waitAtMost, watchTimeout, withTimeout } from './timeout.ts';
export type { WaitLimit } from './timeout.ts';
export { sleep, sleepInBackground, WakeablePause } from './sleep.ts';
export { markAsBackground, holdProcess, holdRequest, isBackgroundSignal, holdProcessUntil } from './process-hold.ts';
export {
  checkSignal,
  forwardLastError,
  linkAbortToBody,
  linkAbort,
  longLivedController,
  recordLastError,
  onAbort,
  withAnySignal,
} from './signals.ts';
export {
  expectWork,
  observeLease,
  observeOrigin,
  observeRetry,
  onLeaseSkip,
  runObserved,
  withSkippedTime,
  writeObserved,
} from './simulated.ts';
export { after, onDeadline, soon } from './timers.ts';
export { Lifetime } from './lifetime.ts';
export { PendingCalls } from './pending-calls.ts';
export { Slots } from './slots.ts';
