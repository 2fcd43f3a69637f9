import type { RandomState } from '../../base/core/random.js';
import type { Identities } from './admission.js';
import type { ReadingState } from './reading.js';

/**
 * What the machine of every replicated log knows, whatever protocol agrees on the log. Each makes its state by one literal: one that is put
 * together from parts is a third slower in V8.
 */
export interface LogMachineState extends ReadingState, Identities {
  /** Whether enough of the others know the identity. Persistent. */
  introduced: boolean;

  /** What this member puts before all other commands if it leads and the log has none; `null` for nothing. */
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
