import type { NodeId } from '../../core/node-id.ts';
import type { Ballot } from '../ballot.ts';
import type { Proposal } from './acceptor.ts';

/** Phase 1 (a): a proposer asks for a promise. */
export interface Prepare {
  readonly type: 'prepare';
  readonly ballot: Ballot;
}

/** Phase 1 (b): the promise, with what the acceptor had accepted. */
export interface PromiseReply {
  readonly type: 'promise';
  readonly ballot: Ballot;
  readonly accepted: Proposal | null;
}

/** Phase 2 (a): a proposer asks acceptors to accept its proposal. @group Machine */
export interface Accept extends Proposal {
  readonly type: 'accept';
}

/** Phase 2 (b): the acceptor has accepted the proposal. */
export interface Accepted {
  readonly type: 'accepted';
  readonly ballot: Ballot | null;
}

/** An acceptor refuses a ballot that is lower than the ballot it has promised. */
export interface Refused {
  readonly type: 'refused';
  /** The ballot that is refused. */
  readonly ballot: Ballot | null;
  readonly promised: Ballot | null;
}

/**
 * Announces the chosen value. The proposer that counted the votes sends it to the other nodes ("Paxos Made Simple",
 * section 2.3).
 *
 * @group Machine
 */
export interface Chosen {
  readonly type: 'chosen';
  readonly value: Uint8Array;
}

/** Asks which value is chosen, and announces the identity of the sender's journal. */
export interface Inquiry {
  readonly type: 'inquiry';
  readonly identity: string;
}

/**
 * Says that the sender knows no chosen value, and which journal identity it has recorded for the receiver.
 *
 * @group Machine
 */
export interface InquiryReply {
  readonly type: 'inquiryReply';
  /** The journal identity in the inquiry. */
  readonly identity: string;
  /** The first journal identity that the sender ever received from the inquiring node. */
  readonly known: string;
}

/** The messages that the nodes of single-decree Paxos send each other. @group Machine */
export type PaxosMessage = Prepare | PromiseReply | Accept | Accepted | Refused | Chosen | Inquiry | InquiryReply;

/**
 * Asks that this value be chosen. A {@link PaxosOutput} reports the chosen value, which may be another one.
 *
 * @group Machine
 */
export interface PaxosCommand {
  readonly type: 'propose';
  readonly value: Uint8Array;
}

/** The outputs of a single-decree Paxos machine. @group Machine */
export type PaxosOutput =
  /** The value that is chosen, once and for all. */
  | { readonly type: 'chosen'; readonly value: Uint8Array }
  /**
   * The member `by` remembers a different journal for this node. This node neither votes nor proposes, but still learns
   * the chosen value.
   */
  | { readonly type: 'denied'; readonly by: NodeId };

/** What a node of single-decree Paxos stores in its journal. @group Machine */
export type PaxosRecord =
  | { readonly type: 'promised'; readonly ballot: Ballot }
  | { readonly type: 'accepted'; readonly ballot: Ballot | null; readonly value: Uint8Array }
  | { readonly type: 'chosen'; readonly value: Uint8Array }
  /** The identity of this journal. The first record; written again when the node is admitted or denied. */
  | { readonly type: 'identity'; readonly identity: string; readonly admitted: boolean }
  /** The first journal identity that another node announced. */
  | { readonly type: 'introduced'; readonly member: NodeId; readonly identity: string };
