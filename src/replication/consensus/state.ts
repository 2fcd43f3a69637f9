import type { RandomState } from '../../base/core/random.js';
import type { Identities } from './admission.js';
import type { ReadingState } from './reading.js';

/**
 * The state shared by the machines of all replicated logs. Each protocol builds its state as one object literal,
 * because an object assembled from parts is a third slower in V8.
 *
 * @group Machine
 */
export interface LogMachineState extends ReadingState, Identities {
  /** Whether enough of the others know the identity. Persistent. */
  introduced: boolean;

  /** The command that this member proposes first if it leads and the log has no command yet; `null` for none. */
  firstCommand?: Uint8Array | null;
  /** Highest index that the host confirmed as applied. */
  lastApplied: number;
  /** Highest index handed to the host for applying; beyond `lastApplied` while the host is at it. */
  applying: number;
  /** Whether entries for applying are being read from the journal. */
  readingForApply: boolean;
  /** The index of a snapshot that the host took and that waits for the log to be durable so far; else 0. */
  snapshotTaken: number;
  /** On leaders: whether the host was asked for a snapshot, and none is stored since. */
  snapshotAsked?: boolean;
  /** On leaders: the last entry that is committed, durable here, and applied here. */
  settledIndex: number;

  random: RandomState;
  /** Numbers the writes, from 1 in each incarnation. */
  writeCount: number;
}
