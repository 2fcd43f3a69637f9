import { median, quartiles, type Quartiles } from './statistics.ts';

/** The unit of a case's value. */
export type Unit = 'ns/op' | 'ops/s' | 'ms' | 'bytes' | 'ratio';

/** An extra measurement from a round, such as CPU time. It is reported as "case name, detail name". */
export interface Detail {
  readonly name: string;
  readonly unit: Unit;
  readonly value: number;
}

/** The measurements of one round. */
export interface Sample {
  readonly value: number;
  readonly details: readonly Detail[];
}

/** The label of a second copy of the current build, run as a control. Without noise, its ratio would be 1. */
export const SAME_BUILD = 'the same build';

/** Fields common to all cases. */
interface CaseBase {
  /** The name of the measurement. Cases with the same name are compared. */
  readonly name: string;
  /** `name@version` of the peer library; absent when the case measures the current build. */
  readonly peer?: string;
  /** The cases of one stage run all their rounds, and are closed, before the next stage begins. */
  readonly stage?: string;
  /** Starts the case's processes before each block of rounds. All cases of a stage start together. */
  start?(): Promise<unknown>;
  /**
   * A long warm-up after the first round of each block. All cases of a comparison run it together: if they took turns,
   * the first would then idle the longest, and be up to a fifth slower than an equal one.
   */
  prime?(seconds: number): Promise<unknown>;
  /** Ends the case's processes between two blocks of rounds. The next round starts new ones. */
  restart?(): void | Promise<void>;
  /** Releases the case's resources. Called once, after the last round. */
  close?(): void | Promise<void>;
}

/** A case timed by the harness. `run` must do nothing but repeat the operation `iterations` times. */
export interface TimedCase extends CaseBase {
  readonly unit: 'ns/op' | 'ops/s';
  run(iterations: number): void | Promise<void>;
}

/** A case that measures itself, for about `seconds` where a duration applies. */
export interface MeasuredCase extends CaseBase {
  readonly unit: Unit;
  measure(seconds: number): number | Promise<number | Sample>;
  /** The combined result of all rounds, reported instead of their median. */
  total?(): number;
}

export type Case = TimedCase | MeasuredCase;

/** The default export of a file in `suites/`: a function that creates the cases. */
export type Suite = () => readonly Case[] | Promise<readonly Case[]>;

/** The optional `report` export of a file in `suites/`: formats the results instead of the default table. */
export type Report = (results: readonly Result[], options: Pick<RunOptions, 'seconds' | 'rounds'>) => string;

/** The duration and number of rounds, unless overridden by a suite's `defaults` export or a flag. */
export const DEFAULTS = { seconds: 0.5, rounds: 5 };

/** The record that `npm run bench -- SUITE --json` prints for each case. */
export interface Result {
  readonly suite: string;
  readonly case: string;
  readonly unit: Unit;
  /** The median of the rounds, or the case's `total`. JSON shows NaN and Infinity as `null`. */
  readonly value: number;
  readonly peer: string | null;
  /** The first round, before any warm-up. */
  readonly first: number;
  /** For a peer: the quartiles of our value divided by its value, round by round. */
  readonly ratio?: Quartiles;
}

interface RunOptions {
  /** How long one round of one case takes. */
  readonly seconds: number;
  readonly rounds: number;
  /** The maximum number of uncounted warm-up rounds. A case stops warming up once it is steady. @defaultValue 0 */
  readonly warmUp?: number;
  /**
   * Divides the rounds into blocks, each with new processes and its own warm-up, if a case can restart. A process keeps
   * its compiled code and heap layout, good or bad, so its rounds alone understate the noise. @defaultValue 1
   */
  readonly blocks?: number;
  /** Called after each round of each comparison, with the progress of its stage. */
  readonly progress?: (done: number, total: number, what: string) => void;
}

/** A case and its samples so far. */
interface Series {
  readonly of: Case;
  /** The very first round, and the counted rounds. */
  readonly samples: Sample[];
  /** The warm-up of the current block. */
  warmUpValues: number[];
}

/**
 * Runs the cases round by round. Cases with the same name form a comparison: they run back to back, in an order that
 * changes with each round, so that a drifting machine affects them equally.
 */
export async function runSuite(suite: string, cases: readonly Case[], options: RunOptions): Promise<Result[]> {
  const results: Result[] = [];
  for (const stage of new Set(cases.map((benchCase) => benchCase.stage))) {
    const stageCases = cases.filter((benchCase) => benchCase.stage === stage);
    results.push(...(await runStage(suite, stageCases, options)));
  }
  return results;
}

async function runStage(suite: string, cases: readonly Case[], options: RunOptions): Promise<Result[]> {
  const { rounds, seconds, warmUp = 0, progress } = options;
  const comparisons = [...new Set(cases.map(({ name }) => name))].map((name) =>
    cases.filter((benchCase) => benchCase.name === name).map((of): Series => ({ of, samples: [], warmUpValues: [] })),
  );
  const pace = new Map<TimedCase, number>();
  const blocks = cases.some((benchCase) => 'restart' in benchCase) ? Math.min(options.blocks ?? 1, rounds) : 1;
  const startOf = (block: number): number => Math.floor((block * rounds) / blocks);
  let done = 0;
  async function runRound(round: number, isCounted: boolean): Promise<void> {
    for (const comparison of comparisons) {
      const isSkipped = !isCounted && comparison.every(isWarm);
      for (const series of isSkipped ? [] : orderForRound(comparison, round)) {
        const { of } = series;
        const value = await ('measure' in of ? of.measure(seconds) : timeRound(of, seconds, pace));
        const sample = typeof value === 'number' ? { value, details: [] } : value;
        if (isCounted || series.samples.length === 0) series.samples.push(sample);
        if (!isCounted) series.warmUpValues.push(sample.value);
      }
      progress?.(++done, (blocks * warmUp + rounds) * comparisons.length, comparison[0]!.of.name);
    }
  }
  for (let block = 0; block < blocks; block++) {
    if (block > 0) await restart(comparisons.flat());
    await Promise.all(cases.map(async (benchCase) => benchCase.start?.()));
    for (let round = 0; round < warmUp; round++) {
      await runRound(block + round, false);
      if (round === 0) for (const comparison of comparisons) await prime(comparison, seconds);
    }
    for (let round = startOf(block); round < startOf(block + 1); round++) await runRound(round, true);
  }
  for (const benchCase of cases) await benchCase.close?.();
  return comparisons.flatMap((comparison) => resultsOf(suite, comparison, rounds));
}

async function prime(comparison: readonly Series[], seconds: number): Promise<void> {
  await Promise.all(comparison.map(async ({ of }) => of.prime?.(seconds)));
}

async function restart(all: readonly Series[]): Promise<void> {
  for (const series of all) {
    await series.of.restart?.();
    series.warmUpValues = [];
  }
}

/** A balanced Latin square: over the rounds, each contender runs in each position, and after each of the others. */
function orderForRound(comparison: readonly Series[], round: number): Series[] {
  const zigzag = (position: number): number => (position % 2 === 0 ? -position / 2 : (position + 1) / 2);
  const order = comparison.map((_, position) => comparison.at(((round >> 1) + zigzag(position)) % comparison.length)!);
  return round % 2 === 0 ? order : order.reverse();
}

/** Whether the last three rounds agree within 5 %. A case with a `total` would count its warm-up, so it gets none. */
function isWarm({ of, warmUpValues }: Series): boolean {
  const last = warmUpValues.slice(-3);
  return 'total' in of || (last.length === 3 && Math.max(...last) <= 1.05 * Math.min(...last));
}

function resultsOf(suite: string, comparison: readonly Series[], rounds: number): Result[] {
  const rows = comparison.flatMap(({ of, samples }) => {
    const row = (name: string, unit: Unit, all: readonly number[], total?: number) => {
      const values = total === undefined ? all.slice(-rounds) : [total];
      return { suite, case: name, unit, value: median(values), peer: of.peer ?? null, first: all[0]!, values };
    };
    const details = samples[0]!.details.map(({ name, unit }, at) =>
      row(
        `${of.name}, ${name}`,
        unit,
        samples.map((sample) => sample.details[at]!.value),
      ),
    );
    const values = samples.map(({ value }) => value);
    return [row(of.name, of.unit, values, 'total' in of ? of.total?.() : undefined), ...details];
  });
  const position = (result: Result): number => rows.findIndex((row) => row.case === result.case);
  const results = rows.map(({ values, ...result }): Result => {
    const ours = rows.find((row) => row.case === result.case && row.peer === null);
    if (result.peer === null || ours === undefined) return result;
    const ratios = ours.values.map((value, round) => value / values[round]!).filter(Number.isFinite);
    return ratios.length === 0 ? result : { ...result, ratio: quartiles(ratios) };
  });
  return results.sort((a, b) => position(a) - position(b));
}

/**
 * Runs one round of a timed case, and returns the result in its unit. `pace` caches each case's iterations per second.
 */
async function timeRound(benchCase: TimedCase, seconds: number, pace: Map<TimedCase, number>): Promise<number> {
  let perSecond = pace.get(benchCase) ?? (await calibrate(benchCase, seconds / 4));
  const iterations = Math.max(1, Math.round(perSecond * seconds));
  perSecond = iterations / (await timeIterations(benchCase, iterations));
  pace.set(benchCase, perSecond);
  return benchCase.unit === 'ops/s' ? perSecond : 1e9 / perSecond;
}

/**
 * Doubles the iteration count until a run lasts `seconds`, which also warms up the JIT. Returns iterations per second.
 */
async function calibrate(benchCase: TimedCase, seconds: number): Promise<number> {
  for (let iterations = 1; ; iterations *= 2) {
    const took = await timeIterations(benchCase, iterations);
    if (took >= seconds) return iterations / took;
  }
}

async function timeIterations(benchCase: TimedCase, iterations: number): Promise<number> {
  const start = performance.now();
  await benchCase.run(iterations);
  return Math.max(performance.now() - start, 1e-6) / 1000;
}

const sink: { value: unknown } = { value: undefined };

/** Keeps a result alive, so that the compiler cannot drop the work that made it. */
export function keep(value: unknown): void {
  sink.value = value;
}
