import type { NodeId } from '../../base/core/node-id.js';
import type { Identities } from './admission.js';

/*
 * A member may join under the id of one that was removed. While it catches up, its log names that former member as a voter, and so
 * may the log of a member that is far behind. Together they would be a majority of the past, without what the former member had
 * acknowledged. So a blank member notes where the cluster stood when it joined, and helps no log that ends before that to lead.
 * This holds up no election: the entry that makes it a voter comes later.
 *
 * The note is kept among the identities of journals, under the member's own id. Every version stores these and carries them through
 * checkpoints, and none reads that one.
 */

/** A position in a log. Multi-Paxos compares only chosen entries, and sets `term` to 0. */
export interface Position {
  readonly term: number;
  readonly index: number;
}

type Notes = Pick<Identities, 'acquaintances'>;

const NOTE = /^joined (\d+) (\d+)$/;

/** The term of the leader and its commit index, when it first filled the journal of this member. */
function joinedAt({ acquaintances }: Notes, id: NodeId): Position {
  return positionIn(acquaintances[id] ?? '') ?? { term: 0, index: 0 };
}

/** The note of a member that joins at this position. */
export function joiningNote({ term, index }: Position): string {
  return `joined ${term} ${index}`;
}

/** `null` for the identity of a journal. */
export function positionIn(note: string): Position | null {
  const [, term = NaN, index = NaN] = NOTE.exec(note)?.map(Number) ?? [];
  return Number.isSafeInteger(term) && Number.isSafeInteger(index) ? { term, index } : null;
}

function isBefore(one: Position, other: Position): boolean {
  return one.term === other.term ? one.index < other.index : one.term < other.term;
}

/** Whether a position lies before the one at which this member joined. Never for a founding member. */
export function isBeforeJoining(state: Notes, id: NodeId, position: Position): boolean {
  return isBefore(position, joinedAt(state, id));
}

/** Whether an entry was in the log when this member joined: if it removes the id, it is about a former member. */
export function precedesJoining(state: Notes, id: NodeId, entry: Position): boolean {
  return !isBefore(joinedAt(state, id), entry);
}

/** A leader turns to a member that has no log yet. `save` makes the note durable, if it is news. */
export function noteJoining(state: Notes, id: NodeId, leader: Position, save: (note: string) => void): void {
  if (precedesJoining(state, id, leader)) return;
  save((state.acquaintances[id] = joiningNote(leader)));
}
