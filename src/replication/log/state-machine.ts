import { isBytes } from '../../base/core/bytes.js';
import { describeValue, QuorateError } from '../../base/core/errors.js';
import { isPromise } from '../../base/core/returned.js';

/** A committed command, as a {@link StateMachine} gets it. */
export interface CommittedCommand {
  /** The log index. It increases, with gaps, since the log also holds other entries. */
  readonly index: number;
  /** The bytes that were proposed. Do not change them. */
  readonly data: Uint8Array;
}

/** What a method of a state machine returned is of no use. Code `state-machine`. */
function wrongReturn(must: string, returned: string): QuorateError {
  return new QuorateError('state-machine', `${must}; it returned ${returned}`);
}

/** Has a state machine apply commands. What it promises comes as a `Promise`, whatever made it. */
export function applyTo<Result>(
  stateMachine: StateMachine<Result>,
  commands: readonly CommittedCommand[],
): readonly Result[] | Promise<readonly Result[]> {
  const results = stateMachine.apply(commands);
  return isPromise(results) ? Promise.resolve(results) : results;
}

/**
 * Checks that a state machine gave a result for each command.
 *
 * @throws QuorateError with code `state-machine`
 */
export function requireResults(results: readonly unknown[], commands: readonly unknown[]): void {
  const isList = typeof results === 'object' && typeof (results as typeof results | null)?.length === 'number';
  if (isList && results.length === commands.length) return;
  const returned = isList ? `${results.length} results for ${commands.length} commands` : describeValue(results);
  throw wrongReturn('apply must return a list with one result for each command', returned);
}

/**
 * Has a state machine check a command, if it does.
 *
 * @throws whatever it throws, and QuorateError with code `state-machine` when it refuses the command in a way that does not count
 */
export function checkBy(stateMachine: StateMachine, command: Uint8Array): void {
  const returned: unknown = stateMachine.checkCommand?.(command);
  if (returned !== false && !isPromise(returned)) return;
  if (isPromise(returned)) returned.then(null, () => {}); // it says below what is wrong
  throw wrongReturn('checkCommand must throw to refuse a command, and not be async', describeValue(returned));
}

type Chunks = ReturnType<StateMachine['snapshot']>;

/**
 * Takes a snapshot of a state machine.
 *
 * @throws QuorateError with code `state-machine` when it returns anything but a list of chunks
 */
export function snapshotOf(stateMachine: StateMachine): Chunks {
  const chunks: unknown = stateMachine.snapshot();
  const isList = typeof chunks === 'object' && chunks !== null && !isBytes(chunks);
  if (isList && (Symbol.asyncIterator in chunks || Symbol.iterator in chunks)) return chunks as Chunks;
  const remedy = isPromise(chunks) ? ': write `async *snapshot()` and yield the chunks' : '';
  const must = 'snapshot must return a list of chunks, such as [bytes], or a generator of them';
  throw wrongReturn(must, describeValue(chunks) + remedy);
}

/** @throws QuorateError with code `state-machine` when what a snapshot consists of is not bytes */
export function requireChunk(chunk: unknown): void {
  if (!isBytes(chunk)) throw wrongReturn('each chunk of snapshot must be a Uint8Array', describeValue(chunk));
}

/** What JavaScript throws for a mistake in a program, which no program tells by its class. */
const MISTAKE = /^(Type|Syntax|Range|Reference)Error$/;

/**
 * Restores a state machine.
 *
 * @throws QuorateError with code `state-machine` for a mistake in its program, and whatever else it throws
 */
export async function restoreFrom(stateMachine: StateMachine, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    await stateMachine.restore(chunks);
  } catch (cause) {
    if (!(cause instanceof Error && MISTAKE.test(cause.name))) throw cause;
    const found = `the state machine threw in restore: ${cause.message}`;
    const remedy =
      'restore must read the chunks with `for await`, and they may be split differently than snapshot wrote them';
    throw new QuorateError('state-machine', `${found}; ${remedy}`, { cause });
  }
}

/**
 * Your state machine, to which a replicated log applies its commands. It must be deterministic: the same commands in
 * the same order give the same state and results on every member. So it must not use clocks, randomness or anything
 * external.
 *
 * @typeParam Result - what a proposal resolves with
 */
export interface StateMachine<Result = unknown> {
  /**
   * Applies commands in order, and returns their results in the same order, or a promise of them. Calls never overlap.
   * For an invalid command, return a result that says so. Throw only if the state machine is broken: that stops the
   * node.
   */
  apply(commands: readonly CommittedCommand[]): readonly Result[] | Promise<readonly Result[]>;
  /**
   * Returns the whole state as of this call, in chunks of any size. The chunks must not include the effects of commands
   * that are applied while the chunks are being read. If this method throws, the node keeps running without a new
   * snapshot, and the log grows.
   */
  snapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the whole state with the data from {@link StateMachine.snapshot}. The data may be split into different
   * chunks than `snapshot` returned.
   */
  restore(chunks: AsyncIterable<Uint8Array>): void | Promise<void>;
  /**
   * Returns the first command of a new log, for settings that all members must share from the start, such as a version.
   * The first leader proposes this command before all other commands, unless a member runs a version without this
   * method. Applying the command twice must be harmless. Optional.
   */
  firstCommand?(): Uint8Array;
  /**
   * Validates a command before it enters the log; throw to reject the command. Called on the server where the command
   * is proposed, with the unchecked bytes from the client. Optional.
   */
  checkCommand?(command: Uint8Array): void;
  /**
   * Implement this if indexes must keep increasing after a restore from a backup, as fencing tokens must. The new
   * cluster's log then continues above `index`, which is far above any index of the old cluster; raise your own
   * counters to it here. Called once, on the first member, after the commands of the backup. The other members get its
   * snapshot. Not supported by Multi-Paxos.
   */
  restoredFromBackup?(index: number): void | Promise<void>;
  /** @deprecated is not called: commands are applied at once */
  maxApplyDelayMs?(): number;
}
