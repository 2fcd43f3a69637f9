/**
 * All waiting goes through these helpers. Each wait keeps the process alive, honours its abort signal, and handles
 * responses that arrived in time before it times out. Background work explicitly opts out of keeping the process alive.
 */
export { backOffMs, exponentialMs, backOffUntilWoken, retryForever, retryTemporary, retryWhile } from './back-off.js';
export type { BackOff, RetryOptions } from './back-off.js';
export { Batch } from './batch.js';
export { CachedTime } from './cached-time.js';
export { Deadlines } from './deadlines.js';
export { Feed } from './feed.js';
export { Interruptible } from './interruptible.js';
export { KeyedMutex } from './keyed-mutex.js';
export { optionalSleep, timerBackup } from './lost-timers.js';
export { deferred, unlessAborted, waitAtMost, watchTimeout, withTimeout } from './timeout.js';
export type { Deferred, WaitLimit } from './timeout.js';
export { sleep, sleepInBackground, WakeablePause } from './sleep.js';
export { markAsBackground, holdProcess, holdRequest, isBackgroundSignal, holdProcessUntil } from './process-hold.js';
export {
  checkSignal,
  forwardLastError,
  linkAbortToBody,
  linkAbort,
  longLivedController,
  recordLastError,
  onAbort,
  withAnySignal,
} from './signals.js';
export {
  expectWork,
  observeLease,
  observeOrigin,
  observeRetry,
  onLeaseSkip,
  runObserved,
  withSkippedTime,
  writeObserved,
} from './simulated.js';
export { after, onDeadline, soon } from './timers.js';
export { WaitingCalls } from './waiting-calls.js';
