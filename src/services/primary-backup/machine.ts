import { LeaderLogMachine } from '../../raft/leader-log/machine.ts';
import { restoreAcknowledged } from './asynchronous.ts';
import type { PrimaryBackupCommand, PrimaryBackupMessage, PrimaryBackupOutput } from './messages.ts';
import { resolveOptions, type PrimaryBackupOptions } from './options.ts';
import { PRIMARY_BACKUP } from './rules.ts';
import type { PrimaryBackupState } from './state.ts';

/**
 * A primary or a backup as a `Machine`. The machine does no I/O: it asks its host to read and write the record in the
 * store. Use this class to simulate, check or embed a member, and `PrimaryBackupNode` to run a member.
 *
 * @group Machine
 */
export class PrimaryBackupMachine extends LeaderLogMachine<
  PrimaryBackupMessage,
  PrimaryBackupCommand,
  PrimaryBackupOutput,
  PrimaryBackupState
> {
  /** Use {@link create}. */
  constructor(options: PrimaryBackupOptions, state: PrimaryBackupState) {
    super(PRIMARY_BACKUP, resolveOptions(options), state);
    if (options.acks === 0 && state.store.requests === 0) restoreAcknowledged(state, options.id);
  }
}

/**
 * Creates a machine from a state, and changes that state in place. Pass a state from {@link initialState}, brought up
 * to date by `replay`, or the state of another machine to continue from.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function create(options: PrimaryBackupOptions, state: PrimaryBackupState): PrimaryBackupMachine {
  return new PrimaryBackupMachine(options, state);
}
