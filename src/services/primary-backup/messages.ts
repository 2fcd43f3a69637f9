/**
 * The messages, commands and outputs of the primary-backup protocol. An epoch is one primary's tenure. "The record" is
 * the entry in the coordination store that names the current epoch, its primary and the in-sync members.
 */
import { count, parseFields, bool, type ParsersByType } from '../../core/fields.ts';
import type { Position } from '../../host/consensus/joining.ts';
import type { LeaderLogCommand, LeaderLogOutput } from '../../raft/leader-log/commands.ts';
import type { LeaderLogMessage } from '../../raft/leader-log/messages.ts';
import { parseLogMessage } from '../../raft/leader-log/parse.ts';
import { parsePosition, type EpochRecord } from './record.ts';
import type { PrimaryBackupRole } from './state.ts';

/** A message between a primary and its backups. `term` is the epoch. @group Machine */
export type PrimaryBackupMessage = FailoverMessage | LeaderLogMessage;

/** The messages of a failover. */
export type FailoverMessage =
  /** Asks whether the receiver would follow the sender. Changes nothing at the receiver. */
  | { readonly type: 'poll'; readonly id: number; readonly lastLogTerm: number; readonly lastLogIndex: number }
  /**
   * `granted`: the requester's log is at least as recent as the sender's. `hearsPrimary`: the sender is the primary, or
   * is in contact with one.
   */
  | {
      readonly type: 'pollReply';
      readonly id: number;
      readonly granted: boolean;
      readonly hearsPrimary: boolean;
      readonly isPrimary: boolean;
      /** In a refusal: the last entry that the sender knows to be committed. */
      readonly committed?: Position;
    }
  /** The store has given this epoch to the sender: reject messages from earlier epochs. */
  | { readonly type: 'fence'; readonly term: number; readonly lastLogTerm: number; readonly lastLogIndex: number }
  /** The sender has persisted this epoch. Says whether the requester's log is as recent as its own. */
  | { readonly type: 'fenceReply'; readonly term: number; readonly granted: boolean }
  /** A backup is being stopped, so the primary need not wait for it. */
  | { readonly type: 'leaving' };

/** The input from the local host to the machine: requests, and answers to the machine's outputs. @group Machine */
export type PrimaryBackupCommand = FailoverCommand | LeaderLogCommand;

/**
 * The commands for failover, as opposed to those for the log. Revisions are the store's revisions as strings; `'0'`
 * while there is no record.
 *
 * @group Machine
 */
export type FailoverCommand =
  /** Become the primary; with `force`, even if writes are lost. Answered by `promoted` or `notPromoted`. */
  | { readonly type: 'promote'; readonly id: number; readonly force: boolean }
  /** Tell the primary that this backup is being stopped. Answered by `left`. */
  | { readonly type: 'leave'; readonly id: number }
  /** Answers `readRecord` and `writeRecord`: what the store has. */
  | { readonly type: 'record'; readonly id: number; readonly record: EpochRecord | null; readonly revision: string }
  /** Reports that `readRecord` or `writeRecord` failed. After `unknown` the write may take place at any later time. */
  | { readonly type: 'recordFailed'; readonly id: number; readonly outcome: 'conflict' | 'failed' | 'unknown' };

/** An output of the machine: a decision, or a request to its host. @group Machine */
export type PrimaryBackupOutput = FailoverOutput | LeaderLogOutput<PrimaryBackupRole>;

/** The outputs for failover, as opposed to those for the log. */
export type FailoverOutput =
  /** Read the record. The host must answer, even if the read fails. */
  | { readonly type: 'readRecord'; readonly id: number }
  /** Write the record if the store has this revision of it. The host must answer. */
  | { readonly type: 'writeRecord'; readonly id: number; readonly record: EpochRecord; readonly ifRevision: string }
  /** The in-sync set in the store has changed. */
  | { readonly type: 'inSync'; readonly members: readonly string[] }
  | { readonly type: 'promoted' | 'left'; readonly id: number }
  | { readonly type: 'notPromoted'; readonly id: number; readonly obstacle: Obstacle }
  /** Asynchronous mode: entries that this server may have acknowledged as the primary are lost. */
  | { readonly type: 'lostRange'; readonly range: LostRange }
  /** The state machine has applied entries that were lost. Nothing more is applied until the server restarts. */
  | { readonly type: 'rewind' };

/** Entries that a primary may have acknowledged, and that the next primary did not have. */
export interface LostRange {
  /** The epoch of the primary that wrote the lost entries. */
  readonly epoch: number;
  /** The first lost index. */
  readonly from: number;
  /** The last lost index. */
  readonly to: number;
}

/**
 * The reason why a server cannot become the primary.
 *
 * - `store`: the store did not answer;
 * - `noRecord`: the store has no record though the cluster has run, or an outdated record;
 * - `notInSync`: the server is not in the record's in-sync set;
 * - `oldCopy`: its log ends before the position in the record;
 * - `behind`: other members have more entries;
 * - `tooFew`: too few others answer;
 * - `primaryAlive`: the primary answers;
 * - `busy`: it is receiving a snapshot, its disk hangs, or another call promotes it;
 * - `notVoter`: it is a learner, or not a member;
 * - `overtaken`: another server claimed a newer epoch first, or the silent primary was heard again.
 *
 * @group Machine
 */
export type Obstacle =
  | 'store'
  | 'noRecord'
  | 'notInSync'
  | 'oldCopy'
  | 'behind'
  | 'tooFew'
  | 'primaryAlive'
  | 'busy'
  | 'notVoter'
  | 'overtaken';

type RequiredFields<Message> = Message extends unknown ? Omit<Message, 'committed'> : never;

const PARSERS: ParsersByType<RequiredFields<FailoverMessage>> = {
  poll: { id: count, lastLogTerm: count, lastLogIndex: count },
  pollReply: { id: count, granted: bool, hearsPrimary: bool, isPrimary: bool },
  fence: { term: count, lastLogTerm: count, lastLogIndex: count },
  fenceReply: { term: count, granted: bool },
  leaving: {},
};

/**
 * Parses an untrusted value into a new message, dropping unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parseMessage(value: unknown): PrimaryBackupMessage | undefined {
  const message = parseLogMessage<RequiredFields<FailoverMessage>>(value, PARSERS);
  if (message?.type !== 'pollReply') return message;
  return { ...message, ...parseFields<{ committed: Position }>(value, { committed: parsePosition }) };
}
