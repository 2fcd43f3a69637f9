/** How much of the log may be in memory before it is looked at what is of use there. */
export const RECENT_BYTES = 256 * 1024;

/**
 * How far back the log stays behind a snapshot at `index`: for members that are a little behind and, on leaders, for those that
 * answer and need it from one of these entries on; but never without a bound.
 */
export function firstToKeep(
  index: number,
  options: { readonly trailingEntries: number; readonly maxTrailingEntries: number },
  firstIndex: number,
  needed: readonly number[],
): number {
  const farthest = Math.max(Math.min(...needed), index + 1 - options.maxTrailingEntries);
  return Math.max(Math.min(farthest, index + 1 - options.trailingEntries), firstIndex);
}
