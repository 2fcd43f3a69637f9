import type { NodeId } from '../../../core/node-id.ts';
import { gauge } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/** The status fields of a node from `quorate/primary-backup` that describe its in-sync replica set. */
export interface InSyncReading {
  readonly id: NodeId;
  /** The ids of the members that are in sync. */
  readonly inSync: readonly NodeId[];
  /** How many members store each committed command. */
  readonly copies: number;
}

/**
 * Collects metrics of the in-sync set, as a node from `quorate/primary-backup` last saw it in the store. Use
 * `raftMetrics` for the node's other metrics.
 */
export function primaryBackupMetrics(node: { status(): InSyncReading }): Collector<InSyncReading> {
  return collector(
    () => node.status(),
    [
      gauge(
        'quorate_primary_backup_in_sync_members',
        'Members in sync. At 1, no backup can take over.',
        ({ inSync }) => inSync.length,
      ),
      gauge('quorate_primary_backup_is_in_sync', 'Whether this member is in sync.', ({ id, inSync }) =>
        inSync.includes(id),
      ),
      gauge('quorate_primary_backup_copies', 'Members that have each committed command.', ({ copies }) => copies),
    ],
  );
}
