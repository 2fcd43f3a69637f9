import type { ProgramState } from '../restarts/supervision.ts';
import type { RolloutStatus } from '../rollout/upgrades.ts';
import type { ProcessId } from '../run/processes.ts';
import type { EndedRun } from './supervised-program.ts';

/** The status of a program. */
export interface ProgramStatus {
  readonly name: string;
  /**
   * `waiting` (for its next start), `starting`, `ready`, `stopping`, `stopped`, `exited` (by itself, and will not
   * restart) or `failed` (the agent gave up on it).
   */
  readonly state: ProgramState;
  readonly version: string | null;
  readonly pid: number | null;
  /** Whether the program reports that it leads a group. */
  readonly leader: boolean;
  /** The status text that the program reported, or else why its HTTP address does not count as ready. */
  readonly says: string;
  /** How many times in a row the program has exited by itself. */
  readonly ends: number;
  /** How the program's last run ended; `null` if no run has ended yet. */
  readonly lastEnd: EndedRun | null;
  /** The folder of the current run, which has the file `output`; `null` if the program is not running. */
  readonly run: string | null;
}

/** Whether a program is a one-off job that has exited successfully. */
export function hasFinished(state: ProgramState, lastEnd: EndedRun | null): boolean {
  return state === 'exited' && lastEnd?.code === 0;
}

/** The status of an agent and its programs. */
export interface AgentStatus {
  readonly pid: number;
  readonly programs: readonly ProgramStatus[];
  /** The last upgrade; `null` when there was none. */
  readonly rollout: RolloutStatus | null;
  /**
   * The status of the last change of options that required restarts. Such changes are numbered, and `to` and `from`
   * hold these numbers instead of versions. `null` or missing when there was none.
   */
  readonly change?: RolloutStatus | null;
  /** What prevents the agent from working, such as a full disk; `null` if nothing does. */
  readonly problem: string | null;
}

/** The contents of the status file, which other processes read. */
export interface PublishedStatus {
  readonly agent: ProcessId;
  readonly status: AgentStatus;
  /** Set once the agent has stopped, since its process may live on. */
  readonly hasLeft?: true;
}

/** The name of the status file in an agent's folder. */
export const STATUS_FILE = 'status.json';
