/*
 * Cloudflare Workers discards a request's timers when the request ends, and a test runner discards fake timers between
 * tests. Only this folder asks whether that can happen (`mayLoseTimers`). Other code uses `Deadlines`, `CachedTime` or
 * the functions below.
 */
import type { Clock } from '../clock.ts';
import { mayLoseTimers } from '../system.ts';
import { sleep } from './sleep.ts';

/**
 * Declares a backup for a timer that several callers rely on. Each caller calls the result, which runs `backup` if the
 * timer may have been lost, and otherwise only returns `undefined`.
 */
export function timerBackup<Args extends unknown[], Result>(
  backup: (...args: Args) => Result,
): (...args: Args) => Result | undefined {
  return (...args) => (mayLoseTimers() ? backup(...args) : undefined);
}

/** A `sleep` that only slows work down. It is skipped if its timer may be lost, since the work would then hang. */
export function optionalSleep(clock: Clock, ms: number): Promise<void> | undefined {
  return mayLoseTimers() ? undefined : sleep(clock, ms);
}
