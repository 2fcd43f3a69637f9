import type { NodeId } from '../../base/core/node-id.js';
import type { Server } from '../../replication/consensus/leader-log/context.js';
import { blankState, type LeaderLogState } from '../../replication/consensus/leader-log/state.js';
import { resolveOptions, type PrimaryBackupOptions, type ResolvedPrimaryBackupOptions } from './options.js';
import type { EpochRecord } from './record.js';

/** The primary is the `leader`, and backups are `follower`s. A `candidate` has got an epoch from the store, and fences the others. */
export type PrimaryBackupRole = 'follower' | 'candidate' | 'leader';

/**
 * The whole state of a server, as plain data. `currentTerm` is the epoch. The fields that it adds to the log's state
 * are not persisted.
 *
 * @group Machine
 */
export interface PrimaryBackupState extends LeaderLogState {
  role: PrimaryBackupRole;
  store: StoreView;
  /** The current attempt to become the primary, if any. */
  promotion: Promotion | null;
  /** Whether it has just let a backup with a longer log go first. */
  hasDeferred: boolean;
  /** The state that only the primary keeps. */
  office: Office | null;
  /**
   * In asynchronous mode: the last entry that this server acknowledged as the primary. Kept until the server knows
   * which of those entries survive.
   */
  acknowledged: { readonly term: number; index: number } | null;
  /** Whether the state machine has applied entries that are lost. */
  mustRewind: boolean;
}

/** What a server knows of the store. It makes one request at a time. @group Machine */
export interface StoreView {
  /** As it was last read or written; `null` for none. */
  record: EpochRecord | null;
  /** Its revision; `null` before the store has answered. */
  revision: string | null;
  /** Whether the last request failed. The next one is a read then. */
  hasFailed: boolean;
  /** The request whose answer counts. */
  request: { readonly id: number; readonly isWrite: boolean } | null;
  /** How many requests were made. */
  requests: number;
  /** When to read it next. */
  readAt: number;
}

/** One attempt to become the primary. @group Machine */
export interface Promotion {
  /** What started the attempt: a silent primary, a handover, a call of `promote`, or `promote` with `force`. */
  readonly cause: 'timeout' | 'handover' | 'call' | 'force';
  /** The id of the `promote` call; 0 if there is none. */
  callId: number;
  /** It reads the record, asks the others, writes the next epoch into the record, and fences the others. */
  step: 'read' | 'poll' | 'claim' | 'fence';
  /** Who has answered the poll, and whether this server's log is as recent as theirs. */
  answers: Record<NodeId, boolean>;
  /** When to repeat what has no answer. */
  resendAt: number;
  /** When to give up on the others. */
  endAt: number;
}

/** The state that only the primary has: its record and the lag of each backup. @group Machine */
export interface Office {
  /** Its record, as the store has confirmed it. */
  record: EpochRecord;
  /**
   * The record that will replace `record`. Entries must satisfy both records, from before the write until the primary
   * knows which one the store has.
   */
  next: EpochRecord | null;
  /** Whether a write of `next` got no answer, so that it may still take place. */
  isUnsure: boolean;
  /** After the store has lost the record: the round of heartbeats that must be answered before it is written again. Else 0. */
  repairRound: number;
  lags: Record<NodeId, Lag>;
  /** When to look at the lags next. */
  reviewAt: number;
}

/** How far a backup is behind, in time. @group Machine */
export interface Lag {
  /** The end of the primary's log at the time `since`. The backup has not yet confirmed this index. */
  index: number;
  since: number;
  /** Whether the backup reached the previous `index` quickly. */
  isClose: boolean;
  /** The time until which the backup counts as gone, even if it answers. */
  goneUntil: number;
}

/** What the rules work on. */
export type Member = Server<PrimaryBackupState, ResolvedPrimaryBackupOptions>;

/**
 * The state of a server that has never run. It knows no members and waits for a primary to tell it.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function initialState(options: PrimaryBackupOptions): PrimaryBackupState {
  const store = { record: null, revision: null, hasFailed: false, request: null, requests: 0, readAt: -Infinity };
  const own = { store, promotion: null, hasDeferred: false, office: null, acknowledged: null, mustRewind: false };
  return Object.assign(blankState(resolveOptions(options)), own);
}
