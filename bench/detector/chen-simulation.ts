/**
 * The simulation from Chen, Toueg & Aguilera (2002, section 7): one heartbeat per second, 1 % loss, and exponentially
 * distributed delays with a mean of 20 ms. For each bound on detection time, it compares their two detectors with the
 * simple detector at two cut-offs.
 */
import { ChenNfdE, ChenNfdS, exponentialDelay, qualityOfNfdS, type FailureDetector } from 'quorate/detector';
import { CutOffTimeout } from './cut-off-timeout.ts';

const intervalMs = 1000;
const MEAN_DELAY = 20;

/** The link parameters for `exponentialTrace`. */
export const link = { intervalMs, loss: 0.01, meanDelayMs: MEAN_DELAY };

const simple = (bound: number, cutOffMs: number): FailureDetector =>
  new CutOffTimeout({ timeoutMs: bound - cutOffMs, cutOffMs, intervalMs });

/** Factories that configure each detector for a bound on detection time. For NFD-E, the bound holds on average. */
export const methods = {
  'NFD-S': (bound: number): FailureDetector =>
    new ChenNfdS({ firstSentAt: 0, intervalMs, shiftMs: bound - intervalMs }),
  'NFD-E': (bound: number): FailureDetector =>
    new ChenNfdE({ intervalMs, marginMs: bound - intervalMs - MEAN_DELAY, windowSize: 32 }),
  'SFD-L': (bound: number): FailureDetector => simple(bound, 160),
  'SFD-S': (bound: number): FailureDetector => simple(bound, 80),
} as const;

/** The name of a detector. */
export type Method = keyof typeof methods;

/** The quality of NFD-S as predicted by the paper's formulas, in milliseconds. */
export function analytic(bound: number): { readonly mistakeRecurrenceMs: number; readonly mistakeDurationMs: number } {
  const delay = exponentialDelay(MEAN_DELAY);
  return qualityOfNfdS({ intervalMs, shiftMs: bound - intervalMs, loss: link.loss, delay });
}

/** The number of heartbeats in the independent simulation that produced {@link rows}. */
export const REFERENCE_HEARTBEATS = 4_000_000;

/** Reference results from an independent simulation: mistake recurrence time in seconds, per bound in milliseconds. */
export const rows: readonly { readonly bound: number; readonly recurrence: Readonly<Record<Method, number>> }[] = [
  { bound: 1100, recurrence: { 'NFD-S': 60.33, 'NFD-E': 60.04, 'SFD-L': 1.04, 'SFD-S': 5.27 } },
  { bound: 1250, recurrence: { 'NFD-S': 100.3, 'NFD-E': 100.29, 'SFD-L': 64.98, 'SFD-S': 36.41 } },
  { bound: 1500, recurrence: { 'NFD-S': 100.33, 'NFD-E': 100.33, 'SFD-L': 97.11, 'SFD-S': 36.41 } },
  { bound: 2000, recurrence: { 'NFD-S': 100.33, 'NFD-E': 107.03, 'SFD-L': 97.11, 'SFD-S': 36.41 } },
  { bound: 2250, recurrence: { 'NFD-S': 10_050, 'NFD-E': 10_050, 'SFD-L': 6144, 'SFD-S': 1301 } },
  { bound: 2500, recurrence: { 'NFD-S': 10_050, 'NFD-E': 10_050, 'SFD-L': 9346, 'SFD-S': 1301 } },
];
