/**
 * Whether a queue, saga or limiter may exceed a full quota. Small users, with at most 1/16 of the quota, share a
 * reserve of an extra 1/8, so that the user who filled the quota does not block them.
 *
 * @param total - the bytes of all users of the quota, including the new work
 * @param userBytes - the bytes of this user, including the new work
 */
export function fitsReserve(maxBytes: number, total: number, userBytes: number): boolean {
  return userBytes <= maxBytes / 16 && total <= maxBytes + maxBytes / 8;
}
