/**
 * The number of dimensions of the virtual space in which each process has a Vivaldi coordinate. More dimensions barely
 * improve the round-trip estimates (Ledlie, Gardner & Seltzer 2007).
 */
export const DIMENSIONS = 8;

/** Indexes of the fields that follow the Euclidean position in a coordinate. */
export const [HEIGHT, ADJUSTMENT, ERROR] = [DIMENSIONS, DIMENSIONS + 1, DIMENSIONS + 2] as const;

/**
 * The minimum height (the latency of the access link), in milliseconds. Updates to the height are proportional to it,
 * so heights of zero would never grow again.
 */
export const MIN_HEIGHT_MS = 0.01;

/** The maximum error, which is also the error of a new position. */
export const MAX_ERROR = 1.5;

/** The limit for each component of a coordinate, in milliseconds. No real network latency is this high. */
export const MAX_MS = 20_000;

/**
 * A Vivaldi network coordinate: a position in 8 dimensions, a height (the latency of the access link) and an
 * adjustment, all in milliseconds, then an error estimate (0 to 1.5). `distance` estimates round-trip times from it.
 */
export type Coordinate = readonly number[];

/** Whether an untrusted value is a valid coordinate. */
export function isCoordinate(value: unknown): value is Coordinate {
  if (!Array.isArray(value) || value.length !== ERROR + 1) return false;
  if (!value.every((number) => typeof number === 'number' && number >= -MAX_MS && number <= MAX_MS)) return false;
  const [height, error] = [value[HEIGHT] as number, value[ERROR] as number];
  return height >= MIN_HEIGHT_MS && error >= 0 && error <= MAX_ERROR;
}

/** The Euclidean distance, ignoring heights. */
export function euclideanDistance(a: Coordinate, b: Coordinate): number {
  let sum = 0;
  for (let i = 0; i < DIMENSIONS; i++) sum += (a[i]! - b[i]!) ** 2;
  return Math.sqrt(sum);
}

/** The Euclidean distance plus both heights. It omits the adjustments, which correct the error of this distance. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  return euclideanDistance(a, b) + a[HEIGHT]! + b[HEIGHT]!;
}

/** The estimated round-trip time between two processes, in milliseconds. They need not have talked to each other. */
export function distance(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b);
  const adjusted = raw + a[ADJUSTMENT]! + b[ADJUSTMENT]!;
  return adjusted > 0 ? adjusted : raw;
}
