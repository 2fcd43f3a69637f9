import type { NodeId } from '../../core/node-id.ts';
import type { Position } from '../../host/consensus/joining.ts';
import type { Server } from '../../raft/leader-log/context.ts';
import { blankState, type LeaderLogState } from '../../raft/leader-log/state.ts';
import { resolveOptions, type PrimaryBackupOptions, type ResolvedPrimaryBackupOptions } from './options.ts';
import type { EpochRecord } from './record.ts';

/**
 * The role of a server. The primary is the `leader`, and backups are `follower`s. A `candidate` has got an epoch from
 * the store, and is fencing the other members.
 */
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
  /** Whether this server has already let a backup with a longer log try first. It does so only once per failover. */
  hasDeferred: boolean;
  /** The latest entry that another member has reported as committed. This server does not lead without that entry. */
  reported?: Position & { readonly by: NodeId };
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

/** A server's view of the store. The server makes one request to the store at a time. */
export interface StoreView {
  /** The record as it was last read or written; `null` if no record is known. */
  record: EpochRecord | null;
  /** Set while the store has an older record than it had before, or none: the newest record that this server saw. */
  lost?: EpochRecord;
  /** The record's revision; `null` before the store has answered. */
  revision: string | null;
  /** Whether the last request failed. If so, the next request is a read. */
  hasFailed: boolean;
  /** The pending request. Answers to other requests are ignored. */
  request: { readonly id: number; readonly isWrite: boolean } | null;
  /** How many requests this server has sent to the store. */
  requests: number;
  /** When to read the record next. */
  readAt: number;
}

/** One attempt to become the primary. */
export interface Promotion {
  /** What started the attempt: a silent primary, a handover, a call of `promote`, or `promote` with `force`. */
  readonly cause: 'timeout' | 'handover' | 'call' | 'force';
  /** The id of the `promote` call; 0 if there is none. */
  callId: number;
  /**
   * The current step. In order: `read` the record, `poll` the other members, `claim` the next epoch in the record, and
   * `fence` the other members.
   */
  step: 'read' | 'poll' | 'claim' | 'fence';
  /** For each member that answered the poll: whether this server's log is at least as recent as that member's log. */
  answers: Record<NodeId, boolean>;
  /** When to resend the request to members that have not answered. */
  resendAt: number;
  /** When the attempt fails if too few members have agreed. */
  endAt: number;
  /** Whether the poll was extended because this server was paused. That happens at most once per attempt. */
  isExtended?: boolean;
}

/** The state that only the primary has: its record and the lag of each backup. */
export interface Office {
  /** The primary's record, as the store has confirmed it. */
  record: EpochRecord;
  /**
   * The record that will replace `record`. Entries must satisfy both records, from before the write until the primary
   * knows which one the store has.
   */
  next: EpochRecord | null;
  /** Whether a write of `next` to the store has an unknown outcome, so that it may still be applied. */
  isUnsure: boolean;
  /**
   * After the store has lost the record: the heartbeat round that must be answered before the primary writes the record
   * again. Otherwise 0.
   */
  repairRound: number;
  lags: Record<NodeId, Lag>;
  /** When the primary next checks the lag of its backups. */
  reviewAt: number;
}

/** The primary's record of how long a backup has been behind. */
export interface Lag {
  /** The end of the primary's log at the time `since`. The backup has not yet confirmed this index. */
  index: number;
  since: number;
  /** Whether the backup confirmed the previous `index` within half of `maxLagMs`. */
  isClose: boolean;
  /** The time until which the backup counts as gone, even if it answers. */
  goneUntil: number;
}

/** The server object on which the protocol's rules operate. */
export type PrimaryBackupServer = Server<PrimaryBackupState, ResolvedPrimaryBackupOptions>;

/**
 * Returns the state of a server that has never run. The server knows no members, and waits for a primary to send the
 * list of members.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function initialState(options: PrimaryBackupOptions): PrimaryBackupState {
  const store = { record: null, revision: null, hasFailed: false, request: null, requests: 0, readAt: -Infinity };
  const failoverState = {
    store,
    promotion: null,
    hasDeferred: false,
    office: null,
    acknowledged: null,
    mustRewind: false,
  };
  return Object.assign(blankState(resolveOptions(options)), failoverState);
}
