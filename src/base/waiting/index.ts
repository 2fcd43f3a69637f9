/**
 * All waiting goes through these helpers. Each wait keeps the process alive, honours its abort signal, and handles
 * responses that arrived in time before it times out. Background work explicitly opts out of keeping the process alive.
 */
export { backOffMs, doubled, pauseUntilNews, retryForever, retryTemporary } from './back-off.js';
export type { BackOff, RetryOptions } from './back-off.js';
export { Batch } from './batch.js';
export { Deadlines } from './deadlines.js';
export { Feed } from './feed.js';
export { Interruptible } from './interruptible.js';
export { KeyTurns } from './key-turns.js';
export { deferred, unlessAborted, waitAtMost, watchLimit, withLimit } from './limit.js';
export type { Deferred, Limit } from './limit.js';
export { pause, pauseInBackground, WakeablePause } from './pause.js';
export { forBackground, holdProcess, isOfBackground, whileHeld } from './process-hold.js';
export { checkSignal, holdsBody, keepLinked, linkAbort, noteError, onAbort, withAnySignal } from './signals.js';
export { expectWork, observed, withLeaps } from './simulated.js';
export { after, onDeadline, soon } from './timers.js';
export { WaitingCalls } from './waiting-calls.js';
