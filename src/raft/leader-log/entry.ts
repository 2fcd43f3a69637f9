import type { NodeId } from '../../core/node-id.ts';
import { ENTRY_OVERHEAD_BYTES, payloadBytes } from '../../host/consensus/entry-size.ts';
import type { Member } from '../../host/driver/members.ts';

export type { Member };

/** The members of the cluster. Each list is in ascending order of id. */
export interface Configuration {
  /** The members that vote and are counted. */
  readonly voters: readonly Member[];
  /**
   * During joint consensus (Raft paper, section 6): the previous voters. A majority of them is needed as well as a
   * majority of `voters`. Otherwise empty.
   */
  readonly outgoing: readonly Member[];
  /**
   * Members that get the log and do not vote. None of them is in `voters`; a voter that is being demoted is also in
   * `outgoing`.
   */
  readonly learners: readonly Member[];
}

/**
 * One entry of the replicated log. All kinds have the same fields, so that the JavaScript engine sees one object shape.
 *
 * - `command`: bytes for the state machine;
 * - `noop`: what a new leader appends so that it can commit (section 8 of the paper);
 * - `configuration`: the members of the cluster from this entry on.
 *
 * @group Machine
 */
export type Entry = CommandEntry | NoopEntry | ConfigurationEntry;

/** An {@link Entry} for the state machine. @group Machine */
export interface CommandEntry {
  readonly type: 'command';
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

/** An {@link Entry} without content. @group Machine */
export interface NoopEntry {
  readonly type: 'noop';
  readonly index: number;
  readonly term: number;
  readonly data: null;
}

/** An {@link Entry} that lists the members of the cluster. @group Machine */
export interface ConfigurationEntry {
  readonly type: 'configuration';
  readonly index: number;
  readonly term: number;
  readonly data: Configuration;
}

/**
 * A server's current term and its vote in that term. They share one record, so they are written atomically.
 *
 * @group Machine
 */
export interface HardState {
  readonly type: 'hardState';
  readonly term: number;
  readonly votedFor: NodeId | null;
}

/**
 * Identifies a journal, so that the other members notice when a member returns with a different journal.
 *
 * @group Machine
 */
export interface Identity {
  readonly type: 'identity';
  /** A random id, chosen when the journal was created. */
  readonly identity: string;
  /** Whether the server takes part in the protocol. */
  readonly admitted: boolean;
  /** Whether enough other members know the identity. */
  readonly introduced: boolean;
  /** Set for the first member of a cluster that was bootstrapped from a backup, until it has started. */
  readonly restored?: true;
}

/** A record of the identity of another member's journal, as that member announced it. */
export interface Introduced {
  readonly type: 'introduced';
  readonly member: NodeId;
  readonly identity: string;
}

/**
 * What a server makes durable: log entries, its term and vote, and the identities of the members' journals.
 *
 * @group Machine
 */
export type LeaderLogRecord = Entry | HardState | Identity | Introduced;

/** Whether a record is an entry of the log. @group Inner */
export function isEntry(record: LeaderLogRecord): record is Entry {
  return 'index' in record;
}

/** The size of an entry, as byte limits count it. */
export function entryBytes({ type, data }: Entry): number {
  if (type === 'command') return payloadBytes(data);
  return ENTRY_OVERHEAD_BYTES + (type === 'noop' ? 0 : configurationBytes(data));
}

/**
 * The bytes of a configuration that count towards size limits. Every message already reserves 1 KiB, so only the excess
 * counts. A configuration exceeds 1 KiB only with many members or long addresses.
 */
export function configurationBytes(configuration: Configuration): number {
  return Math.max(0, JSON.stringify(configuration).length - 1024);
}

/** Whether the entries have consecutive indexes after `prevLogIndex`, and terms that never decrease. */
export function areConsecutive(entries: readonly Entry[], prevLogIndex: number, prevLogTerm: number): boolean {
  let term = prevLogTerm;
  return entries.every((entry, i) => {
    const isInOrder = entry.index === prevLogIndex + 1 + i && entry.term >= term;
    term = entry.term;
    return isInOrder;
  });
}

/** The total size of entries, as byte limits count it. */
export function entriesBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entryBytes(entries[i]!);
  return bytes;
}
