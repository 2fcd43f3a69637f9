/**
 * Once the replicated log holds more bytes than this in memory, entries that are no longer needed there are evicted.
 */
export const RECENT_BYTES = 256 * 1024;
