import { isPromise } from '../../core/callback-results.ts';
import { describeValue, isQuorateError, QuorateError } from '../../core/errors.ts';
import { isError } from '../../core/reason.ts';

/** A committed command, as a {@link StateMachine} gets it. */
export interface CommittedCommand {
  /** The log index. It increases, with gaps, since the log also holds other entries. */
  readonly index: number;
  /** The bytes that were proposed. Do not change them. */
  readonly data: Uint8Array;
}

/** A method of a state machine returned an invalid value. Code `state-machine`. */
export function invalidReturnError(requirement: string, returned: string): QuorateError {
  return new QuorateError('state-machine', `${requirement}; it returned ${returned}`);
}

/** Calls `apply`, and converts a thenable result to a native promise. */
export function applyTo<Result>(
  stateMachine: AnyStateMachine<Result>,
  commands: readonly CommittedCommand[],
): readonly Result[] | Promise<readonly Result[]> {
  const results = stateMachine.apply(commands);
  return isPromise(results) ? Promise.resolve(results) : results;
}

/**
 * Checks that a state machine returned a result for each command.
 *
 * @throws QuorateError with code `state-machine`
 */
export function requireResults(results: readonly unknown[], commands: readonly unknown[]): void {
  const isList = typeof results === 'object' && typeof (results as typeof results | null)?.length === 'number';
  if (isList && results.length === commands.length) return;
  const returned = isList ? `${results.length} results for ${commands.length} commands` : describeValue(results);
  throw invalidReturnError('apply must return a list with one result for each command', returned);
}

/** Marks an error that a `checkCommand` has thrown. Local callers get the same object. */
const REJECTION = /* @__PURE__ */ Symbol.for('quorate.command-rejection');

/**
 * Rethrows the error of a proposal for a caller in another process. Sent as it is, an application's error from
 * `checkCommand` would arrive as `internal` with an unknown outcome, and a session would retry it forever.
 */
export function throwForRemoteCaller(error: unknown): never {
  // A primitive or a frozen object cannot be marked, but a log itself throws neither.
  const isRejection = !Object.isExtensible(error) || REJECTION in (error as object);
  if (!isRejection || isQuorateError(error)) throw error;
  const message = "the server's checkCommand threw; it sends the reason only if it throws a QuorateError";
  throw new QuorateError('command-rejected', message, { cause: error });
}

/**
 * Calls `checkCommand`, if the state machine has it.
 *
 * @throws whatever it throws, and QuorateError with code `state-machine` if it returns `false`, an error or a promise
 */
export function runCheckCommand(stateMachine: AnyStateMachine, command: Uint8Array): void {
  let returned: unknown;
  try {
    returned = stateMachine.checkCommand?.(command);
  } catch (error) {
    Reflect.defineProperty(Object(error) as object, REJECTION, { value: true });
    throw error;
  }
  if (returned !== false && !isError(returned) && !isPromise(returned)) return;
  if (isPromise(returned)) returned.then(null, () => {}); // the caller gets the error below
  throw invalidReturnError('checkCommand must throw to refuse a command, and not be async', describeValue(returned));
}

/**
 * Your state machine, to which a replicated log applies its commands. It must be deterministic: the same commands in
 * the same order give the same state and results on every member. So it must not use clocks, randomness or anything
 * external. Nodes also accept the looser {@link AnyStateMachine}, such as one with `apply` alone. Give each node its
 * own instance.
 *
 * Commands wait while a snapshot is copied. A snapshot that stalls meanwhile fails after half of `callTimeoutMs`, at
 * least 5 s. Each of the first four stalls doubles that timeout.
 *
 * @typeParam Result - what a proposal resolves with
 */
export interface StateMachine<Result = unknown> {
  /**
   * Applies commands in order, and returns their results in the same order, or a promise of them. Calls never overlap.
   * For an invalid command, return a result that says so. Throw only if the state machine is broken: that stops the
   * node. Promises inside the list are not awaited.
   */
  apply(commands: readonly CommittedCommand[]): readonly Result[] | Promise<readonly Result[]>;
  /**
   * Returns the whole state, in chunks of any size. The node applies nothing until it has copied the last chunk, so
   * they may come from the live state. If this method throws, the node keeps running without a new snapshot, and the
   * log grows.
   */
  snapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Declares that `snapshot` reads a frozen copy: it makes the copy before its first `await`, `yield` or `return`, and
   * nothing changes the copy or its chunks later. The node then copies nothing, and continues to apply commands while
   * it reads. Use it for snapshots that are slow, or larger than 64 MiB.
   *
   * @defaultValue `false`
   */
  readonly snapshotIsFrozen?: boolean;
  /**
   * Replaces the whole state with the data from {@link StateMachine.snapshot}. The data may be split into different
   * chunks than `snapshot` returned. Read all of them, even those that you do not need: the node fails if this method
   * resolves earlier. It must set the state itself: a returned value is ignored.
   */
  restore(chunks: AsyncIterable<Uint8Array>): void | Promise<void>;
  /**
   * Returns the first command of a new log, for settings that all members must share from the start, such as a version.
   * The first leader proposes this command before all other commands.
   * Applying the command twice must be harmless. Optional.
   */
  firstCommand?(): Uint8Array;
  /**
   * Validates a command before it enters the log; throw to reject the command. Called on the server where the command
   * is proposed, with the unchecked bytes from the client. Optional.
   */
  checkCommand?(command: Uint8Array): void;
  /** Called when commands that have passed `checkCommand` do not enter the log after all. @internal */
  proposalsLost?(): void;
  /**
   * Implement this if indexes must keep increasing after a restore from a backup, as fencing tokens must. The new
   * cluster's log then continues above `index`, which is far above any index of the old cluster; raise your own
   * counters to it here. Called once, on the first member, after the commands of the backup. The other members get its
   * snapshot. Not supported by Multi-Paxos.
   */
  restoredFromBackup?(index: number): void | Promise<void>;
}

/**
 * A {@link StateMachine} that keeps its state on disk, so that a restart need not rebuild it. Nodes recognize it by the
 * method `appliedIndex`.
 *
 * @typeParam Result - what a proposal resolves with
 */
export interface DiskStateMachine<Result = unknown> extends StateMachine<Result> {
  /**
   * Returns the index of the last command whose effects are stored, or 0. Store
   * that index in the same transaction as the effects, and include it in snapshots. The node then skips the commands up
   * to it, and calls `restore` only with a newer snapshot. It asks when it opens, and after `restore` and `clear`.
   *
   * The state may lose its last transactions in a crash, or be deleted: the node rebuilds it from the journal. If the
   * state is not empty, but the journal is new or was restored from a backup, the node fails with `journal-mismatch`.
   * Not supported by primary-backup.
   */
  appliedIndex(): number | Promise<number>;
  /**
   * Returns the original result of a command that the node skips, for `withSessions`. Store results
   * like the applied index. Without this method, a command is still applied only once, but its retry after a restart
   * may reject with `result-not-kept`.
   *
   * @param command - the bytes in the log. Throw if you applied other bytes at this index: the state is from another log
   */
  resultOf?(index: number, command: Uint8Array): Result | Promise<Result>;
  /** Reports that a stored snapshot covers `index`, so `resultOf` needs only later results. */
  discardResults?(index: number): void;
  /**
   * Deletes the whole state. Called when a server with an empty journal and `join` or `rejoin` has found a running
   * cluster, which sends it the state again. Without this method, the state must already be empty then.
   */
  clear?(): void | Promise<void>;
}

/**
 * What nodes accept as a {@link StateMachine}. It has both `snapshot` and `restore`, or neither. With neither, the node
 * keeps the whole log, and applies it again at each start.
 *
 * @typeParam Result - what a proposal resolves with
 */
export interface AnyStateMachine<Result = unknown> extends Pick<StateMachine<Result>, 'apply' | 'snapshotIsFrozen'> {
  /** Like {@link StateMachine.snapshot}. It may also return bare bytes, or a promise. */
  snapshot?: () =>
    | Uint8Array
    | Iterable<Uint8Array>
    | AsyncIterable<Uint8Array>
    | PromiseLike<Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>>;
  /** See {@link StateMachine.restore}. */
  restore?: StateMachine['restore'];
  /** See {@link StateMachine.firstCommand}. */
  firstCommand?: NonNullable<StateMachine['firstCommand']>;
  /** See {@link StateMachine.checkCommand}. */
  checkCommand?: NonNullable<StateMachine['checkCommand']>;
  /** @internal */
  proposalsLost?: NonNullable<StateMachine['proposalsLost']>;
  /** See {@link StateMachine.restoredFromBackup}. */
  restoredFromBackup?: NonNullable<StateMachine['restoredFromBackup']>;
}
