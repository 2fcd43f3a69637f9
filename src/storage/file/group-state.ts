import type { CheckpointFile } from './checkpoint-file.ts';
import { EntryTable } from './entry-table.ts';
import type { ProtectedRange } from './protection.ts';

/**
 * The in-memory state of one group, which is one of the logs that share a file journal. Positions are byte offsets in
 * the journal.
 */
export class GroupState {
  readonly name: string;
  /** The durable log entries. */
  readonly entries = new EntryTable();
  /**
   * The durable records that are not log entries (index 0, such as votes) and that no checkpoint has superseded,
   * numbered in append order.
   */
  readonly unindexed = new EntryTable();
  /** The protections of the records on the disk, live or not, in append order. */
  ranges: ProtectedRange[] = [];
  /** The highest index allowed for the next entry, counting appends in flight; Infinity if any index is allowed. */
  next = 1;
  /** The tentative value of {@link GroupState.next} while an append is being validated. */
  proposedNext = 1;
  /** The position of the newest log entry, counting appends in flight; -1 if this journal instance has seen none. */
  lastEntryPosition = -1;
  /** Bytes of records that are not durable yet. */
  queuedBytes = 0;
  /** Set when an append exceeded the queue quota. Later appends in the same turn are rejected with this error too. */
  quotaError: Error | undefined;
  checkpoint: CheckpointFile | undefined;
  /** Whether a checkpoint of the group is being written. */
  checkpointing = false;
  /** See `Journal.wantedCheckpoint`. */
  wantedCheckpoint: { readonly keepFrom: number } | null = null;

  constructor(name: string) {
    this.name = name;
  }

  /** The checkpoint supersedes records with index 0 before this position. */
  get boundary(): number {
    return this.checkpoint?.footer.boundary ?? 0;
  }
}
