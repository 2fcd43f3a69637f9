import type { MemberProblem } from './problems.js';

/** Changes the members of a log automatically, and can explain what the node waits for. */
export interface Steward {
  /** Whether the node has the role that it is to keep. That may be the role of a learner. */
  hasRole(): boolean;
  /** The problems to show in the place of those that the node has found. */
  explain(found: readonly MemberProblem[]): MemberProblem[];
}
