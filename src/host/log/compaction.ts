/**
 * The rule for what a snapshot may drop. The machines compact their logs by it, and the nodes use it to postpone a
 * snapshot that would set a member back.
 */

/**
 * The first index to keep after a snapshot at `index`. Keeps `trailingEntries` for members that lag slightly. A leader
 * keeps more, up to `maxTrailingEntries`, for responsive members; `needed` has the next index that each of them needs.
 * The result is never below `firstIndex`, the current start of the log.
 */
export function firstToKeep(
  index: number,
  options: { readonly trailingEntries: number; readonly maxTrailingEntries: number },
  firstIndex: number,
  needed: readonly number[],
): number {
  const oldestNeeded = Math.max(Math.min(...needed), index + 1 - options.maxTrailingEntries);
  return Math.max(Math.min(oldestNeeded, index + 1 - options.trailingEntries), firstIndex);
}
