import type { NodeId } from '../../../base/core/node-id.js';
import type { Ballot } from '../ballot.js';
import type { Proposal } from './acceptor.js';

/** Phase 1 (a): a proposer asks for a promise. @group Machine */
export interface Prepare {
  readonly type: 'prepare';
  readonly ballot: Ballot;
}

/** Phase 1 (b): the promise, with what the acceptor had accepted. @group Machine */
export interface PromiseReply {
  readonly type: 'promise';
  readonly ballot: Ballot;
  readonly accepted: Proposal | null;
}

/** Phase 2 (a): a proposer asks acceptors to accept its proposal. @group Machine */
export interface Accept extends Proposal {
  readonly type: 'accept';
}

/** Phase 2 (b): the acceptor has accepted. @group Machine */
export interface Accepted {
  readonly type: 'accepted';
  readonly ballot: Ballot | null;
}

/** An acceptor takes part in no ballot below the one that it has promised. @group Machine */
export interface Refused {
  readonly type: 'refused';
  /** The ballot that is refused. */
  readonly ballot: Ballot | null;
  readonly promised: Ballot | null;
}

/**
 * A value is chosen: what the distinguished learner tells the others (section 2.3), and all that is left to say.
 *
 * @group Machine
 */
export interface Chosen {
  readonly type: 'chosen';
  readonly value: Uint8Array;
}

/** A node that does not know what is chosen asks, and says which journal it has. @group Machine */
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
  /** The identity that was told. */
  readonly identity: string;
  /** The one that was told first. */
  readonly known: string;
}

/** What nodes of one decree send each other. @group Machine */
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

/** What a machine tells its host. @group Machine */
export type PaxosOutput =
  /** The value that is chosen, once and for all. */
  | { readonly type: 'chosen'; readonly value: Uint8Array }
  /** `by` knows this node with another journal: it neither votes nor proposes, but still learns what is chosen. */
  | { readonly type: 'denied'; readonly by: NodeId };

/** What must be durable. @group Machine */
export type PaxosRecord =
  | { readonly type: 'promised'; readonly ballot: Ballot }
  | { readonly type: 'accepted'; readonly ballot: Ballot | null; readonly value: Uint8Array }
  | { readonly type: 'chosen'; readonly value: Uint8Array }
  /** Whose journal this is: the first record of each, and again when the node is admitted or denied. */
  | { readonly type: 'identity'; readonly identity: string; readonly admitted: boolean }
  /** The identity with which another node introduced itself first. */
  | { readonly type: 'introduced'; readonly member: NodeId; readonly identity: string };
