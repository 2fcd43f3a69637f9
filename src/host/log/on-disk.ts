/**
 * Runs a state machine that keeps its state on disk, and so has `appliedIndex`.
 *
 * The node replays its log as for any state machine, which rebuilds the sessions, and the wrapper in this file drops the
 * commands that are already applied. The state may therefore be ahead of the node, even of its stored log: it holds
 * only committed commands, and the node receives them again at the same indexes.
 */
import { equalBytes, joinBytes } from '../../core/bytes.ts';
import { INTERNALS } from '../../core/copies.ts';
import { describeValue, QuorateError } from '../../core/errors.ts';
import {
  concatChunks,
  isOnDisk,
  restoreWhole,
  takeSnapshot,
  wrapperOf,
  type WrapperInternals,
} from './snapshot-contract.ts';
import { prepend } from './snapshot-header.ts';
import {
  applyTo,
  invalidReturnError,
  requireResults,
  type AnyStateMachine,
  type CommittedCommand,
  type DiskStateMachine,
  type StateMachine,
} from './state-machine.ts';

/** Stands for the result of a skipped command that the state machine has not stored. */
export const RESULT_NOT_STORED = /* @__PURE__ */ Symbol.for('quorate.result-not-stored');

/**
 * A snapshot begins with these bytes and the applied index, as a 64-bit float. The snapshot's own index cannot tell
 * whether it is newer than the state: it also counts entries that the state machine never sees.
 */
const MAGIC = /* @__PURE__ */ Uint8Array.of(0xff, 0x51, 0x44, 0x49, 0x53, 0x4b, 0x00, 0x01);
const PREFIX_BYTES = 16;

/** Wraps a state machine that has `appliedIndex`. Returns any other as it is. */
export function skipApplied<Result>(machine: AnyStateMachine<Result>): AnyStateMachine<Result> {
  return isOnDisk(machine) && wrapperOf(machine) === undefined
    ? new OnDiskMachine(machine as DiskStateMachine<Result>)
    : machine;
}

/** Returns the wrapper that {@link skipApplied} has put into a chain of wrappers, if any. */
export function onDiskOf(machine: AnyStateMachine): WrapperInternals['onDisk'] {
  const wrapper = wrapperOf(machine);
  return wrapper && (wrapper.onDisk ?? onDiskOf(wrapper.inner));
}

/** The error for a state on disk that was built from another log than the journal's. */
export function foreignStateError(appliedIndex: number, finding: string): QuorateError {
  const problem = `the state machine has applied commands up to index ${appliedIndex}, but ${finding}, so it would skip new commands`;
  const remedy = "open it with its own journal, or move the state machine's files away to rebuild it from this one";
  return new QuorateError('journal-mismatch', `${problem}; ${remedy}`);
}

class OnDiskMachine<Result> implements StateMachine<Result> {
  /** The applied index when the node opened. All commands up to it were committed before. */
  indexAtOpen = 0;
  readonly #machine: DiskStateMachine<Result>;
  /** The state has the effects of all commands up to this index. */
  #index = 0;
  declare readonly firstCommand?: NonNullable<StateMachine['firstCommand']>;
  declare readonly checkCommand?: NonNullable<StateMachine['checkCommand']>;

  constructor(machine: DiskStateMachine<Result>) {
    this.#machine = machine;
    if (machine.firstCommand !== undefined) this.firstCommand = machine.firstCommand.bind(machine);
    if (machine.checkCommand !== undefined) this.checkCommand = machine.checkCommand.bind(machine);
    const internals: WrapperInternals = {
      inner: machine,
      onDisk: this,
      attach: (node) => void node.on('snapshot', (index) => machine.discardResults?.(index)),
    };
    Object.defineProperty(this, INTERNALS, { value: internals });
  }

  get snapshotIsFrozen(): boolean {
    return this.#machine.snapshotIsFrozen === true;
  }

  async open(): Promise<void> {
    this.indexAtOpen = this.#index = await this.#readIndex();
  }

  async clear(): Promise<void> {
    if ((await this.#readIndex()) > 0) await this.#machine.clear?.();
  }

  requireEmpty(journal: 'new' | 'restored'): void {
    if (this.indexAtOpen === 0) return;
    const finding = journal === 'restored' ? 'the journal was restored from a backup' : 'the journal is empty';
    throw foreignStateError(this.indexAtOpen, finding);
  }

  async #readIndex(): Promise<number> {
    const index = await this.#machine.appliedIndex();
    if (Number.isSafeInteger(index) && index >= 0) return index;
    throw invalidReturnError('appliedIndex must return a log index, or 0', describeValue(index));
  }

  apply(commands: readonly CommittedCommand[]): readonly Result[] | Promise<readonly Result[]> {
    const skipped = commands.findLastIndex(({ index }) => index <= this.#index) + 1;
    if (skipped > 0) return this.#replay(commands.slice(0, skipped), commands.slice(skipped));
    this.#index = commands.at(-1)?.index ?? this.#index;
    return applyTo(this.#machine, commands);
  }

  async #replay(skipped: readonly CommittedCommand[], fresh: readonly CommittedCommand[]): Promise<Result[]> {
    const machine = this.#machine;
    const stored: Result[] = [];
    for (const { index, data } of skipped)
      stored.push((machine.resultOf === undefined ? RESULT_NOT_STORED : await machine.resultOf(index, data)) as Result);
    if (fresh.length === 0) return stored;
    const results = await this.apply(fresh);
    requireResults(results, fresh);
    return [...stored, ...results];
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const prefix = new Uint8Array(PREFIX_BYTES);
    prefix.set(MAGIC);
    new DataView(prefix.buffer).setFloat64(MAGIC.length, this.#index);
    return concatChunks([prefix], takeSnapshot(this.#machine));
  }

  /** Leaves the snapshot unread unless it is newer than the state. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { index, rest } = await readPrefix(chunks);
    if (index !== undefined && index <= this.#index) return;
    await restoreWhole(this.#machine, rest);
    this.#index = Math.max(index ?? 0, await this.#readIndex());
  }

  /** Makes the first snapshot of a restored cluster newer than any state of the old cluster, so that it replaces them. */
  async restoredFromBackup(index: number): Promise<void> {
    await this.#machine.restoredFromBackup?.(index);
    this.#index = index;
  }
}

/** Splits off the applied index. A snapshot from before the state machine had `appliedIndex` has none. */
async function readPrefix(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ index?: number; rest: AsyncIterable<Uint8Array> }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let bytes = new Uint8Array(0);
  while (bytes.length < PREFIX_BYTES) {
    const next = await iterator.next();
    if (next.done === true) break;
    bytes = joinBytes([bytes, next.value]);
  }
  if (!equalBytes(bytes.subarray(0, MAGIC.length), MAGIC)) return { rest: prepend(bytes, iterator) };
  const index = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getFloat64(MAGIC.length);
  return { index, rest: prepend(bytes.subarray(PREFIX_BYTES), iterator) };
}
