import { Cron } from 'croner';
import { evictOldest } from '../../../core/collections/evict.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { dateAt } from '../../../core/system.ts';

/** When a schedule is due. */
export type Trigger = { readonly cron: string; readonly zone: string } | { readonly everyMs: number };

/**
 * Computes a schedule's slots: the times at which it is due, in milliseconds since the Unix epoch. It reads no clock.
 */
export interface Timing {
  /** The first slot after `time`; `null` if there is none. */
  after(time: number): number | null;
  /** How many slots are later than `from` and not later than `to`, and the last `keep` of them. */
  between(from: number, to: number, keep: number): { readonly count: number; readonly slots: readonly number[] };
}

/** Cron slots must be enumerated to be counted, so counting stops at this limit. */
const MAX_COUNTED = 1000;

const EXPECTED_CRON = 'a cron expression such as "0 3 * * *" (minute, hour, day, month, weekday)';

/** A cache: many schedules share an expression, and time zone calculations are slow. */
const cronTimings = /* @__PURE__ */ new Map<string, Timing>();
const MAX_CACHED = 1000;

/** Returns the calculator of due times for a cron expression or interval. @throws InvalidOptionError */
export function timingOf(trigger: Trigger): Timing {
  if ('everyMs' in trigger) return intervalTiming(trigger.everyMs);
  const key = JSON.stringify([trigger.cron, trigger.zone]);
  const timing = cronTimings.get(key) ?? cronTiming(parse(trigger.cron, trigger.zone));
  evictOldest(cronTimings.set(key, timing), MAX_CACHED);
  return timing;
}

/** Formats a time for job ids and messages. */
export function isoOf(time: number): string {
  return dateAt(time).toISOString();
}

/**
 * The timing of a fixed interval. Runs are due at multiples of the interval since the Unix epoch, so all replicas
 * compute the same times.
 */
function intervalTiming(everyMs: number): Timing {
  const indexOf = (time: number): number => Math.floor(time / everyMs);
  return {
    after: (time) => (indexOf(time) + 1) * everyMs,
    between(from, to, keep) {
      const count = Math.max(0, indexOf(to) - indexOf(from));
      const length = Math.min(count, keep);
      return { count, slots: Array.from({ length }, (_, index) => (indexOf(to) - length + 1 + index) * everyMs) };
    },
  };
}

/** The timing of a parsed expression. */
export function cronTiming(cron: Pick<Cron, 'nextRun' | 'previousRuns'>): Timing {
  let cached = { time: 0, slot: 0 };
  const after = (time: number): number | null => {
    if (cached.time <= time && time < cached.slot) return cached.slot;
    const slot = cron.nextRun(dateAt(time))?.getTime() ?? null;
    if (slot === null) return null;
    cached = { time, slot };
    if (slot > time) return slot;
    const message = `the cron expression gives no later time after ${isoOf(time)}; use another one, or the zone UTC`;
    throw new QuorateError('internal', message);
  };
  const listSlots = (from: number, to: number): number[] => {
    const slots: number[] = [];
    for (let slot = after(from); slot !== null && slot <= to; slot = after(slot))
      if (slots.push(slot) > MAX_COUNTED) break;
    return slots;
  };
  return {
    after,
    between(from, to, keep) {
      const slots = listSlots(from, to);
      if (slots.length > MAX_COUNTED) {
        // Counting stopped before `to`, so skip ahead to the last `keep` slots.
        const first = cron.previousRuns(keep, dateAt(to + 1)).at(-1);
        slots.push(...listSlots(Math.max(slots.at(-1)!, (first?.getTime() ?? 0) - 1), to));
      }
      return { count: slots.length, slots: slots.slice(-keep) };
    },
  };
}

function parse(cron: string, zone: string): Cron {
  if (zone !== 'UTC' && !isZone(zone))
    throw new InvalidOptionError('zone', zone, 'a time zone that this platform knows, such as Europe/Berlin');
  // croner would parse a string with a colon as a date.
  if (typeof cron !== 'string' || cron.includes(':')) throw new InvalidOptionError('cron', cron, EXPECTED_CRON);
  try {
    // An offset avoids the slow zone data. `sloppyRanges` allows `0/5`.
    // With the default `fixedTimeRule`, `30 2,14 * * *` would lose a slot when clocks go forward.
    const zoneOptions = zone === 'UTC' ? { utcOffset: 0 } : { timezone: zone };
    return new Cron(cron, { ...zoneOptions, paused: true, sloppyRanges: true, fixedTimeRule: 'no-wildcard' });
  } catch (error) {
    throw new InvalidOptionError('cron', cron, `${EXPECTED_CRON}: ${reasonOf(error).replace('CronPattern: ', '')}`);
  }
}

function isZone(timeZone: string): boolean {
  try {
    return typeof timeZone === 'string' && Boolean(new Intl.DateTimeFormat('en-US', { timeZone }));
  } catch {
    return false;
  }
}
