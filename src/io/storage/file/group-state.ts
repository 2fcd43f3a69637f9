import type { CheckpointFile } from './checkpoint-file.js';
import { EntryTable } from './entry-table.js';

/** What is kept in memory of one group. */
export class GroupState {
  readonly name: string;
  /** The durable log entries. */
  readonly entries = new EntryTable();
  /** The durable records that are no entries and that no checkpoint has superseded, numbered in their order. */
  readonly loose = new EntryTable();
  /** The highest index that the next entry may have, appends under way included; Infinity when any will do. */
  next = 1;
  /** Like {@link GroupState.next} while one call is checked, before any of its records is taken. */
  proposedNext = 1;
  /** Position of the newest log entry, appends under way included; -1 when this journal object has seen none. */
  lastEntryPosition = -1;
  /** Bytes of records that are not durable yet. */
  queuedBytes = 0;
  /** Why records of this turn were refused for want of room; then those behind them are, too. */
  refusal: Error | undefined;
  checkpoint: CheckpointFile | undefined;
  /** Whether a checkpoint of the group is being written. */
  checkpointing = false;
  /** See `Journal.wantedCheckpoint`. */
  wantedCheckpoint: { readonly keepFrom: number } | null = null;

  constructor(name: string) {
    this.name = name;
  }

  /** Records before this position that are no entries were superseded by the checkpoint. */
  get boundary(): number {
    return this.checkpoint?.facts.boundary ?? 0;
  }
}
