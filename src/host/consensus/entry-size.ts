/** The bytes added to each entry's size for the objects that hold it. An entry's overhead in a message is smaller. */
export const ENTRY_OVERHEAD_BYTES = 64;

/** The size of an entry with this payload, as byte limits count it. */
export function payloadBytes(data: Uint8Array): number {
  return data.length + ENTRY_OVERHEAD_BYTES;
}

/**
 * The longest prefix of `entries` that fits into a message of `maxBytes`; empty if the first entry is too large.
 *
 * @param bytesOf - the size of an entry, including {@link ENTRY_OVERHEAD_BYTES}
 * @param batchBytes - the preferred batch size, at most `maxBytes`. A first entry that exceeds it is returned alone.
 */
export function entriesThatFit<Entry>(
  entries: readonly Entry[],
  maxBytes: number,
  bytesOf: (entry: Entry) => number,
  batchBytes = maxBytes,
): readonly Entry[] {
  if (batchBytes === Infinity) return entries;
  let bytes = 0;
  const count = entries.findIndex((entry) => (bytes += bytesOf(entry)) > batchBytes);
  if (count < 0) return entries;
  const isFirstAlone = count === 0 && bytesOf(entries[0]!) - ENTRY_OVERHEAD_BYTES <= maxBytes;
  return entries.slice(0, isFirstAlone ? 1 : count);
}
