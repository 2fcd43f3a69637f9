/**
 * Replays traces against one detector. Each detector runs in its own process: otherwise shared call sites would become
 * polymorphic and several times slower.
 */
import { exponentialTrace, measureDetector, wideAreaTrace } from 'quorate/testing';
import { answer } from '../child.ts';
import { link, methods, rows, type Method } from './chen-simulation.ts';
import { tuneToDetectionTime, bertier, contenders, type TunedResult } from './contenders.ts';

/** The trace to replay: a WAN trace for a contender, or Chen's link for a detector from that paper. */
export type Question =
  | {
      readonly trace: 'stationary' | 'bursts';
      readonly seed: number;
      readonly heartbeats: number;
      readonly contender: string;
      /** Target mean detection times, ascending; empty for Bertier's detector, which cannot be tuned. */
      readonly targets: readonly number[];
    }
  | { readonly trace: 'chen'; readonly seed: number; readonly heartbeats: number; readonly method: Method };

/** One result per target (or per bound in Chen's simulation); `null` where the detector cannot reach the target. */
export type ReplayResults = readonly (TunedResult | null)[];

/** Knob values from earlier rounds, used as initial guesses for other seeds. */
const knobs = new Map<string, number>();

answer((question: Question): ReplayResults => {
  const { trace: kind, seed, heartbeats } = question;
  if (kind === 'chen') {
    const trace = exponentialTrace({ seed, heartbeats, ...link });
    return rows.map(({ bound }) => ({
      knob: bound,
      measured: measureDetector(methods[question.method](bound), trace),
    }));
  }
  const trace = wideAreaTrace({ seed, heartbeats, bursts: kind === 'bursts' });
  const contender = contenders.find(({ name }) => name === question.contender);
  if (contender === undefined) return [{ knob: NaN, measured: measureDetector(bertier.make(trace.intervalMs), trace) }];
  return question.targets.map((target) => {
    const key = `${kind} ${target}`;
    const tuned = tuneToDetectionTime(contender, trace, target, knobs.get(key));
    if (tuned !== null) knobs.set(key, tuned.knob);
    return tuned;
  });
});
