/**
 * Runs the turns of all drivers in one callback. Transports and journals write in a microtask, so the groups of a
 * process then share their system calls.
 */
import type { Clock } from '../../base/core/clock.js';
import { captureAsyncContext, systemClock } from '../../base/core/system.js';
import { soon } from '../../base/waiting/index.js';

const dueTurns: (() => void)[] = [];

function runDueTurns(): void {
  for (let remaining = dueTurns.length; remaining > 0; remaining--) dueTurns.shift()!();
}

/** Like `soon`. Turns on other clocks stay separate, so that a simulation decides their order. */
export function scheduleTurn(clock: Clock, turn: () => void): void {
  // Without its own context, a turn would see the `AsyncLocalStorage` values of another driver.
  const context = clock === systemClock ? captureAsyncContext() : undefined;
  if (context === undefined) return soon(clock, turn);
  dueTurns.push(() => context.runInAsyncScope(turn));
  soon(clock, runDueTurns); // once for each turn, so that the others still run if one throws
}
