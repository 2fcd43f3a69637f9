import type { NodeId } from '../../../base/core/node-id.js';
import { ENTRY_OVERHEAD_BYTES, payloadBytes } from '../../consensus/entry-size.js';
import type { Membership } from '../../log/membership.js';
import type { Ballot } from '../ballot.js';

/** What every entry has. Index and ballot name it: a proposer proposes one value for a place in the log in a ballot. */
interface EntryBase {
  /** Its place in the log, from 1: an instance of single-decree Paxos. */
  readonly index: number;
  /** The ballot in which it was first proposed. Later leaders that find it propose it again, in theirs. */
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

/** Sets the members for all later places in the log. @group Machine */
export interface MembershipEntry extends EntryBase {
  readonly type: 'membership';
  readonly data: Membership;
}

/** A value of the log. @group Machine */
export type LogEntry = CommandEntry | NoopEntry | MembershipEntry;

/** An acceptor's vote. The value that it accepted, and the ballot in which it did. @group Machine */
export interface Vote {
  readonly ballot: Ballot;
  readonly entry: LogEntry;
}

/** A {@link Vote} in the journal. @group Machine */
export interface VoteRecord extends Vote {
  readonly type: 'vote';
  /** Counts the votes of an acceptor: the index in the journal, since a later vote does not undo those for other places. */
  readonly number: number;
  /** Everything up to here was known to be chosen. */
  readonly chosenIndex: number;
}

/** What a node must not forget besides its votes. @group Machine */
export interface BallotsRecord {
  readonly type: 'ballots';
  /** The highest one that it promised. */
  readonly promised: Ballot | null;
  /** The highest one that it began itself: never to be used again. */
  readonly begun: Ballot | null;
  /** Everything up to here was known to be chosen: with it, who the members are. */
  readonly chosenIndex: number;
}

/**
 * A founding member's journal begins: who the members are before the log says otherwise, and the name of the journal.
 *
 * @group Machine
 */
export interface FoundingRecord {
  readonly type: 'founding';
  readonly membership: Membership;
  /** Names the journal, so that a member that lost its own is found out. */
  readonly identity: string;
  /** Whether it takes part without asking the others first. */
  readonly admitted: boolean;
}

/** Records that all other members know this founding member's journal. @group Machine */
export interface IntroducedRecord {
  readonly type: 'introduced';
}

/** Records the journal identity of another founding member. @group Machine */
export interface AcquaintanceRecord {
  readonly type: 'acquaintance';
  readonly member: NodeId;
  readonly identity: string;
}

/** What a node makes durable. @group Machine */
export type MultiPaxosRecord = VoteRecord | BallotsRecord | FoundingRecord | IntroducedRecord | AcquaintanceRecord;

/** What an entry counts for in limits, in bytes: its data and something for the rest. */
export function entryBytes(entry: LogEntry): number {
  return entry.type === 'command' ? payloadBytes(entry.data) : ENTRY_OVERHEAD_BYTES;
}
