import type { NodeId } from '../../core/node-id.ts';
import type { Server } from './context.ts';
import type { Configuration } from './entry.ts';

/*
 * Raft, Zab and primary-backup share the replicated log in this folder. Each term has at most one leader, which has
 * every committed entry, and appends entries of its term. Followers make their logs match the leader's log. Comments
 * cite the Raft paper and Ongaro's thesis, which describe this log best.
 *
 * The protocols differ in how a server becomes the leader, and in which servers must store an entry to commit it.
 */

/** The rules that differ between Raft, Zab and primary-backup, which share the code of the replicated log. */
export interface Protocol<ProtocolServer extends Server = Server, Message = unknown, Command = unknown> {
  /** Handles a message that is not about the log. */
  receive(server: ProtocolServer, from: NodeId, message: Message): void;
  /** Called when no leader was heard from for an election timeout. Must set the election timer again. */
  electionTimeout(server: ProtocolServer): void;
  /** Tries to become leader now: as the only voter, or in a leadership transfer. Calls `becomeLeader` on success. */
  campaign(server: ProtocolServer, isHandover: boolean): void;
  /**
   * On leaders: the highest value that a quorum has reached, such as the index to commit. Default: a majority of the
   * voters.
   */
  reached?(server: ProtocolServer, valueOf: (id: NodeId) => number): number;
  /** On leaders: whether this voter may take over in a leadership transfer. Default: yes. */
  mayLead?(server: ProtocolServer, id: NodeId): boolean;
  /** How long a leader may go without replies from a quorum before it steps down. Default: an election timeout. */
  maxSilenceMs?(server: ProtocolServer): number;
  /** On leaders: whether a membership change may proceed to this configuration now. Default: yes. */
  mayChangeTo?(server: ProtocolServer, next: Configuration): boolean;
  /** The highest index that the state machine may apply. Default: the commit index. */
  appliableIndex?(server: ProtocolServer): number;
  /** Whether the state machine may hold entries that are not committed. Default: no. */
  appliesEarly?(server: ProtocolServer): boolean;
  /** Whether a snapshot whose last entry has this term may be stored now. Default: it may. */
  mayCompact?(server: ProtocolServer, term: number): boolean;
  /** Called before the term and the vote are written, and so before any entry of a new term. */
  beforeHardState?(server: ProtocolServer): void;
  /** Handles a command that is not about the log. */
  runCommand?(server: ProtocolServer, command: Command): void;
  /** The protocol's own next deadline. */
  wakeAt?(server: ProtocolServer): number;
  /** Called when a deadline may have been reached. */
  wake?(server: ProtocolServer): void;
  /** Called after each batch of inputs, before newly committed entries are applied. */
  finishTurn?(server: ProtocolServer): void;
}
