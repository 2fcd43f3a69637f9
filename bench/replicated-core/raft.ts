import type { NodeId } from 'quorate/core';
import { configurationOf, create, initialState, replay, type RaftMachine } from 'quorate/raft';

/** Creates one initial voter of a new Raft cluster. */
export function bootstrapRaft(id: NodeId, ids: readonly NodeId[]): RaftMachine {
  const options = { id, seed: 1 };
  const state = initialState(options);
  const voters = ids.map((voter) => ({ id: voter, address: null }));
  replay(state, { type: 'configuration', index: 1, term: 1, data: configurationOf(voters) });
  return create(options, state);
}
