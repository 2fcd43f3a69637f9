/**
 * The interface of a transaction branch. The weak sets and maps below let the coordinator and the built-in branches
 * exchange facts that the public interface does not expose. They are keyed by object identity, so a user's copy of a
 * branch is treated as a custom branch unless noted otherwise.
 */
import { sharedWeakMap, sharedWeakSet } from '../../base/core/copies.ts';
import { QuorateError } from '../../base/core/errors.ts';
import type { Query } from '../../io/sql/query.ts';
import type { BranchFence } from './fence.ts';

/**
 * Identifies a branch of a transaction. Pass `transaction` and `branch` to the service that you call: with a
 * `BranchFence`, that service does each operation once.
 */
export interface BranchContext {
  /** The id of the transaction. */
  readonly transaction: string;
  /** The name of the branch: unique within the transaction, and the same when the branch's work is repeated. */
  readonly branch: string;
  /**
   * A signal that aborts when the transaction aborts, or when the coordinator stops. After a stop the work is repeated
   * later, perhaps by another process.
   */
  readonly signal: AbortSignal;
}

/**
 * One part of a transaction that spans several services or databases. A saga step has `cancel`, its compensation. A
 * reservation has `confirm` and `cancel`. Each function must be idempotent: it may be called again after a crash or a
 * lost response.
 *
 * @typeParam Result - what `run` resolves with: plain data, since it is stored
 */
export interface Branch<Result> {
  /**
   * Does the work, or reserves what it needs. If this function throws, the transaction either aborts or continues
   * without this branch.
   */
  run(context: BranchContext): Result | Promise<Result>;
  /** Makes the work final after the decision to commit. Retried until it succeeds. */
  confirm?(context: BranchContext): unknown;
  /**
   * Undoes the work after the decision to abort. Also called when it is unknown whether `run` took effect. Retried
   * until it succeeds.
   */
  cancel?(context: BranchContext): unknown;
}

/** A branch that stores the result of `run` itself, and returns that result when `run` is repeated. */
export interface RecallingBranch<Result> extends Branch<Result> {
  /**
   * Resolves with `[result]` if `run` took effect. Otherwise resolves with `null`, and `run` can no longer take effect.
   */
  recall(context: BranchContext): Promise<readonly [Result] | null>;
}

/**
 * Does the work of a branch with statements in its transaction. It may be called again after a deadlock, so it should
 * have no other side effects.
 */
export type BranchWork<Result> = (query: Query, context: BranchContext) => Result | Promise<Result>;

/**
 * Branches whose work ends as a prepared database transaction. They can be confirmed concurrently and repeatedly.
 * Copies of a branch are excluded, because they may behave differently.
 */
export const preparedBranches = /* @__PURE__ */ sharedWeakSet<object>('preparedBranches');

/** Contexts of `run` calls for which the coordinator knows that no earlier call took effect. */
export const firstCalls = /* @__PURE__ */ sharedWeakSet<BranchContext>('firstCalls');

/** The error for one of {@link firstCalls} that finds its work done, which an earlier transaction must have done. */
export function reusedIdError({ transaction, branch }: BranchContext): QuorateError {
  const remedy = 'choose a new id, or clean rows of the fence once they are older than keepMs';
  return new QuorateError(
    'id-reused',
    `the fence has step ${branch} of an earlier transaction ${transaction}; ${remedy}`,
  );
}

/**
 * Contexts of `cancel` calls for which the coordinator knows that `run` was recorded in the fence table, which
 * deduplicates a branch's operations.
 */
export const callsAfterRun = /* @__PURE__ */ sharedWeakSet<BranchContext>('callsAfterRun');

/** A step's work that runs in one database transaction, which the coordinator's own writes can share. */
export interface JointWork {
  readonly fence: BranchFence;
  /**
   * Does the work.
   *
   * @param beforeCommit - called with the result just before the commit. The work and this callback are both retried after a
   *   conflict with another transaction
   */
  run(context: BranchContext, beforeCommit: (query: Query, result: unknown) => Promise<void>): Promise<void>;
}

/**
 * Maps a branch to its equivalent {@link JointWork}. Copies of a branch are excluded, because they may behave
 * differently.
 */
export const jointWorks = /* @__PURE__ */ sharedWeakMap<object, JointWork>('jointWorks');

/**
 * The kind of a built-in branch, which is stored with each step because one kind cannot confirm or cancel the work of
 * another. A `held` branch keeps its database transaction open until the decision.
 */
export type BranchKind = 'inDatabase' | 'XA' | 'AT' | 'held';

/**
 * The kind of each built-in branch other than XA. Copies of a branch are excluded, because they may behave differently.
 */
export const branchKinds = /* @__PURE__ */ sharedWeakMap<object, BranchKind>('branchKinds');

/** The kind of a built-in branch, or `undefined` for a custom branch. */
export function kindOf(branch: object): BranchKind | undefined {
  return preparedBranches.has(branch) ? 'XA' : branchKinds.get(branch);
}

/** Lets a branch whose work can be lost vote before the coordinator decides. */
export interface Voter {
  /**
   * Votes to commit: guarantees that the branch keeps its work until the decision arrives.
   *
   * @throws QuorateError with code `branch-lost` if it cannot
   */
  vote(transaction: string, branch: string): Promise<void>;
  /** Withdraws the vote when no decision will follow. */
  withdraw(transaction: string, branch: string): void;
}

/** Voters, keyed by the branch's `confirm` function so that a copy of the branch votes too. */
export const voters = /* @__PURE__ */ sharedWeakMap<object, Voter>('branch.voters');

/** The `cancel` functions of branches that must be compensated even if `run` reports that it had no effect. */
export const alwaysCancelled = /* @__PURE__ */ sharedWeakSet<object>('alwaysCancelled');
