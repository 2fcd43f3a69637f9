import type { NodeId } from '../../core/node-id.ts';
import { ENTRY_OVERHEAD_BYTES, payloadBytes } from '../../host/consensus/entry-size.ts';
import type { Membership } from '../../host/log/membership.ts';
import type { Ballot } from '../ballot.ts';

/** The fields of every entry. Index and ballot identify an entry, because a ballot has one proposal per index. */
interface EntryBase {
  /** The log index, starting at 1. Each index is an instance of single-decree Paxos. */
  readonly index: number;
  /** The ballot in which the entry was first proposed. Unchanged when a later leader proposes the entry again. */
  readonly ballot: Ballot;
}

/** A command of the state machine. @group Machine */
export interface CommandEntry extends EntryBase {
  readonly type: 'command';
  readonly data: Uint8Array;
}

/** An empty entry, which fills a gap that a former leader left. @group Machine */
export interface NoopEntry extends EntryBase {
  readonly type: 'noop';
  readonly data: null;
}

/** Sets the members for all later indexes of the log. @group Machine */
export interface MembershipEntry extends EntryBase {
  readonly type: 'membership';
  readonly data: Membership;
}

/** An entry of the log. @group Machine */
export type LogEntry = CommandEntry | NoopEntry | MembershipEntry;

/** An acceptor's vote: the entry that it accepted, and the ballot in which it accepted that entry. @group Machine */
export interface Vote {
  readonly ballot: Ballot;
  readonly entry: LogEntry;
}

/** A {@link Vote} in the journal. @group Machine */
export interface VoteRecord extends Vote {
  readonly type: 'vote';
  /**
   * The sequence number of the vote at this acceptor. The journal uses it instead of the log index, because a new vote
   * must not replace the votes for other log indexes.
   */
  readonly number: number;
  /** All entries up to this index were known to be chosen when the vote was cast. */
  readonly chosenIndex: number;
}

/** The ballots that a node stores durably, besides its votes. @group Machine */
export interface BallotsRecord {
  readonly type: 'ballots';
  /** The highest ballot that this node promised. */
  readonly promised: Ballot | null;
  /** The highest ballot that this node started. It must never be used again. */
  readonly begun: Ballot | null;
  /** All entries up to this index were known to be chosen. These entries determine the members. */
  readonly chosenIndex: number;
}

/**
 * The first record of an initial member's journal: the initial members and the identity of the journal.
 *
 * @group Machine
 */
export interface FoundingRecord {
  readonly type: 'founding';
  readonly membership: Membership;
  /** The identity of the journal, by which the others detect a member that lost its journal. */
  readonly identity: string;
  /** Whether the member takes part without first checking with the other members. */
  readonly admitted: boolean;
}

/** Records that all other members know this initial member's journal. @group Machine */
export interface IntroducedRecord {
  readonly type: 'introduced';
}

/** Records the journal identity of another initial member. @group Machine */
export interface AcquaintanceRecord {
  readonly type: 'acquaintance';
  readonly member: NodeId;
  readonly identity: string;
}

/** What a node makes durable. @group Machine */
export type MultiPaxosRecord = VoteRecord | BallotsRecord | FoundingRecord | IntroducedRecord | AcquaintanceRecord;

/** The size of an entry as limits count it, in bytes: a command's data plus a fixed overhead. */
export function entryBytes(entry: LogEntry): number {
  return entry.type === 'command' ? payloadBytes(entry.data) : ENTRY_OVERHEAD_BYTES;
}

/** The total size of entries, as byte limits count it. */
export function entriesBytes(entries: readonly LogEntry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entryBytes(entries[i]!);
  return bytes;
}
