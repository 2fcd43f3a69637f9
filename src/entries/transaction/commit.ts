/**
 * Atomic commit: several databases or services either all commit a transaction or all abort it.
 *
 * @module transaction/commit
 */
export type {
  DecisionLog,
  DecisionRecord,
  AnyCommitProtocol,
  CommitCommand,
  CommitOutput,
  CommitProblem,
  CommitProtocol,
  CommitStatus,
  HeuristicReport,
  WaitingTransaction,
} from '../../services/transaction/commit/protocol.js';
export { DecisionTable, replicatedDecisions } from '../../services/transaction/commit/replicated-decisions.js';
export type { DecisionAnswer } from '../../services/transaction/commit/replicated-decisions.js';
export {
  CommitNode,
  type CommitCallOptions,
  type CommitNodeEvents,
  type CommitNodeStatus,
} from '../../services/transaction/commit/node.js';
export type { CommitNodeOptions } from '../../services/transaction/commit/node-options.js';
export { CommitOperator } from '../../services/transaction/commit/operator.js';
export type { CommitNodeReport, CommitOperatorOptions } from '../../services/transaction/commit/operator.js';
export type {
  CommitDecision,
  Ending,
  HeuristicOutcome,
  Participant,
  Vote,
} from '../../services/transaction/commit/participant.js';
export type { StuckTransaction } from '../../services/transaction/commit/resource.js';
export type { Settlement } from '../../services/transaction/commit/settlements.js';
export { twoPhaseCommit, type TwoPhaseCommit } from '../../services/transaction/commit/two-phase/protocol.js';
export type { TwoPhaseMessage, TwoPhaseRecord } from '../../services/transaction/commit/two-phase/messages.js';
export type { TwoPhaseOptions } from '../../services/transaction/commit/two-phase/options.js';
export type { TwoPhaseState } from '../../services/transaction/commit/two-phase/state.js';
export { paxosCommit } from '../../services/transaction/paxos-commit/protocol.js';
export type { PaxosCommitOptions } from '../../services/transaction/paxos-commit/options.js';
export type { PaxosCommitMessage, PaxosCommitRecord } from '../../services/transaction/paxos-commit/messages.js';
export type { PaxosCommitState } from '../../services/transaction/paxos-commit/state.js';
export {
  threePhaseCommit,
  threePhaseCommitThatMaySplit,
} from '../../services/transaction/commit/three-phase/protocol.js';
export type { ThreePhaseCommit } from '../../services/transaction/commit/three-phase/protocol.js';
export type { CommitQuorums, ThreePhaseOptions } from '../../services/transaction/commit/three-phase/options.js';
export type {
  ThreePhaseMessage,
  ThreePhaseRecord,
  ThreePhaseState,
} from '../../services/transaction/commit/three-phase/state.js';
