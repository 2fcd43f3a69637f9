import type { MemberProblem } from './problems.js';

/** Changes the members of a log automatically, and can explain what the node waits for. */
export interface MembershipManager {
  /** Whether the node has reached its target role, which may be learner. */
  hasRole(): boolean;
  /** Returns the problems to show instead of the problems that the node detected. */
  explain(detected: readonly MemberProblem[]): MemberProblem[];
}
