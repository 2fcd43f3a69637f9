/**
 * The interface of a transaction branch. Through `INTERNALS`, the coordinator and the built-in branches also exchange
 * facts that the public interface does not expose.
 */
import { INTERNALS } from '../../core/copies.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Query } from '../../engines/sql/query.ts';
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

/** What the coordinator knows about the earlier calls of a branch. */
interface CallInternals {
  /** Set for a `run` if no earlier call took effect. */
  isFirst?: boolean;
  /** Set for a `cancel` if `run` was recorded in the fence table, which deduplicates a branch's operations. */
  readonly isAfterRun?: boolean;
}

/** Adds the coordinator's knowledge to the context of a call. A copy of the context does not have it. */
export function markCall(context: BranchContext, value: CallInternals): void {
  Object.defineProperty(context, INTERNALS, { value });
}

/** Returns what {@link markCall} has added to a context. */
export function callOf(context: BranchContext): CallInternals {
  return (context as { readonly [INTERNALS]?: CallInternals })[INTERNALS] ?? {};
}

/** The error for a first call that finds its work done, which an earlier transaction must have done. */
export function reusedIdError({ transaction, branch }: BranchContext): QuorateError {
  const remedy = 'choose a new id, or clean rows of the fence once they are older than keepMs';
  return new QuorateError(
    'id-reused',
    `the fence has step ${branch} of an earlier transaction ${transaction}; ${remedy}`,
  );
}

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
 * The kind of a built-in branch, which is stored with each step because one kind cannot confirm or cancel the work of
 * another. A `held` branch keeps its database transaction open until the decision. An `XA` branch ends as a prepared
 * database transaction, so it can be confirmed concurrently and repeatedly.
 */
export type BranchKind = 'inDatabase' | 'XA' | 'AT' | 'held';

interface BranchInternals {
  readonly branch: object;
  readonly kind: BranchKind;
  /** The equivalent of the branch's `run`, if the coordinator can share its database transaction. */
  readonly jointWork: JointWork | undefined;
}

/** Marks a branch as built in, and returns it. */
export function asBuiltIn<Marked extends object>(branch: Marked, kind: BranchKind, jointWork?: JointWork): Marked {
  return Object.defineProperty(branch, INTERNALS, { value: { branch, kind, jointWork } satisfies BranchInternals });
}

/** A copy or a proxy of a built-in branch counts as a custom branch, because it may behave differently. */
function internalsOf(branch: { readonly [INTERNALS]?: BranchInternals }): BranchInternals | undefined {
  const internals = branch[INTERNALS];
  return internals?.branch === branch ? internals : undefined;
}

/** The kind of a built-in branch, or `undefined` for a custom branch. */
export const kindOf = (branch: object): BranchKind | undefined => internalsOf(branch)?.kind;

export const jointWorkOf = (branch: object): JointWork | undefined => internalsOf(branch)?.jointWork;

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

/** Facts about a branch that travel with its `confirm` or `cancel` function, so that they hold for its copies too. */
interface OperationInternals {
  /** Set on `confirm`. */
  readonly voter?: Voter;
  /** Set on `cancel` if the branch must be compensated even if `run` reports that it had no effect. */
  readonly isAlwaysCalled?: boolean;
}

/** Adds facts to a `confirm` or `cancel` function, and returns it. */
export function markOperation<Operation extends object>(operation: Operation, value: OperationInternals): Operation {
  return Object.defineProperty(operation, INTERNALS, { value });
}

/** Returns what {@link markOperation} has added to a function of a branch. */
export function operationOf(branch: object, name: 'confirm' | 'cancel'): OperationInternals | undefined {
  return (branch as Partial<Record<typeof name, { readonly [INTERNALS]?: OperationInternals }>>)[name]?.[INTERNALS];
}
