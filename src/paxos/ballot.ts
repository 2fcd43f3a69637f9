import { isNodeId, type NodeId } from '../core/node-id.ts';

/**
 * Identifies one attempt to get a value chosen ("The Part-Time Parliament", section 2.1). Totally ordered, first
 * by round, then by proposer: two proposers therefore never use the same ballot.
 */
export interface Ballot {
  /** The round number, starting at 1. */
  readonly round: number;
  readonly proposer: NodeId;
}

/**
 * Positive when `a` is higher than `b`, negative when `a` is lower, 0 for the same ballot. `null` (no ballot) is
 * lowest.
 *
 * @group Inner
 */
export function compareBallots(a: Ballot | null, b: Ballot | null): number {
  if (a === b) return 0;
  if (a === null) return -1;
  if (b === null) return 1;
  return a.round - b.round || (a.proposer < b.proposer ? -1 : Number(a.proposer > b.proposer));
}

/**
 * Returns the proposer's lowest ballot that is higher than all the given ones. Returns `null` if there is none, which
 * only a forged message can cause; nothing may be proposed after that.
 *
 * @group Inner
 */
export function ballotAbove(proposer: NodeId, ...others: readonly (Ballot | null)[]): Ballot | null {
  let highest = 0;
  for (const ballot of others) if (ballot !== null && ballot.round > highest) highest = ballot.round;
  return highest < Number.MAX_SAFE_INTEGER ? { round: highest + 1, proposer } : null;
}

/** Like {@link parseBallot}, but also accepts `null`, which means no ballot. */
export function parseBallotOrNone(value: unknown): Ballot | null | undefined {
  return value === null ? null : parseBallot(value);
}

/** Parses an untrusted value into a new ballot. Returns `undefined` if it is not a valid ballot. */
export function parseBallot(value: unknown): Ballot | undefined {
  const { round, proposer } = Object(value) as Record<string, unknown>;
  if (!Number.isSafeInteger(round) || (round as number) < 1 || !isNodeId(proposer)) return undefined;
  return { round: round as number, proposer };
}
