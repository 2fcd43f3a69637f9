import type { ProgramState } from '../restarts/supervision.js';
import type { RolloutStatus } from '../rollout/upgrades.js';
import type { ProcessId } from '../run/processes.js';
import type { EndedRun } from './supervised-program.js';

/** How a program is. */
export interface ProgramStatus {
  readonly name: string;
  /**
   * `waiting` until its next start, `starting`, `ready`, `stopping`, `stopped`, `exited` by itself and not to be started again, or `failed`: given
   * up.
   */
  readonly state: ProgramState;
  readonly version: string | null;
  readonly pid: number | null;
  /** Whether it says that it leads a group. */
  readonly leader: boolean;
  /** What it says of itself, or else why its HTTP address does not count as ready. */
  readonly says: string;
  /** How often it has ended by itself in a row. */
  readonly ends: number;
  /** How its last run ended; `null` when none has. */
  readonly lastEnd: EndedRun | null;
  /** The folder of its run, with the file `output`; `null` when it does not run. */
  readonly run: string | null;
}

/** Whether a program is a job that has done its work. */
export function hasFinished(state: ProgramState, lastEnd: EndedRun | null): boolean {
  return state === 'exited' && lastEnd?.code === 0;
}

/** How an agent and its programs are. */
export interface AgentStatus {
  readonly pid: number;
  readonly programs: readonly ProgramStatus[];
  /** The last upgrade; `null` when there was none. */
  readonly rollout: RolloutStatus | null;
  /** The last change of options that restarts programs; `to` and `from` count these changes. `null` or missing when there was none. */
  readonly change?: RolloutStatus | null;
  /** What keeps the agent from its work, such as a full disk; `null` for nothing. */
  readonly problem: string | null;
}

/** What an agent writes for those that ask from outside. */
export interface PublishedStatus {
  readonly agent: ProcessId;
  readonly status: AgentStatus;
}

/** The file in the folder of an agent that says how it is. */
export const STATUS_FILE = 'status.json';
