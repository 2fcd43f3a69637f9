import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  formatPath,
  type ExploreOptions,
  type ExploreProgress,
  type ExploreResult,
  type PropertyResult,
} from '../../../src/entries/testing.ts';
import { models } from '../../stress/models/index.ts';

/** One exploration of a model at a given size. */
export interface ExploreRun {
  readonly model: string;
  readonly size: number;
  readonly depthFirst?: boolean;
  readonly symmetry?: boolean;
  readonly bug?: string;
  readonly maxStates: number;
  readonly seconds?: number;
}

/** The line that `--json` prints for a run. */
export interface ExploreLine {
  readonly model: string;
  readonly distinct: number;
  readonly generated: number;
  readonly depth: number;
  readonly complete: boolean;
  readonly violation: string | null;
  readonly statesPerSecond: number;
  readonly bytesPerState: number;
  readonly size: number;
}

/** The result of a run, as data and as printable text. */
export interface ExploreReport {
  readonly line: ExploreLine;
  /** A line for each property. */
  readonly outcomes: readonly string[];
  /** Messages about a bound that stopped the search, or about a violation and its trace. */
  readonly remarks: readonly string[];
}

/** The interval between progress messages, in milliseconds. */
const PROGRESS_MS = 1000;

/**
 * Runs one exploration and prints its progress to stderr.
 *
 * @param onProgress - called every few thousand states
 */
export function exploreRun(run: ExploreRun, onProgress: () => void = () => {}): ExploreReport {
  const { model, size, symmetry, bug } = run;
  let lastPrintedAt = performance.now();
  const options: ExploreOptions = {
    order: run.depthFirst === true ? 'depth-first' : 'breadth-first',
    maxStates: run.maxStates,
    ...(run.seconds === undefined ? {} : { maxMs: run.seconds * 1000 }),
    now: () => performance.now(),
    memory: memoryInUse,
    onProgress: (progress) => {
      onProgress();
      if (performance.now() - lastPrintedAt < PROGRESS_MS) return;
      lastPrintedAt = performance.now();
      process.stderr.write(`${model} ${size}: ${describeProgress(progress)}\n`);
    },
  };
  const search = symmetry === true ? models[model]!.runSymmetric! : models[model]!.run;
  return reportOf(run, search(size, options, bug));
}

function describeProgress({ distinct, generated, depth, waiting, elapsedMs }: ExploreProgress): string {
  const perSecond = Math.round((distinct / elapsedMs) * 1000);
  const counts = `${distinct} states, ${generated} generated, depth ${depth}, ${waiting} waiting`;
  return `${(elapsedMs / 1000).toFixed(0)} s, ${counts}, ${perSecond} states/s`;
}

/** The bytes in the heap and in array buffers, after a forced garbage collection. */
function memoryInUse(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function reportOf({ model, size }: ExploreRun, result: ExploreResult<unknown>): ExploreReport {
  const { distinct, generated, depth, complete, stopped, violation, elapsedMs, memoryBytes } = result;
  const line = {
    model,
    distinct,
    generated,
    depth,
    complete,
    violation: violation?.name ?? null,
    statesPerSecond: Math.round((distinct / elapsedMs) * 1000),
    bytesPerState: Math.round(memoryBytes! / distinct),
    size,
  };
  const remarks: string[] = [];
  if (stopped !== null && stopped !== 'violation') {
    remarks.push(`stopped at a bound (${stopped}): not every state was seen`);
  }
  if (violation !== null) remarks.push(describeViolation(violation));
  const outcomes = result.properties.map(({ kind, name, outcome }) => `${outcome.padEnd(9)} ${kind} ${name}`);
  return { line, outcomes, remarks };
}

function describeViolation({ kind, name, path, loopsTo }: PropertyResult<unknown>): string {
  const steps = path === null ? 'there is no such state' : formatPath(path, loopsTo);
  return `violated: ${kind} ${name}\n${steps}`;
}
