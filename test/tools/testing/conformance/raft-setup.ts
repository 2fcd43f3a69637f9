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
} from '../../../../src/entries/raft.ts';
import type { MachineSetup } from '../../../../src/entries/testing.ts';
import { SMALL_LIMITS, RandomInputs, raftElectionMessages } from '../../../raft/random-inputs.ts';
import { configurationOf, entry } from '../../../raft/script.ts';

/** A server whose journal holds a configuration and some entries. */
function recoveredState(seed: number): RaftState {
  const state = initialState({ ...SMALL_LIMITS, seed });
  replay(state, { type: 'configuration', index: 1, term: 1, data: configurationOf(['a', 'b', 'c']) });
  for (let index = 2; index <= 4; index++) replay(state, entry(index, 1));
  return state;
}

/**
 * Sets up the Raft machine for `machineCases`.
 * @param onState - called with each state before the next input is generated
 */
export function raftSetup(
  onState: (state: RaftState) => void = () => {},
): MachineSetup<RaftMessage, RaftCommand, RaftOutput, RaftRecord, RaftState> {
  return {
    start: (seed) => create({ ...SMALL_LIMITS, seed }, recoveredState(seed)),
    resume: (state, seed) => create({ ...SMALL_LIMITS, seed }, state),
    inputs(random) {
      let current: RaftState | undefined;
      const drawn = new RandomInputs(random, () => current!, raftElectionMessages);
      return {
        next(state) {
          current = state;
          onState(state);
          return drawn.next();
        },
        did: (effects) => drawn.record([effects]),
      };
    },
    parseMessage,
  };
}
