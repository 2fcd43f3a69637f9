import type { Query } from '../../io/sql/query.js';
import type { BranchFence } from './fence.js';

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
 * Branches whose work ends prepared in a database. They can be confirmed at the same time, and again at no harm. Copies of a branch are not here: they
 * may do something else.
 */
export const preparedBranches = new WeakSet<object>();

/** The contexts of calls of `run` of which the coordinator knows that no earlier one had an effect. */
export const firstCalls = new WeakSet<BranchContext>();

/** The contexts of calls of `cancel` of which the coordinator knows that `run` left a row in a fence. */
export const callsAfterRun = new WeakSet<BranchContext>();

/** Work of a step in one transaction of a database. What the coordinator writes there can be part of it. */
export interface JointWork {
  readonly fence: BranchFence;
  /**
   * Does the work.
   *
   * @param end - gets the result, last in the transaction. Both run again when the database ended it for the sake of another transaction
   */
  run(context: BranchContext, end: (query: Query, result: unknown) => Promise<void>): Promise<void>;
}

/** By the branch that does the same by itself. Copies of a branch are not here: they may do something else. */
export const jointWorks = new WeakMap<object, JointWork>();

/** How the library ends a branch. One kind cannot confirm or cancel the work of another. It is stored with each step. */
export type BranchKind = 'inDatabase' | 'XA' | 'AT' | 'held';

/** The kinds of branches that are not prepared. Copies of a branch are not here: they may do something else. */
export const branchKinds = new WeakMap<object, BranchKind>();

/** `undefined` for a branch of the user's own. */
export function kindOf(branch: object): BranchKind | undefined {
  return preparedBranches.has(branch) ? 'XA' : branchKinds.get(branch);
}

/** How a branch that can be lost takes part in the decision. */
export interface Voter {
  /** Promises that the branch waits for the decision. @throws QuorateError with code `branch-lost` if it cannot */
  vote(transaction: string, branch: string): Promise<void>;
  /** Releases the branch from that promise, since no decision follows. */
  withdraw(transaction: string, branch: string): void;
}

/** By the `confirm` function of the branch, so that a copy of the branch votes too. */
export const voters = new WeakMap<object, Voter>();
