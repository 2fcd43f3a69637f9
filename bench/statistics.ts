/** The lower quartile, the median and the upper quartile. */
export type Quartiles = readonly [low: number, median: number, high: number];

/** Interpolates between the two nearest values. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  const at = share * (sorted.length - 1);
  const [below, above] = [sorted[Math.floor(at)]!, sorted[Math.ceil(at)]!];
  return below === above ? below : below + (above - below) * (at % 1);
}

export const median = (values: readonly number[]): number => quantile(values, 0.5);

export function quartiles(values: readonly number[]): Quartiles {
  return [quantile(values, 0.25), median(values), quantile(values, 0.75)];
}
