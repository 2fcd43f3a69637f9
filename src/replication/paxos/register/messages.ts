import type { Ballot } from '../ballot.js';

/**
 * What an acceptor has accepted of a register; `accepted` is null, and so is the value, where it has nothing.
 *
 * @group Machine
 */
export interface Accepted {
  /** The ballot under which it accepted the value. */
  readonly accepted: Ballot | null;
  /** Plain data; `null` stands for a register that is not there. */
  readonly value: unknown;
  /**
   * For each proposer, the round of its last changes that are included in the value. A proposer whose request was lost
   * or refused uses it to see whether its changes still took effect. For each `client NAME`, the sequence number of its
   * last change, negative if that change failed.
   */
  readonly applied: Readonly<Record<string, number>>;
}

/** What an acceptor says that has accepted nothing. */
export const NOTHING_ACCEPTED: Accepted = { accepted: null, value: null, applied: {} };

/** A question or an answer about a register; the ballot is that of the question. @group Machine */
export interface OfRegister {
  readonly key: string;
  readonly ballot: Ballot;
}

/** Accept this value. @group Machine */
export interface Proposal extends OfRegister, Omit<Accepted, 'accepted'> {
  /** Promise this ballot at once, so that the same proposer can go on without asking (section 2.2.1). */
  readonly next: Ballot | null;
}

/** Yes: the value is accepted. @group Machine */
export interface Acceptance extends OfRegister {
  /**
   * Whether this node has proposed other changes to the register and does not know yet what became of them. `applied` will
   * tell, so the register must not be forgotten.
   */
  readonly undecided: boolean;
}

/** What an acceptor has accepted; after `prepare` also its promise. @group Machine */
export interface Report extends OfRegister, Accepted {}

/** No: a higher ballot was promised. @group Machine */
export interface Refusal extends OfRegister {
  readonly promised: Ballot;
}

/**
 * What nodes ask each other about registers, and what they answer. Many of one kind travel in one message.
 *
 * @group Machine
 */
export interface RegisterItems {
  /** What have you accepted? Without a promise. Answered by `report`. */
  read: OfRegister;
  /** Phase 1. Answered by `report` or `refused`. */
  prepare: OfRegister;
  /** Phase 2. Answered by `accepted` or `refused`. */
  accept: Proposal;
  /** Forget a register that was deleted, if that is still the last you know of it. Not answered. */
  collect: OfRegister;
  report: Report;
  accepted: Acceptance;
  refused: Refusal;
}

/** The kinds of {@link RegisterItems}. @group Machine */
export type ItemType = keyof RegisterItems;

/** Items of one kind. @group Machine */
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

/** A part of what a node has, in the order of the keys. @group Machine */
export interface Registers {
  readonly type: 'registers';
  /** That of the question. */
  readonly ballot: Ballot;
  readonly after: string;
  /** Not null when the ballot was too low: this one was seen. */
  readonly refusedBy: Ballot | null;
  /** Whether the sender takes part; one that does not has lost its journal too, or never had one. */
  readonly admitted: boolean;
  readonly registers: readonly (Accepted & { readonly key: string })[];
  /** The key after which to continue; `null` after the last part. */
  readonly next: string | null;
}

/** What nodes with registers send each other. @group Machine */
export type RegisterMessage = ItemsMessage | Recover | Registers;
