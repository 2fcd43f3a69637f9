/**
 * The messages of CASPaxos, which replicates independent registers without a log. Sections refer to the paper
 * "CASPaxos: Replicated State Machines without logs".
 */
import type { Ballot } from '../ballot.ts';

/**
 * What an acceptor has accepted for a register. `accepted` and `value` are `null` if it has accepted nothing.
 *
 * @group Machine
 */
export interface Accepted {
  /** The ballot in which the acceptor accepted the value. */
  readonly accepted: Ballot | null;
  /** The register's value, as plain data; `null` if the register does not exist. */
  readonly value: unknown;
  /**
   * For each proposer, the round of its last changes that are included in the value. A proposer whose request was lost
   * or refused uses this round to see whether its changes still took effect. Under each key `client NAME`, the sequence
   * number of that client's last change, negative if that change failed.
   */
  readonly applied: Readonly<Record<string, number>>;
  /**
   * The results of the clients' last changes, oldest first. A reply without `value` equals the register's value.
   * Stored format: content that was written before version 0.4 lacks this field.
   */
  readonly replies?: readonly { readonly client: string; readonly value?: unknown }[];
}

/** The content that a ballot decides: the register's value, and the deduplication records of the applied changes. */
export type Content = Omit<Accepted, 'accepted'>;

/** Picks the content from a message or a record. */
export function contentOf({ value, applied, replies }: Content): Content {
  return replies === undefined ? { value, applied } : { value, applied, replies };
}

/** The report of an acceptor that has accepted nothing. */
export const NOTHING_ACCEPTED: Accepted = { accepted: null, value: null, applied: {} };

/** A request or an answer about one register. An answer carries the ballot of its request. */
export interface OfRegister {
  readonly key: string;
  readonly ballot: Ballot;
  /**
   * In a read or prepare request: the ballot of a value that the sender already has. An acceptor with the same value
   * echoes this ballot instead of sending the value.
   */
  readonly known?: Ballot;
  /**
   * In a prepare request of a proposer that lost to another: how long its changes have waited, in milliseconds. Nodes
   * with younger changes then pause until it has proposed.
   */
  readonly waitedMs?: number;
  /**
   * In an answer: `true` if the sender supports proposals with a `patch`, and `false` if it could not apply the patch
   * of this ballot and needs the full proposal.
   */
  readonly acceptsPatches?: boolean;
}

/** Phase 2: asks an acceptor to accept this value. */
export interface Proposal extends OfRegister, Omit<Accepted, 'accepted'> {
  /**
   * A ballot to promise at the same time, so that the proposer can skip phase 1 for its next change (section 2.2.1).
   */
  readonly next: Ballot | null;
  /**
   * Sent instead of `applied` and `replies`: their difference from the records that were accepted in the ballot `base`.
   * A pair of indexes stands for an unchanged slice of those records.
   */
  readonly patch?: {
    readonly base: Ballot;
    /** A checksum of the keys of the base's `applied`, in the sender's order. */
    readonly keysChecksum: number;
    readonly applied: readonly ({ readonly client: string; readonly value: number } | [number, number])[];
    readonly replies: readonly ({ readonly client: string; readonly value?: unknown } | [number, number])[];
  };
}

/** Phase 2: an acceptor confirms that it has accepted the value. */
export interface Acceptance extends OfRegister {
  /**
   * Whether the sender has proposed its own changes to the register and does not know their outcome yet. The sender
   * needs `applied` to find out, so the register must not be garbage-collected.
   */
  readonly undecided: boolean;
}

/** Reports an acceptor's accepted value. As the reply to `prepare`, it is also a promise. */
export interface Report extends OfRegister, Accepted {}

/** An acceptor refuses a request, because it has promised a higher ballot. */
export interface Refusal extends OfRegister {
  readonly promised: Ballot;
}

/**
 * The requests and answers about registers, by type. One message carries many items of the same type.
 *
 * @group Machine
 */
export interface RegisterItems {
  /** Asks what an acceptor has accepted, without asking for a promise. Answered by `report`. */
  read: OfRegister;
  /** Phase 1. Answered by `report` or `refused`. */
  prepare: OfRegister;
  /** Phase 2. Answered by `accepted` or `refused`. */
  accept: Proposal;
  /** Asks a node to forget a deleted register, if the deletion is the last change that it knows. Not answered. */
  collect: OfRegister;
  report: Report;
  accepted: Acceptance;
  refused: Refusal;
}

/** The kinds of {@link RegisterItems}. */
export type ItemType = keyof RegisterItems;

/** Items of one kind. */
export type ItemsMessage = {
  readonly [Type in ItemType]: { readonly type: Type; readonly items: readonly RegisterItems[Type][] };
}[ItemType];

/**
 * Sent by a node with an empty journal: asks the receiver to accept nothing below this ballot, and to send its
 * registers.
 *
 * @group Machine
 */
export interface Recover {
  readonly type: 'recover';
  readonly ballot: Ballot;
  /** The key after which to continue; empty for the beginning. */
  readonly after: string;
}

/** One part of a node's registers, in key order. Sent to a node that starts with an empty journal. */
export interface Registers {
  readonly type: 'registers';
  /** The ballot of the request. */
  readonly ballot: Ballot;
  readonly after: string;
  /** If the request's ballot was too low: the higher ballot that the sender has seen. Otherwise `null`. */
  readonly refusedBy: Ballot | null;
  /** Whether the sender takes part in the protocol. If not, the sender has lost its journal too, or never had one. */
  readonly admitted: boolean;
  readonly registers: readonly (Accepted & { readonly key: string })[];
  /** The key after which to continue; `null` after the last part. */
  readonly next: string | null;
}

/** What nodes with registers send each other. @group Machine */
export type RegisterMessage = ItemsMessage | Recover | Registers;
