import type { NodeId } from '../../core/node-id.ts';
import { existedAtJoin } from '../../host/consensus/joining.ts';
import type { LeaderView } from '../../host/forwarding/protocol-view.ts';
import { currentMembership, type MultiPaxosState } from './state.ts';

/** Presents the state to forwarding, in which the round of the leader's ballot serves as the term. */
export function leaderViewOf(state: MultiPaxosState, id: NodeId): LeaderView {
  return {
    // A leader that repeats phase 1 still takes proposals.
    get role() {
      return state.leader === id ? 'leader' : state.role;
    },
    // The duplicate filter of a restarted leader needs a round that this leader has begun itself.
    get leader() {
      return state.ballot?.proposer === state.leader ? state.leader : null;
    },
    get currentTerm() {
      return state.ballot?.round ?? 0;
    },
    get commitIndex() {
      return state.chosenIndex;
    },
    get leaderContact() {
      return state.leaderContact;
    },
  };
}

/** Whether the node `id` has applied its own removal, as opposed to that of a former member with its id. */
export function hasAppliedRemoval(state: MultiPaxosState, id: NodeId, appliedIndex: number): boolean {
  const { index, data } = currentMembership(state);
  const isListed = (member: { readonly id: NodeId }): boolean => member.id === id;
  if (index > appliedIndex || data.voters.some(isListed) || data.learners.some(isListed)) return false;
  return !existedAtJoin(state, id, { term: 0, index });
}
