import type { Event } from './traces.ts';

/*
 * Reference detectors that follow their papers literally. They recompute from the full history; a window is a list
 * slice.
 */

interface History {
  /** The time at which the wait for the next heartbeat began. */
  readonly from: number;
  /** Whether `from` was set by a heartbeat rather than by `expectFrom`. */
  readonly arrived: boolean;
  readonly highest: number;
  /** The accepted heartbeats, in order. */
  readonly beats: readonly Event[];
}

function history(events: readonly Event[]): History {
  const beats: Event[] = [];
  let [from, highest, arrived] = [-Infinity, -1, false];
  for (const event of events) {
    if (event.type === 'heartbeat' && event.sequence <= highest) continue;
    if (event.type === 'heartbeat') {
      beats.push(event);
      highest = event.sequence;
    }
    from = event.at;
    arrived = event.type === 'heartbeat';
  }
  return { from, arrived, highest, beats };
}

export const mean = (list: readonly number[]): number => list.reduce((a, b) => a + b, 0) / list.length;

export function deviation(list: readonly number[]): number {
  const average = mean(list);
  return Math.sqrt(mean(list.map((x) => (x - average) ** 2)));
}

export function fixedTimeout(events: readonly Event[], timeoutMs: number): number {
  return history(events).from + timeoutMs;
}

/** Simulates the checks one by one. */
export function missedChecks(events: readonly Event[], intervalMs: number, misses: number): number {
  const { from } = history(events);
  let check = Math.floor(from / intervalMs) * intervalMs;
  while (check <= from) check += intervalMs; // this check still sees the heartbeat
  for (let missed = 0; missed < misses; missed++) check += intervalMs;
  return check;
}

export function nfdS(events: readonly Event[], intervalMs: number, shiftMs: number): number {
  const { from, arrived, highest } = history(events);
  const freshness = (highest + 1) * intervalMs + shiftMs;
  return arrived ? freshness : Math.max(freshness, from + intervalMs + shiftMs);
}

/** The expected arrival time of heartbeat `next`, estimated from the last `size` of the first `count` heartbeats. */
function expected(beats: readonly Event[], count: number, size: number, intervalMs: number, next: number): number {
  const last = beats.slice(0, count).slice(-size);
  return mean(last.map(({ at, sequence }) => at - intervalMs * sequence)) + next * intervalMs;
}

export function chen(
  events: readonly Event[],
  intervalMs: number,
  sizes: readonly number[],
  margin: (errors: number[]) => number,
): number {
  const { from, arrived, highest, beats } = history(events);
  const size = Math.max(...sizes);
  const errors = beats.slice(1).map(({ at, sequence }, i) => at - expected(beats, i + 1, size, intervalMs, sequence));
  const awaited = from + intervalMs;
  if (beats.length === 0) return awaited + margin(errors);
  const next = Math.max(...sizes.map((n) => expected(beats, beats.length, n, intervalMs, highest + 1)));
  return (arrived ? next : Math.max(next, awaited)) + margin(errors);
}

/** Jacobson's margin, as in Bertier's paper. */
export function jacobson(errors: readonly number[], intervalMs: number): number {
  let [delay, variance] = [0, intervalMs / 4];
  for (const raw of errors) {
    const error = raw - delay;
    delay += 0.1 * error;
    variance += 0.1 * (Math.abs(error) - variance);
  }
  return delay + 4 * variance;
}

export interface PhiModel {
  readonly assumed: readonly number[];
  readonly windowSize: number;
  /** The silence after which phi reaches the threshold, given the recorded intervals. */
  limit(intervals: readonly number[]): number;
  /** The longest interval that is recorded. */
  longest(intervals: readonly number[], limit: number): number;
  /** The number of consecutive false suspicions that resets the estimate. */
  readonly relearnsAfter: number;
}

export function phi(events: readonly Event[], model: PhiModel): number {
  let intervals = [...model.assumed];
  let outliers = 0;
  const last = (): readonly number[] => intervals.slice(-model.windowSize);
  let [from, highest, arrived] = [-Infinity, -1, false];
  for (const { type, at, sequence } of events) {
    if (type === 'heartbeat' && sequence <= highest) continue;
    const recorded = model.longest(last(), model.limit(last()));
    const longest = Math.max(recorded, model.limit(last()));
    const isInterval = type === 'heartbeat' && arrived;
    outliers = isInterval && at - from > longest ? outliers + 1 : 0;
    if (isInterval && at - from <= recorded) intervals.push(at - from);
    if (outliers >= model.relearnsAfter)
      intervals = model.assumed.map((ms) => (ms / mean(model.assumed)) * Math.min(at - from, 2 * longest));
    if (outliers >= model.relearnsAfter && at - from <= 2 * longest) outliers = 0;
    if (type === 'heartbeat') highest = sequence;
    arrived = type === 'heartbeat';
    from = at;
  }
  return from + model.limit(last());
}
