import { availableParallelism } from 'node:os';
import type { Estimate } from 'quorate/testing';
import { Child } from '../child.ts';
import { methods, type Method } from './chen-simulation.ts';
import { bertier, contenders, type TunedResult } from './contenders.ts';
import type { ReplayResults, Question } from './quality-subject.ts';

/** The mean detection times at which detectors are compared, in milliseconds. */
export const TARGETS = [200, 225, 250, 275, 300, 325, 350, 375, 400, 450, 500, 750, 1000, 1500, 2000];

/** The two kinds of WAN trace. */
export const WAN_TRACES = ['stationary', 'bursts'] as const;
type WanTrace = (typeof WAN_TRACES)[number];

/** The number of heartbeats replayed per second of a round's duration. */
const HEARTBEATS = { stationary: 800_000, bursts: 800_000, chen: 8_000_000 };

/** A detector's results pooled over all rounds. Each round uses a different trace. */
export interface PooledResult {
  readonly knob: number;
  readonly detectionTimeMs: number;
  readonly mistakes: number;
  readonly observedMs: number;
  readonly recurrenceMs: Estimate;
  readonly durationMs: Estimate;
  readonly queryAccuracy: number;
}

/** One detector on one kind of trace. The seed of a round is its number. */
export class Replay {
  readonly #child: Child<Question, ReplayResults>;
  readonly #question: (seed: number, heartbeats: number) => Question;
  readonly #rounds: ReplayResults[] = [];
  readonly name: string;
  readonly kind: WanTrace | 'chen';

  constructor(kind: WanTrace | 'chen', name: string, child: Child<Question, ReplayResults>) {
    this.kind = kind;
    this.name = name;
    this.#child = child;
    const targets = name === bertier.name ? [] : TARGETS;
    this.#question = (seed, heartbeats) =>
      kind === 'chen'
        ? { trace: kind, seed, heartbeats, method: name as Method }
        : { trace: kind, seed, heartbeats, contender: name, targets };
  }

  async run(round: number, seconds: number): Promise<void> {
    const heartbeats = Math.max(Math.round(HEARTBEATS[this.kind] * seconds), 20_000);
    this.#rounds[round] = await this.#child.ask(this.#question(round + 1, heartbeats));
  }

  /** Pools all rounds for the target or bound at `index`; `null` if the detector cannot reach it. */
  pooled(index: number): PooledResult | null {
    const rounds = this.#rounds.map((results) => results[index] ?? null);
    return rounds.length === 0 || rounds.includes(null) ? null : pool(rounds as TunedResult[]);
  }
}

function pool(rounds: readonly TunedResult[]): PooledResult {
  const sum = (of: (tuned: TunedResult) => number): number => rounds.reduce((total, tuned) => total + of(tuned), 0);
  /** Combines the estimates of all rounds, weighted by `count`. */
  const weightedMean = (of: (tuned: TunedResult) => Estimate, count: (tuned: TunedResult) => number): Estimate => {
    const nonEmpty = rounds.filter((tuned) => count(tuned) > 0);
    const all = sum(count);
    const squares = nonEmpty.reduce((total, tuned) => total + (count(tuned) * of(tuned).standardError) ** 2, 0);
    const value = nonEmpty.reduce((total, tuned) => total + count(tuned) * of(tuned).value, 0) / all;
    return { value: all === 0 ? 0 : value, standardError: Math.sqrt(squares) / all };
  };
  const mistakes = sum(({ measured }) => measured.mistakes);
  const observedMs = sum(({ measured }) => measured.observedMs);
  const rate = weightedMean(
    ({ measured }) => measured.mistakesPerSecond,
    ({ measured }) => measured.observedMs,
  );
  return {
    knob: rounds[0]!.knob,
    detectionTimeMs: sum(({ measured }) => measured.detectionTimeMs.value) / rounds.length,
    mistakes,
    observedMs,
    recurrenceMs: { value: observedMs / mistakes, standardError: (1000 * rate.standardError) / rate.value ** 2 },
    durationMs: weightedMean(
      ({ measured }) => measured.mistakeDurationMs,
      ({ measured }) => measured.mistakes,
    ),
    queryAccuracy: sum(({ measured }) => measured.queryAccuracy.value) / rounds.length,
  };
}

/** Runs all replays, with one process per detector and at most one active replay per core. */
export class Comparison {
  readonly #children: Child<Question, ReplayResults>[] = [];
  readonly #rounds: Promise<void>[] = [];
  /** Replays that share a process are far apart in this list, so that they do not wait for each other. */
  readonly plays: readonly Replay[];

  constructor() {
    const child = (): Child<Question, ReplayResults> => {
      const subprocess = new Child<Question, ReplayResults>(new URL('quality-subject.ts', import.meta.url));
      this.#children.push(subprocess);
      return subprocess;
    };
    const bertierProcess = child();
    const detectors = [...contenders].reverse().map(({ name }) => ({ name, process: child() }));
    const play = (area: WanTrace): Replay[] => detectors.map(({ name, process }) => new Replay(area, name, process));
    this.plays = [
      ...play('stationary'),
      ...(Object.keys(methods) as Method[]).map((method) => new Replay('chen', method, child())),
      ...play('bursts'),
      ...WAN_TRACES.map((area) => new Replay(area, bertier.name, bertierProcess)),
    ];
  }

  /** Runs all replays of a round. Repeated calls return the same promise. */
  run(round: number, seconds: number): Promise<void> {
    return (this.#rounds[round] ??= this.#run(round, seconds));
  }

  async #run(round: number, seconds: number): Promise<void> {
    const pending = [...this.plays];
    const work = async (): Promise<void> => {
      for (let play = pending.shift(); play !== undefined; play = pending.shift()) await play.run(round, seconds);
    };
    await Promise.all(Array.from({ length: availableParallelism() }, work));
  }

  find(kind: WanTrace | 'chen', name: string): Replay {
    return this.plays.find((play) => play.kind === kind && play.name === name)!;
  }

  close(): void {
    for (const child of this.#children) child.close();
  }
}
