/**
 * Batches the work of all drivers in a process. A driver runs one protocol state machine, and processes its queued
 * inputs in a step called a turn. Transports and journals flush in a microtask, so running all pending turns in one
 * callback lets the drivers share system calls.
 */
import type { Clock } from '../../core/clock.ts';
import { captureAsyncContext, systemClock } from '../../core/system.ts';
import { soon } from '../../core/waiting/index.ts';

const dueTurns: (() => void)[] = [];

function runDueTurns(): void {
  for (let remaining = dueTurns.length; remaining > 0; remaining--) dueTurns.shift()!();
}

/**
 * Schedules a turn to run after pending I/O has been handled. Only turns on the system clock are batched, so that a
 * simulation can control the order of its own turns.
 */
export function scheduleTurn(clock: Clock, turn: () => void): void {
  // Capture the caller's async context, or the turn would see the `AsyncLocalStorage` values of another driver.
  const context = clock === systemClock ? captureAsyncContext() : undefined;
  if (context === undefined) return soon(clock, turn);
  dueTurns.push(() => context.runInAsyncScope(turn));
  soon(clock, runDueTurns); // Schedule one callback per turn, so that the remaining turns still run if a turn throws.
}
