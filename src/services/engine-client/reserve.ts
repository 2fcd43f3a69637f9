/**
 * Whether a queue, saga or limiter may exceed a full quota. Those that hold at most a sixteenth of it share a reserve of
 * another eighth, so the one that has filled the quota does not stop the others.
 *
 * @param total - the bytes of all users of the quota, with the new work
 * @param own - the bytes of this user, with the new work
 */
export function fitsReserve(maxBytes: number, total: number, own: number): boolean {
  return own <= maxBytes / 16 && total <= maxBytes + maxBytes / 8;
}
