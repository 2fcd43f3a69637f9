import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { FailureDetector } from 'quorate/detector';
import { detectors } from './all-detectors.ts';
import { chen, deviation, fixedTimeout, jacobson, mean, missedChecks, nfdS, phi } from './naive.ts';
import { traces, type Event } from './traces.ts';

const INTERVAL = 100;

/** The number of standard deviations at which phi is 8 under each definition, computed with independent software. */
const LOGISTIC_AT_8 = 5.225_986_644_093_56;
const NORMAL_AT_8 = 5.612_001_244_174_789;

const deviationPhi = (root: number) => (events: readonly Event[]) =>
  phi(events, {
    assumed: [75, 125],
    windowSize: 6,
    limit: (intervals) => mean(intervals) + root * Math.max(deviation(intervals), 10),
    longest: (_, limit) => limit,
    relearnsAfter: 4,
  });

/** Reference implementations of the deadlines of the detectors in `all-detectors.ts`. */
const references: Readonly<Record<string, (events: readonly Event[]) => number>> = {
  FixedTimeout: (events) => fixedTimeout(events, 250),
  MissedChecks: (events) => missedChecks(events, INTERVAL, 2),
  ChenNfdS: (events) => nfdS(events, INTERVAL, 150),
  ChenNfdE: (events) => chen(events, INTERVAL, [5], () => 150),
  Bertier: (events) => chen(events, INTERVAL, [6], (errors) => jacobson(errors, INTERVAL)),
  TwoWindow: (events) => chen(events, INTERVAL, [2, 7], () => INTERVAL),
  LogisticPhi: deviationPhi(LOGISTIC_AT_8),
  NormalPhi: deviationPhi(NORMAL_AT_8),
  ExponentialPhi: (events) =>
    phi(events, {
      assumed: [200],
      windowSize: 6,
      limit: (intervals) => 3 * Math.log(10) * mean(intervals),
      longest: (intervals, limit) => (mean(intervals) > 200 ? limit : 200),
      relearnsAfter: 8,
    }),
};

describe('detector deadlines on random traces', () => {
  it.each(Object.entries(detectors))('%s matches its reference implementation', async (name, make) => {
    await fc.assert(
      fc.property(traces, (events) => {
        const detector: FailureDetector = make(INTERVAL);
        events.forEach(({ type, at, sequence }, i) => {
          if (type === 'heartbeat') detector.heartbeat(at, sequence);
          else detector.expectFrom(at);
          expect(detector.deadline()).toBeCloseTo(references[name]!(events.slice(0, i + 1)), 5);
        });
      }),
    );
  });
});
