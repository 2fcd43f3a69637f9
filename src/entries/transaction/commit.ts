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
} from '../../services/transaction/commit/protocol.ts';
export { DecisionTable, replicatedDecisions } from '../../services/transaction/commit/replicated-decisions.ts';
export type { DecisionAnswer } from '../../services/transaction/commit/replicated-decisions.ts';
export {
  CommitNode,
  type CommitCallOptions,
  type CommitNodeEvents,
  type CommitNodeStatus,
} from '../../services/transaction/commit/node.ts';
export type { CommitNodeOptions } from '../../services/transaction/commit/node-options.ts';
export { CommitOperator } from '../../services/transaction/commit/operator.ts';
export type { CommitNodeReport, CommitOperatorOptions } from '../../services/transaction/commit/operator.ts';
export type {
  CommitDecision,
  Ending,
  HeuristicOutcome,
  Participant,
  Vote,
} from '../../services/transaction/commit/participant.ts';
export type { StuckTransaction } from '../../services/transaction/commit/resource.ts';
export type { Settlement } from '../../services/transaction/commit/settlements.ts';
export { twoPhaseCommit, type TwoPhaseCommit } from '../../services/transaction/commit/two-phase/protocol.ts';
export type { TwoPhaseMessage, TwoPhaseRecord } from '../../services/transaction/commit/two-phase/messages.ts';
export type { TwoPhaseOptions } from '../../services/transaction/commit/two-phase/options.ts';
export type { TwoPhaseState } from '../../services/transaction/commit/two-phase/state.ts';
export { paxosCommit } from '../../services/transaction/paxos-commit/protocol.ts';
export type { PaxosCommitOptions } from '../../services/transaction/paxos-commit/options.ts';
export type { PaxosCommitMessage, PaxosCommitRecord } from '../../services/transaction/paxos-commit/messages.ts';
export type { PaxosCommitState } from '../../services/transaction/paxos-commit/state.ts';
export {
  threePhaseCommit,
  threePhaseCommitThatMaySplit,
} from '../../services/transaction/commit/three-phase/protocol.ts';
export type { ThreePhaseCommit } from '../../services/transaction/commit/three-phase/protocol.ts';
export type { CommitQuorums, ThreePhaseOptions } from '../../services/transaction/commit/three-phase/options.ts';
export type {
  ThreePhaseMessage,
  ThreePhaseRecord,
  ThreePhaseState,
} from '../../services/transaction/commit/three-phase/state.ts';
