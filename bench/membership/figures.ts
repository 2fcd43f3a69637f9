import type { Case, Unit } from '../harness.ts';

/** A metric computed from simulation runs. */
export interface Figure<Sample> {
  readonly unit: Unit;
  /** Aggregates the samples of all rounds. */
  readonly of: (samples: readonly Sample[]) => number;
  /** The published value for the same settings. */
  readonly published?: number | undefined;
}

/**
 * Creates cases that share one simulation per round. Nothing is timed: each round uses a new seed, and all rounds are
 * aggregated.
 *
 * @param source - the source of the published values
 */
export function casesOf<Sample>(
  title: string,
  source: string,
  simulate: (seed: number) => Sample,
  figures: Readonly<Record<string, Figure<Sample>>>,
): Case[] {
  const samples: Sample[] = [];
  return Object.entries(figures).flatMap(([figure, { unit, of, published }], i): Case[] => {
    const name = `${title}: ${figure}`;
    const measure = (): number => {
      if (i === 0) samples.push(simulate(samples.length + 1));
      return of(samples);
    };
    const ours = { name, unit, measure, total: () => of(samples) };
    return published === undefined ? [ours] : [ours, { name, unit, peer: source, measure: () => published }];
  });
}

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

export const mean = (values: readonly number[]): number => sum(values) / values.length;

/** The nearest-rank quantile: the smallest value that is at least as large as `share` of all values. */
export function quantile(values: readonly number[], share: number): number {
  return [...values].sort((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? NaN;
}
