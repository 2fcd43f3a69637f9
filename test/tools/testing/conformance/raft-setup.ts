import {
  create,
  initialState,
  parseMessage,
  replay,
  type RaftCommand,
  type RaftMessage,
  type RaftOutput,
  type RaftRecord,
  type RaftState,
} from '../../../../src/entries/raft.js';
import type { MachineSetup } from '../../../../src/entries/testing.js';
import { NARROW, RandomInputs, votes } from '../../../replication/raft/random-inputs.js';
import { configurationOf, entry } from '../../../replication/raft/script.js';

/** A server whose journal holds a configuration and some entries. */
function recovered(seed: number): RaftState {
  const state = initialState({ ...NARROW, seed });
  replay(state, { type: 'configuration', index: 1, term: 1, data: configurationOf(['a', 'b', 'c']) });
  for (let index = 2; index <= 4; index++) replay(state, entry(index, 1));
  return state;
}

/**
 * Sets up the Raft machine for `machineCases`.
 * @param onState - called with each state before the next input is generated
 */
export function raftSetup(
  look: (state: RaftState) => void = () => {},
): MachineSetup<RaftMessage, RaftCommand, RaftOutput, RaftRecord, RaftState> {
  return {
    start: (seed) => create({ ...NARROW, seed }, recovered(seed)),
    resume: (state, seed) => create({ ...NARROW, seed }, state),
    inputs(random) {
      let current: RaftState | undefined;
      const drawn = new RandomInputs(random, () => current!, votes);
      return {
        next(state) {
          current = state;
          look(state);
          return drawn.next();
        },
        did: (effects) => drawn.note([effects]),
      };
    },
    parseMessage,
  };
}
