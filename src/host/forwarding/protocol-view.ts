/** What forwarding needs to know about a node and its protocol. */
import type { NodeId } from '../../core/node-id.ts';
import type { Position } from '../consensus/joining.ts';
import type { AnyEntry, AppliedLog } from '../log/applied-log.ts';
import type { ResolvedLogNodeOptions } from '../log/log-options.ts';

/** A live view of the protocol's state. */
export interface LeaderView {
  readonly role: string;
  readonly leader: NodeId | null;
  /** The term of `leader`. A server leads in higher terms after a restart. */
  readonly currentTerm: number;
  readonly commitIndex: number;
  /** When a leader was last heard from. */
  readonly leaderContact: number;
}

/** The options of a node that forwarding uses. */
export interface ForwardingOptions extends Pick<
  ResolvedLogNodeOptions<unknown>,
  'transport' | 'group' | 'clock' | 'callTimeoutMs' | 'onError' | 'log' | 'reporter'
> {
  readonly forwardProposals: boolean;
  readonly tuning: {
    readonly id: NodeId;
    readonly electionTimeoutMs: number;
    readonly heartbeatIntervalMs: number;
    readonly maxPendingReads: number;
    readonly maxInflightBytes: number;
    readonly maxUncommittedBytes: number;
  };
}

/**
 * Identifies an entry in all logs of a cluster. A term of Raft or Zab has one leader. In Multi-Paxos the term is the
 * round of the ballot that first proposed the entry, and two proposers can lead in the same round.
 */
export interface EntryPosition extends Position {
  /** Set only where the term does not determine the leader. */
  readonly proposer?: NodeId | undefined;
}

/** Returns a key that is equal for the entries of one leader in one term. */
export function originOf({ term, proposer }: EntryPosition): number | string {
  return proposer === undefined ? term : `${term} ${proposer}`;
}

/** The parts of the local log that settle forwarded proposals. */
export type LocalLog<Result> = Pick<
  AppliedLog<never, AnyEntry, Result>,
  'index' | 'checkCommand' | 'checkSize' | 'onResults'
>;

/** What a follower's forwarded proposals need to know about its protocol. */
export interface ProtocolView {
  readonly state: LeaderView;
  readonly removal: { readonly isRemoved: boolean };
  /**
   * Returns the ballot that first proposed an entry. Ballots need not rise along a log. Without this method, each entry
   * has a `term`, and terms never decrease along a log.
   */
  ballotOf?(entry: AnyEntry): { readonly round: number; readonly proposer: NodeId };
}
