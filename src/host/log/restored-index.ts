/**
 * After a restore from a backup, the log skips ahead to at least this index, so that no index of the old cluster is
 * reused. An ordinary log would need three years at 100,000 commands per second to get this far.
 */
export const MIN_RESTORED_INDEX = 1e13;

/** How many indexes to skip when the wall clock is implausible. */
const FALLBACK_JUMP = 1e12;

/**
 * The start of 2020. A restored log continues at the number of microseconds since then, which fits in 15 digits
 * until 2051.
 */
const EPOCH_MS = 1_577_836_800_000;

/** The year 2162. A later time is treated as a clock error, since it would exhaust the safe integers. */
const MAX_MICROSECONDS = 0x10_0000_0000_0000;

/**
 * The index at which a restored log continues. It is derived from the wall clock, so it also exceeds all indexes used
 * after earlier restores, provided that those clusters used fewer than a million per second.
 */
export function indexAfterRestore(lastIndex: number, wallMs: number): number {
  const microseconds = 1000 * Math.floor(wallMs - EPOCH_MS);
  const isPlausible = microseconds > Math.max(lastIndex, MIN_RESTORED_INDEX) && microseconds <= MAX_MICROSECONDS;
  return isPlausible ? microseconds : Math.max(lastIndex + FALLBACK_JUMP, MIN_RESTORED_INDEX);
}
