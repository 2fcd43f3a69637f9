/** How many dimensions space has: more make estimates hardly better (Ledlie, Gardner & Seltzer 2007). */
export const DIMENSIONS = 8;

/** Behind the place in space: the height, the adjustment and the error. */
export const [HEIGHT, ADJUSTMENT, ERROR] = [DIMENSIONS, DIMENSIONS + 1, DIMENSIONS + 2] as const;

/** The least height, in milliseconds: one of zero would never grow again. */
export const MIN_HEIGHT_MS = 0.01;

/** The largest error: that of a position of which nothing is known. */
export const MAX_ERROR = 1.5;

/** No number of a coordinate is larger, in milliseconds: nothing on earth is so far away. */
export const MAX_MS = 20_000;

/**
 * Where a process is on a map of delays: 8 numbers of a place in space, the height above it, which stands for the delay of its own line,
 * an adjustment, all in milliseconds, and how wrong it may be (0 to 1.5). Estimates come from `distance`.
 */
export type Coordinate = readonly number[];

/** Whether a value from outside is a coordinate that can be reckoned with. */
export function isCoordinate(value: unknown): value is Coordinate {
  if (!Array.isArray(value) || value.length !== ERROR + 1) return false;
  if (!value.every((number) => typeof number === 'number' && number >= -MAX_MS && number <= MAX_MS)) return false;
  const [height, error] = [value[HEIGHT] as number, value[ERROR] as number];
  return height >= MIN_HEIGHT_MS && error >= 0 && error <= MAX_ERROR;
}

/** The distance in space, without heights. */
export function spaceBetween(a: Coordinate, b: Coordinate): number {
  let sum = 0;
  for (let i = 0; i < DIMENSIONS; i++) sum += (a[i]! - b[i]!) ** 2;
  return Math.sqrt(sum);
}

/** The distance without adjustments, which are reckoned from it. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  return spaceBetween(a, b) + a[HEIGHT]! + b[HEIGHT]!;
}

/** The estimated round-trip time between two processes, in milliseconds. They need not have talked to each other. */
export function distance(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b);
  const adjusted = raw + a[ADJUSTMENT]! + b[ADJUSTMENT]!;
  return adjusted > 0 ? adjusted : raw;
}
