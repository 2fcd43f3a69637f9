/**
 * Atomic commitment: several databases or services commit a transaction, or all abort it.
 *
 * @module transaction/commit
 */
export type { DecisionLog, DecisionRecord } from './commit/protocol.js';
export { DecisionTable, replicatedDecisions } from './commit/replicated-decisions.js';
export type { DecisionAnswer } from './commit/replicated-decisions.js';
export { CommitNode } from './commit/node.js';
export type { CommitNodeEvents, CommitNodeStatus } from './commit/node.js';
export type { CommitNodeOptions } from './commit/node-options.js';
export { CommitOperator } from './commit/operator.js';
export type { CommitNodeReport, CommitOperatorOptions } from './commit/operator.js';
export type { CommitDecision, Ending, HeuristicOutcome, Participant, Vote } from './commit/participant.js';
export type {
  AnyCommitProtocol,
  CommitCommand,
  CommitOutput,
  CommitProblem,
  CommitProtocol,
  CommitStatus,
  HeuristicReport,
  WaitingTransaction,
} from './commit/protocol.js';
export type { StuckTransaction } from './commit/resource.js';
export type { Settlement } from './commit/settlements.js';
export { twoPhaseCommit } from './commit/two-phase/protocol.js';
export type { TwoPhaseCommit } from './commit/two-phase/protocol.js';
export type { TwoPhaseMessage, TwoPhaseRecord } from './commit/two-phase/messages.js';
export type { TwoPhaseOptions } from './commit/two-phase/options.js';
export type { TwoPhaseState } from './commit/two-phase/state.js';
export { paxosCommit } from './paxos-commit/protocol.js';
export type { PaxosCommitOptions } from './paxos-commit/options.js';
export type { PaxosCommitMessage, PaxosCommitRecord } from './paxos-commit/messages.js';
export type { PaxosCommitState } from './paxos-commit/state.js';
export { threePhaseCommit, threePhaseCommitThatMaySplit } from './commit/three-phase/protocol.js';
export type { ThreePhaseCommit } from './commit/three-phase/protocol.js';
export type { CommitQuorums, ThreePhaseOptions } from './commit/three-phase/options.js';
export type { ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState } from './commit/three-phase/state.js';
