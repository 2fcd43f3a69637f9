import type { MemberProblem } from './problems.ts';

/**
 * The interface of a component that changes a replicated log's members automatically. A node consults it to decide
 * whether the node is ready, and to improve the problems in its status.
 */
export interface MembershipManager {
  /** Whether the node has reached its target role, which may be learner. */
  hasRole(): boolean;
  /** Returns the problems to show instead of the problems that the node detected. */
  explain(detected: readonly MemberProblem[]): MemberProblem[];
}
