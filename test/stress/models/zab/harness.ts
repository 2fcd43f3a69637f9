import { NOTHING, type Effects, type Input, type Machine, type NodeId } from '../../../../src/entries/core.ts';
import type { MachineModel } from '../../../../src/entries/testing.ts';
import * as zab from '../../../../src/entries/zab.ts';
import type { LeaderLogCommand } from '../../../../src/raft/leader-log/commands.ts';
import type { LeaderLogRecord } from '../../../../src/raft/leader-log/entry.ts';
import { bootstrapEntry } from '../leader-log.ts';

/** An input of a `ZabMachine`. */
export type ZabInput = Input<zab.ZabMessage, LeaderLogCommand>;

/** The effects of a `ZabMachine`. */
export type ZabEffects = Effects<zab.ZabMessage, zab.ZabOutput, LeaderLogRecord>;

/** A `ZabMachine`, possibly wrapped with a planted bug. */
export type Server = Machine<zab.ZabMessage, LeaderLogCommand, zab.ZabOutput, LeaderLogRecord, zab.ZabState>;

/** A model of Zab servers. */
export type ModelOf<Command, Output, State, History> = MachineModel<
  zab.ZabMessage,
  Command,
  Output,
  LeaderLogRecord,
  State,
  History
>;

/** A state of all servers in a model. */
export type StateOf<Model extends { within?: (state: never) => boolean }> = Parameters<NonNullable<Model['within']>>[0];

/** A bug planted by altering the machine's inputs or effects. */
export interface Bug {
  readonly input?: (input: ZabInput, state: zab.ZabState) => ZabInput;
  readonly effects?: (effects: ZabEffects) => ZabEffects;
}

/** A Zab state whose `timers` also include the model's timers. */
export type TimedZabState = zab.ZabState & { timers: Record<string, number> };

/** The deadline of a timer that the explorer may fire. */
export const ARMED = 1;

/** The state of an initial member. */
export function bootstrapState(id: NodeId, voters: readonly NodeId[]): zab.ZabState {
  const state = zab.initialState({ id });
  zab.replay(state, bootstrapEntry(voters));
  return state;
}

/**
 * Creates the production machine. Check-quorum is a timing rule that suppresses elections, so it is enabled only for
 * the step in which its timer fires.
 */
export function createServer(options: zab.ZabOptions, state: zab.ZabState, { input, effects }: Bug = {}): Server {
  const machine = zab.create({ ...options, checkQuorum: state.timers.quorum === 0 }, state);
  return {
    get wakeAt() {
      return machine.wakeAt;
    },
    state: () => state,
    step: (original, now) => machine.step(input?.(original, state) ?? original, now),
    take: () => {
      const taken = machine.take();
      return taken === NOTHING ? taken : (effects?.(taken) ?? taken);
    },
  };
}
