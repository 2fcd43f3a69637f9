/**
 * The unit of the block counts of `statfs`, in bytes. `bsize` is only the preferred transfer size, which is 256 times
 * larger on virtiofs, but older versions of Node.js do not report `frsize`.
 */
export function blockSizeOf(stats: { readonly bsize: number; readonly frsize?: number }): number {
  return stats.frsize ?? stats.bsize;
}
