import type { LeaderLogCommand, LeaderLogOutput } from '../../raft/leader-log/commands.ts';
import { LeaderLogMachine } from '../../raft/leader-log/machine.ts';
import type { ZabMessage } from './messages.ts';
import { resolveOptions, type ZabOptions } from './options.ts';
import { ZAB } from './rules.ts';
import type { ZabRole, ZabState } from './state.ts';

/** The outputs of a Zab machine: its decisions, and its requests to the host. @group Machine */
export type ZabOutput = LeaderLogOutput<ZabRole>;

/**
 * One Zab server as a `Machine`: "Zab: High-performance broadcast for primary-backup systems" by Junqueira, Reed and
 * Serafini, with the fast leader election of ZooKeeper.
 *
 * It does no I/O. Use a `ZabNode` to run it; use the machine directly to simulate, check or embed the protocol.
 *
 * @group Machine
 */
export class ZabMachine extends LeaderLogMachine<ZabMessage, LeaderLogCommand, ZabOutput, ZabState> {
  /** Use {@link create}. */
  constructor(options: ZabOptions, state: ZabState) {
    super(ZAB, resolveOptions(options), state);
  }
}

/**
 * Creates a machine from a state. The state comes from {@link initialState}, brought up to date by `replay`, or from
 * another machine that this one replaces. The machine mutates the state.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function create(options: ZabOptions, state: ZabState): ZabMachine {
  return new ZabMachine(options, state);
}
