/** Only a restored log reaches this index: it takes three years of 100,000 commands a second. */
export const RESTORED_FROM = 1e13;

/** The jump when the clock is wrong. */
const LEAST_JUMP = 1e12;

/** The year 2020. Microseconds from then on have 15 digits until 2051. */
const EPOCH_MS = 1_577_836_800_000;

/** The year 2162. A later time counts as wrong, since it would use up the safe integers. */
const MOST_MICROSECONDS = 2 ** 52;

/**
 * The index at which a restored log goes on. It follows the clock, so it is also above all numbers of earlier restores, as long as those
 * clusters gave out fewer than a million a second.
 */
export function indexAfterRestore(lastIndex: number, wallMs: number): number {
  const microseconds = 1000 * Math.floor(wallMs - EPOCH_MS);
  const isBelieved = microseconds > Math.max(lastIndex, RESTORED_FROM) && microseconds <= MOST_MICROSECONDS;
  return isBelieved ? microseconds : Math.max(lastIndex + LEAST_JUMP, RESTORED_FROM);
}
