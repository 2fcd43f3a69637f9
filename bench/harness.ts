import { median, quartiles, type Quartiles } from './statistics.js';

/** What the value of a case counts. */
export type Unit = 'ns/op' | 'ops/s' | 'ms' | 'bytes' | 'ratio';

/** A further figure of a round, such as its CPU time. It is reported under the name of its case plus its own. */
export interface Detail {
  readonly name: string;
  readonly unit: Unit;
  readonly value: number;
}

/** The figures of one round. */
export interface Sample {
  readonly value: number;
  readonly details: readonly Detail[];
}

/** The peer that is a second copy of the current build. Its ratio would be 1 without noise. */
export const SAME_BUILD = 'the same build';

/** What all cases have. */
interface CaseBase {
  /** What is measured. Ours and its peers have the same name. */
  readonly name: string;
  /** `name@version` when this measures somebody else's work; none when it measures ours. */
  readonly peer?: string;
  /** The cases of one stage run all their rounds, and are closed, before the next stage begins. */
  readonly stage?: string;
  /** Frees what the case holds; called once, after the last round. */
  close?(): void | Promise<void>;
}

/** A case that the harness times: `run` does the work as often as it is told, nothing else. */
export interface TimedCase extends CaseBase {
  readonly unit: 'ns/op' | 'ops/s';
  run(iterations: number): void | Promise<void>;
}

/** A case that measures itself, for about as many seconds as it is told where that makes sense. */
export interface MeasuredCase extends CaseBase {
  readonly unit: Unit;
  measure(seconds: number): number | Promise<number | Sample>;
  /** What all rounds together say, where that is more than the median of what each says. */
  total?(): number;
}

export type Case = TimedCase | MeasuredCase;

/** What a file in `suites/` exports as default: its cases, made when the suite runs. */
export type Suite = () => readonly Case[] | Promise<readonly Case[]>;

/** What a file in `suites/` may export as `report`: what people are to read of the results, instead of a plain table. */
export type Report = (results: readonly Result[], options: Pick<RunOptions, 'seconds' | 'rounds'>) => string;

/** How long one round of one case takes, and how many there are, unless a suite exports `defaults` or a flag is given. */
export const DEFAULTS = { seconds: 0.5, rounds: 5 };

/** What `npm run bench -- SUITE --json` prints for each case. */
export interface Result {
  readonly suite: string;
  readonly case: string;
  readonly unit: Unit;
  /** The median of the rounds, or what they say together. In JSON null when it is none, or endless. */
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
  /** The most rounds that run first and do not count. A case stops warming up once it is steady. @defaultValue 0 */
  readonly warmUp?: number;
  /** Called after each round of each comparison, with the progress of its stage. */
  readonly progress?: (done: number, total: number, what: string) => void;
}

/** A case and its samples so far. */
interface Series {
  readonly of: Case;
  readonly samples: Sample[];
}

/**
 * Runs the cases round by round. Cases with the same name form a comparison: they run back to back, in an order that
 * changes with each round, so that a drifting machine affects them equally.
 */
export async function runSuite(suite: string, cases: readonly Case[], options: RunOptions): Promise<Result[]> {
  const results: Result[] = [];
  for (const stage of new Set(cases.map((one) => one.stage))) {
    const ofStage = cases.filter((one) => one.stage === stage);
    results.push(...(await runStage(suite, ofStage, options)));
  }
  return results;
}

async function runStage(suite: string, cases: readonly Case[], options: RunOptions): Promise<Result[]> {
  const { rounds, seconds, warmUp = 0, progress } = options;
  const comparisons = [...new Set(cases.map(({ name }) => name))].map((name) =>
    cases.filter((one) => one.name === name).map((of): Series => ({ of, samples: [] })),
  );
  const pace = new Map<TimedCase, number>();
  let done = 0;
  for (let round = -warmUp; round < rounds; round++) {
    for (const comparison of comparisons) {
      const isSkipped = round < 0 && comparison.every(isWarm);
      for (const { of, samples } of isSkipped ? [] : inOrder(comparison, Math.max(round, 0))) {
        const value = await ('measure' in of ? of.measure(seconds) : time(of, seconds, pace));
        samples.push(typeof value === 'number' ? { value, details: [] } : value);
      }
      progress?.(++done, (warmUp + rounds) * comparisons.length, comparison[0]!.of.name);
    }
  }
  for (const one of cases) await one.close?.();
  return comparisons.flatMap((comparison) => resultsOf(suite, comparison, rounds));
}

/** A balanced Latin square: over the rounds, each contender runs in each position, and after each of the others. */
function inOrder(comparison: readonly Series[], round: number): Series[] {
  const zigzag = (position: number): number => (position % 2 === 0 ? -position / 2 : (position + 1) / 2);
  const order = comparison.map((_, position) => comparison.at(((round >> 1) + zigzag(position)) % comparison.length)!);
  return round % 2 === 0 ? order : order.reverse();
}

/** Whether the last three rounds agree within 5 %. A case with a `total` would count its warm-up, so it gets none. */
function isWarm({ of, samples }: Series): boolean {
  const last = samples.slice(-3).map(({ value }) => value);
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

/** One round of a timed case, in its unit. `pace` remembers how many iterations a second it makes. */
async function time(one: TimedCase, seconds: number, pace: Map<TimedCase, number>): Promise<number> {
  let perSecond = pace.get(one) ?? (await calibrate(one, seconds / 4));
  const iterations = Math.max(1, Math.round(perSecond * seconds));
  perSecond = iterations / (await secondsOf(one, iterations));
  pace.set(one, perSecond);
  return one.unit === 'ops/s' ? perSecond : 1e9 / perSecond;
}

/** Doubles the iterations until they take long enough to tell, and the code is compiled; returns iterations a second. */
async function calibrate(one: TimedCase, seconds: number): Promise<number> {
  for (let iterations = 1; ; iterations *= 2) {
    const took = await secondsOf(one, iterations);
    if (took >= seconds) return iterations / took;
  }
}

async function secondsOf(one: TimedCase, iterations: number): Promise<number> {
  const start = performance.now();
  await one.run(iterations);
  return Math.max(performance.now() - start, 1e-6) / 1000;
}

const sink: { value: unknown } = { value: undefined };

/** Keeps a result alive, so that the compiler cannot drop the work that made it. */
export function keep(value: unknown): void {
  sink.value = value;
}
