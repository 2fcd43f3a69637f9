import { statfsSync } from 'node:fs';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import { internalsOf, type DiskUsage } from '../../../host/log/node-internals.ts';
import { capacityOf, NEARLY_FULL } from '../capacity.ts';

/**
 * This much free space is enough on a disk of any size. A percentage alone would report a large disk as nearly full too
 * early.
 */
const AMPLE_BYTES = 5 * 1024 ** 3;

/** Adds the disk that holds a member's directory to the resources whose capacity the member monitors. */
export function addDiskGauge(replica: { readonly node: object }, directory: string): void {
  const internals = internalsOf(replica.node);
  const remedy = `enlarge the volume or free space on it, for example with quorate stream trim ${seeRecoveryGuide('full-disk')}`;
  internals.measureDisk = () => measureDiskUsage(directory);
  capacityOf(replica).add(() => {
    const disk = measureDiskUsage(directory);
    if (disk === null) return null;
    const reserve = internals.diskGuard?.reserveOf(disk) ?? 0;
    // Warn at 80 % usage, or later on a large disk, but always well before free space falls to the node's disk reserve.
    const minFreeBytes = Math.max(Math.min((1 - NEARLY_FULL) * disk.limit, AMPLE_BYTES), 2 * reserve);
    return { resource: 'disk', ...disk, isNearlyFull: disk.limit - disk.used < minFreeBytes, remedy };
  });
}

/** Measures the disk's usage. As in `df`, blocks that are reserved for root count as neither used nor free. */
function measureDiskUsage(directory: string): DiskUsage | null {
  try {
    const stats = statfsSync(directory);
    const { blocks, bfree, bavail } = stats;
    const used = (blocks - bfree) * stats.frsize;
    return blocks > 0 ? { used, limit: used + bavail * stats.frsize } : null;
  } catch {
    return null; // some file systems report no usage, and the journal reports a broken disk itself
  }
}
