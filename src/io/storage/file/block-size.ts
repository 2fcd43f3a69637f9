/**
 * Returns the size in bytes of the blocks that `statfs` counts. The correct field is `frsize`, which older versions of
 * Node.js do not report. The fallback, `bsize`, is the preferred transfer size: usually the same, but 256 times larger
 * on virtiofs.
 */
export function blockSizeOf(stats: { readonly bsize: number; readonly frsize?: number }): number {
  return stats.frsize ?? stats.bsize;
}
