/**
 * A command that blocks the event loop for long can cause an election, so that its changes are never committed and the
 * client retries it. Such an execution is a "lost run". This file ends that cycle.
 */
import type { Refusal } from '../call-result.ts';

/** One execution of a command that blocked the event loop for at least `SLOW_MS`. */
export interface SlowRun {
  /** The id of this run, unique in the cluster. */
  readonly id: string;
  /** The id of the call, which is the same for all its runs. */
  readonly call: string;
  readonly ms: number;
}

/**
 * The execution time from which a command counts as slow, in milliseconds. A faster command cannot have delayed
 * heartbeats enough to cause an election.
 */
export const SLOW_MS = 100;

export const SLOW_REMEDY = 'split the work into several commands, or raise electionTimeoutMs and silenceTimeoutMs';

/**
 * A slow call is no longer retried once two or more of its executions failed to commit, and took this many milliseconds
 * in total. The budget is large enough to also try the call on a follower, where it does not block the leader.
 */
const MAX_LOST_MS = 20_000;

const MAX_RUNS = 1024;

/**
 * Detects poison commands: tracks recent slow executions, on any member, that failed to commit. Without it, each new
 * primary would run the same call again, and stall in turn.
 */
export class LostRuns {
  readonly #runs = new Map<string, SlowRun>();
  readonly #refusals = new Map<string, Refusal>();

  /** Whether any call was abandoned. */
  get refusesAny(): boolean {
    return this.#refusals.size > 0;
  }

  add(run: SlowRun): void {
    this.#runs.set(run.id, run);
    if (this.#runs.size > MAX_RUNS) {
      const [oldest] = this.#runs.values();
      this.#runs.delete(oldest!.id);
      this.#refusals.delete(oldest!.call);
    }
    const runs = [...this.#runs.values()].filter(({ call }) => call === run.call);
    const lostMs = runs.reduce((sum, { ms }) => sum + ms, 0);
    if (runs.length < 2 || lostMs < MAX_LOST_MS) return;
    const problem = `the command ran ${runs.length} times, for ${Math.round(lostMs)} ms in all, and was too slow to be committed`;
    this.#refusals.set(run.call, { code: 'too-slow', message: `${problem}; ${SLOW_REMEDY}` });
  }

  /** The error to return for a call that was abandoned as too slow; `undefined` for other calls. */
  refusalOf(call: string): Refusal | undefined {
    return this.#refusals.get(call);
  }
}

/** Parses a slow run from a peer's message; `null` if it is missing or invalid. */
export function parseSlowRun(value: unknown): SlowRun | null {
  const { id, call, ms } = Object(value) as Record<string, unknown>;
  return typeof id === 'string' && typeof call === 'string' && typeof ms === 'number' ? { id, call, ms } : null;
}
