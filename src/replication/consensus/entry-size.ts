/** An allowance for the objects around an entry, in limits by bytes. It is more than what messages need besides the data. */
export const ENTRY_OVERHEAD_BYTES = 64;

/** What the entry of a payload counts for in limits by bytes. */
export function payloadBytes(data: Uint8Array): number {
  return data.length + ENTRY_OVERHEAD_BYTES;
}

/**
 * Those of these entries, from the first on, that fit into one message of so many bytes: none when the first is larger.
 *
 * @param bytesOf - what an entry counts for, with {@link ENTRY_OVERHEAD_BYTES}
 */
export function fittingOf<Entry>(
  entries: readonly Entry[],
  maxBytes: number,
  bytesOf: (entry: Entry) => number,
): readonly Entry[] {
  if (maxBytes === Infinity) return entries;
  let bytes = 0;
  const count = entries.findIndex((entry) => (bytes += bytesOf(entry)) > maxBytes);
  if (count < 0) return entries;
  const isFirstAlone = count === 0 && bytesOf(entries[0]!) - ENTRY_OVERHEAD_BYTES <= maxBytes;
  return entries.slice(0, isFirstAlone ? 1 : count);
}
