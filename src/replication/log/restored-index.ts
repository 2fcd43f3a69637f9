/**
 * The lowest index of a restored log. An ordinary log would need three years at 100,000 commands per second to reach
 * it.
 */
export const RESTORED_FROM = 1e13;

/** How many indexes to skip when the wall clock is implausible. */
const LEAST_JUMP = 1e12;

/** The start of 2020. The number of microseconds since then fits in 15 digits until 2051. */
const EPOCH_MS = 1_577_836_800_000;

/** The year 2162. A later time is treated as a clock error, since it would exhaust the safe integers. */
const MOST_MICROSECONDS = 2 ** 52;

/**
 * The index at which a restored log continues. It is derived from the wall clock, so it also exceeds all indexes used
 * after earlier restores, provided that those clusters used fewer than a million per second.
 */
export function indexAfterRestore(lastIndex: number, wallMs: number): number {
  const microseconds = 1000 * Math.floor(wallMs - EPOCH_MS);
  const isBelieved = microseconds > Math.max(lastIndex, RESTORED_FROM) && microseconds <= MOST_MICROSECONDS;
  return isBelieved ? microseconds : Math.max(lastIndex + LEAST_JUMP, RESTORED_FROM);
}
