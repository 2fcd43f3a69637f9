import { NOTHING, type Effects, type Input, type Machine, type NodeId } from '../../../../src/entries/core.js';
import type { MachineModel } from '../../../../src/entries/testing.js';
import * as zab from '../../../../src/entries/zab.js';
import type { LeaderLogCommand } from '../../../../src/replication/consensus/leader-log/commands.js';
import type { LeaderLogRecord } from '../../../../src/replication/consensus/leader-log/entry.js';
import { foundingEntry } from '../leader-log.js';

/** What a `ZabMachine` takes in. */
export type ZabInput = Input<zab.ZabMessage, LeaderLogCommand>;

/** What a `ZabMachine` asks for. */
export type ZabEffects = Effects<zab.ZabMessage, zab.ZabOutput, LeaderLogRecord>;

/** A `ZabMachine`, or one with a bug. */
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

/** A bug that is planted around the machine, by changing what goes in or comes out. */
export interface Bug {
  readonly input?: (input: ZabInput, state: zab.ZabState) => ZabInput;
  readonly effects?: (effects: ZabEffects) => ZabEffects;
}

/** A state whose `timers` also has those of the model. */
export type Timed = zab.ZabState & { timers: Record<string, number> };

/** The deadline of a timer that the explorer may fire. */
export const ARMED = 1;

/** The state of a founding member. */
export function founded(id: NodeId, voters: readonly NodeId[]): zab.ZabState {
  const state = zab.initialState({ id });
  zab.replay(state, foundingEntry(voters));
  return state;
}

/**
 * The real machine. Check-quorum keeps elections from happening, by rules about lengths of time. So it is on only in the step in which
 * its timer fires.
 */
export function server(options: zab.ZabOptions, state: zab.ZabState, { input, effects }: Bug = {}): Server {
  const machine = zab.create({ ...options, checkQuorum: state.timers.quorum === 0 }, state);
  return {
    get wakeAt() {
      return machine.wakeAt;
    },
    state: () => state,
    step: (given, now) => machine.step(input?.(given, state) ?? given, now),
    take: () => {
      const taken = machine.take();
      return taken === NOTHING ? taken : (effects?.(taken) ?? taken);
    },
  };
}
