import type { RandomState } from '../../core/random.ts';
import type { Identities } from './admission.ts';
import type { TermHistory } from './history.ts';
import type { ReadingState } from './reading.ts';

/**
 * The state shared by the machines of all replicated logs. Each protocol builds its state as one object literal,
 * because an object assembled from parts is a third slower in V8.
 *
 * @group Machine
 */
export interface LogMachineState extends ReadingState, Identities {
  /** Whether enough other members know the identity of this member's journal. Persistent. */
  introduced: boolean;

  /** The command that this member proposes first if it leads and the log has no command yet; `null` for none. */
  firstCommand?: Uint8Array | null;
  /** Highest index that the host confirmed as applied. */
  lastApplied: number;
  /** The highest index given to the host to apply. Above `lastApplied` while the host is applying entries. */
  applying: number;
  /** Whether entries are being read from the journal in order to apply them. */
  readingForApply: boolean;
  /** The index of a snapshot that the host took, while it waits for the log to be durable up to that index; else 0. */
  snapshotTaken: number;
  /** On leaders: whether the host was asked for a snapshot and has not stored one yet. */
  snapshotAsked?: boolean;
  /** On leaders: the last entry that is committed, durable here, and applied here. */
  settledIndex: number;
  /** The terms of the committed log, at least up to the snapshot. Only the node uses it. @internal */
  history?: TermHistory | undefined;

  random: RandomState;
  /** The number of the last write. Writes are numbered from 1 after each restart. */
  writeCount: number;
}
