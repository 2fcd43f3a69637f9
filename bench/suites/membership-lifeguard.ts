import type { Case, Suite } from '../harness.ts';
import { casesOf, quantile, sum, type Figure } from '../membership/figures.ts';
import {
  BLOCKED_MS,
  blockRepeatedly,
  blockOnce,
  configurations,
  lifeguard,
  RUNNING_MS,
  SLOW,
  type Configuration,
  type Latencies,
  type IntervalResult,
} from '../membership/lifeguard.ts';

/*
 * Reproduces tables IV to VII of the Lifeguard paper. A round runs each pair of durations once, with varying numbers of
 * slow members, and takes about 15 minutes. Nine rounds cover every combination once; the paper runs each ten times.
 */

/**
 * The paper's results. `load`: FP, FP-, messages and bytes, in % of SWIM. `first` and `all`: p50, p99 and p99.9
 * detection latency in ms.
 */
const published = {
  SWIM: { load: [100, 100, 100, 100], first: [12_440, 16_960, 19_400], all: [12_900, 16_930, 20_170] },
  'LHA-Probe': { load: [67.72, 32.88, 98.46, 90.03], first: [12_420, 17_750, 20_100], all: [12_900, 17_980, 20_560] },
  'LHA-Suspicion': { load: [3, 6.71, 111.31, 106.52], first: [12_420, 17_470, 25_410], all: [12_890, 17_330, 23_800] },
  'Buddy System': {
    load: [94.08, 44.57, 100.07, 99.01],
    first: [12_450, 17_120, 19_160],
    all: [12_920, 17_180, 19_810],
  },
  Lifeguard: { load: [1.53, 1.89, 110.59, 97.97], first: [12_450, 17_900, 21_200], all: [12_910, 18_050, 21_680] },
} as const;

/** Each row has α, β, and then in % of SWIM: p50 and p99 latency of the first detection, FP and FP-. */
const sweep = [
  [2, 2, 53.14, 69.81, 98.37, 31.15],
  [2, 4, 54.1, 72.88, 43.64, 22.47],
  [2, 6, 54.34, 75.53, 24.16, 13.65],
  [4, 2, 82.96, 94.28, 37.72, 20.29],
  [4, 4, 83.04, 96.17, 8.04, 9.5],
  [4, 6, 83.12, 96.82, 3.18, 4.83],
  [5, 2, 99.76, 104.95, 26.61, 15.38],
  [5, 4, 99.52, 102.71, 5.43, 5.05],
] as const;

/** Shorter blocks end before any suspicion times out, and cause almost no false positives. */
const LONG_MS = BLOCKED_MS.filter((ms) => ms >= 8192);

interface Round {
  readonly latencies: readonly Latencies[];
  readonly mistakes: readonly IntervalResult[];
}

function simulate(configuration: Configuration, durations: readonly number[], round: number): Round {
  const latencies = LONG_MS.flatMap((blockedMs, d) =>
    SLOW.map((slow, c) => blockOnce(configuration, slow, blockedMs, 100 * round + 10 * d + c)),
  );
  const mistakes = durations.flatMap((blockedMs) =>
    RUNNING_MS.map((runningMs, i) => {
      const d = BLOCKED_MS.indexOf(blockedMs);
      const slow = SLOW[(2 * d + 4 * (i + round)) % SLOW.length]!;
      return blockRepeatedly(configuration, slow, blockedMs, runningMs, 100 * round + 10 * d + i);
    }),
  );
  return { latencies, mistakes };
}

type Aggregator = (rounds: readonly Round[]) => number;

const count =
  (field: keyof IntervalResult): Aggregator =>
  (rounds) =>
    sum(rounds.flatMap(({ mistakes }) => mistakes.map((result) => result[field])));

const latency =
  (field: keyof Latencies, share: number): Aggregator =>
  (rounds) =>
    quantile(
      rounds.flatMap(({ latencies }) => latencies.flatMap((result) => result[field])),
      share,
    );

const suite: Suite = () => {
  const swim: Round[] = [];
  const percent = (of: Aggregator, published: number): Figure<Round> => ({
    unit: 'ratio',
    of: (rounds) => (100 * of(rounds)) / of(swim),
    published,
  });
  const quantiles = (name: string, field: keyof Latencies, figures: readonly number[]) =>
    [50, 99, 99.9].map((share, i): [string, Figure<Round>] => [
      `${name}, ${share} %`,
      { unit: 'ms', of: latency(field, share / 100), published: figures[i] },
    ]);
  const parts = (Object.keys(configurations) as (keyof typeof configurations)[]).flatMap((name): Case[] => {
    const { load, first, all } = published[name];
    const run = (round: number): Round => simulate(configurations[name], BLOCKED_MS, round);
    return casesOf(name, 'the paper', name === 'SWIM' ? (round) => (swim[round - 1] = run(round)) : run, {
      'false alarms': { unit: 'ratio', of: count('falseAlarms') },
      'false alarms, % of SWIM': percent(count('falseAlarms'), load[0]),
      'by healthy members': { unit: 'ratio', of: count('byHealthy') },
      'by healthy members, % of SWIM': percent(count('byHealthy'), load[1]),
      'messages, % of SWIM': percent(count('messages'), load[2]),
      'bytes, % of SWIM': percent(count('bytes'), load[3]),
      ...Object.fromEntries(quantiles('until the first knows', 'firstMs', first)),
      ...Object.fromEntries(quantiles('until all know', 'allMs', all)),
    });
  });
  const tuned = sweep.flatMap(([alpha, beta, median, late, falseAlarms, byHealthy]) =>
    casesOf(`α ${alpha}, β ${beta}`, 'the paper', (round) => simulate(lifeguard(alpha, beta), LONG_MS, round), {
      'until the first knows, 50 %, % of SWIM': percent(latency('firstMs', 0.5), median),
      'until the first knows, 99 %, % of SWIM': percent(latency('firstMs', 0.99), late),
      'false alarms, % of SWIM': percent(count('falseAlarms'), falseAlarms),
      'by healthy members, % of SWIM': percent(count('byHealthy'), byHealthy),
    }),
  );
  return [...parts, ...tuned];
};

export default suite;
