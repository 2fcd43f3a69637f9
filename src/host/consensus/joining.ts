import type { NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';
import type { MarkerState } from '../log/markers.ts';

/*
 * A new member may join under the id of a removed member. While the new member catches up, its log lists that id as a
 * voter, and so may the log of a member that lags far behind. Together they could form a majority of an old
 * configuration, without the entries that the removed member had acknowledged. So a member with an empty log records
 * the cluster's log position when it joins, and supports no candidate whose log ends before that position. This blocks
 * no election, because the entry that makes the new member a voter comes later in the log.
 */

/** A position in a log. Multi-Paxos compares only chosen entries, and sets `term` to 0. */
export interface Position {
  readonly term: number;
  readonly index: number;
}

/**
 * A join position as it is stored under the member's own id in `acquaintances`. A leader's message that allows a member
 * to rejoin carries it too, in place of a journal identity.
 */
export function encodeJoinPosition({ term, index }: Position): string {
  return `joined ${term} ${index}`;
}

/** Returns `null` for any other string, such as a journal identity. */
export function decodeJoinPosition(text = ''): Position | null {
  const match = /^joined (\d+) (\d+)$/.exec(text);
  const term = Number(match?.[1]);
  const index = Number(match?.[2]);
  return isCount(term) && isCount(index) ? { term, index } : null;
}

/** This member's join position: the leader's term and commit index when it first replicated to this member. */
function joinPosition(state: MarkerState, id: NodeId): Position {
  return decodeJoinPosition(state.acquaintances[id]) ?? { term: 0, index: 0 };
}

/** Whether a log that ends at `a` is less up-to-date than a log that ends at `b`. */
export function isBefore(a: Position, b: Position): boolean {
  return a.term === b.term ? a.index < b.index : a.term < b.term;
}

/** Whether `position` is before the position at which this member joined. Always false for an initial member. */
export function isBeforeJoining(state: MarkerState, id: NodeId, position: Position): boolean {
  return isBefore(position, joinPosition(state, id));
}

/**
 * Whether an entry was already in the log when this member joined. If such an entry removes this member's id, it refers
 * to a former member.
 */
export function existedAtJoin(state: MarkerState, id: NodeId, entry: Position): boolean {
  return !isBefore(joinPosition(state, id), entry);
}

/**
 * Records the leader's log position as this member's join position, unless a later one is already recorded. Called when
 * a leader contacts a member whose log is empty. `save` persists the encoded position, which the marker record carries
 * in its `identity` field.
 */
export function recordJoinPosition(
  state: MarkerState,
  id: NodeId,
  leader: Position,
  save: (encoded: string) => void,
): void {
  if (existedAtJoin(state, id, leader)) return;
  save((state.acquaintances[id] = encodeJoinPosition(leader)));
}
