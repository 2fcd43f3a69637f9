import { copyBytes, isBytes } from '../../core/bytes.ts';
import { isGenerator, isPromise } from '../../core/callback-results.ts';
import { INTERNALS } from '../../core/copies.ts';
import { describeValue, QuorateError } from '../../core/errors.ts';
import { isError } from '../../core/reason.ts';
import type { Warner } from '../../core/report.ts';
import { invalidReturnError, type AnyStateMachine } from './state-machine.ts';

/*
 * Calls the `snapshot` and `restore` methods of a user's state machine, and detects mistakes in them that would lose
 * data. All such calls go through this file.
 */

/** The data of a snapshot. */
export type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** The internals of a state machine that wraps the user's. The checks in this file inspect `inner`, not the wrapper. */
export interface WrapperInternals {
  readonly inner: AnyStateMachine;
  /** Set by the wrapper of a state machine on disk. */
  readonly onDisk?: {
    /** The applied index when the node opened. */
    readonly indexAtOpen: number;
    /** Reads the applied index. Called before the journal is replayed. */
    open(): Promise<void>;
    /** Called if the state cannot stem from this journal. @throws QuorateError with code `journal-mismatch` */
    requireEmpty(journal: 'new' | 'restored'): void;
    /** Deletes the state, if the state machine can. Called only once a running cluster is known to have the data. */
    clear(): Promise<void>;
  };
  /** Tells the wrapper which node runs it, so that it can propose its own commands, and warn through the node's `log`. */
  attach(node: ProposingNode, warner: Warner): void;
}

export interface ProposingNode {
  propose(command: Uint8Array): Promise<unknown>;
  on(event: 'leader', listener: () => void): unknown;
  on(event: 'snapshot', listener: (index: number) => void): unknown;
}

/** Returns the internals of a wrapper, or `undefined` for any other state machine. */
export function wrapperOf(machine: AnyStateMachine): WrapperInternals | undefined {
  return (machine as { readonly [INTERNALS]?: WrapperInternals })[INTERNALS];
}

function innermost(machine: AnyStateMachine): AnyStateMachine {
  const wrapper = wrapperOf(machine);
  return wrapper === undefined ? machine : innermost(wrapper.inner);
}

/** Whether a state machine keeps its state on disk, and tells its applied index. */
export function isOnDisk(machine: AnyStateMachine): boolean {
  return typeof (innermost(machine) as { readonly appliedIndex?: unknown }).appliedIndex === 'function';
}

/** Whether a state machine has `snapshot` and `restore`. Without them, its log is kept. */
export function hasSnapshots(machine: AnyStateMachine): boolean {
  return innermost(machine).snapshot !== undefined;
}

/**
 * Takes a snapshot. Unless the state machine sets `snapshotIsFrozen`, the state must not change until its last chunk is
 * read.
 *
 * @throws QuorateError with code `state-machine`, and any error of `snapshot`
 */
export function takeSnapshot(machine: AnyStateMachine): Chunks {
  if (machine.snapshot === undefined)
    throw new QuorateError('state-machine', 'the state machine cannot take a snapshot; add snapshot and restore to it');
  const chunks = toChunks(machine.snapshot());
  return machine.snapshotIsFrozen === true ? prefetchFirst(chunks) : chunks;
}

function toChunks(returned: unknown): Chunks {
  if (isBytes(returned)) return [returned];
  if (isGenerator(returned)) return requireYielded(returned as Chunks);
  const isObject = typeof returned === 'object' && returned !== null;
  if (isObject && (Symbol.asyncIterator in returned || Symbol.iterator in returned)) return returned as Chunks;
  if (isPromise(returned)) return promisedChunks(markHandled(returned));
  throw invalidReturnError(
    'snapshot must return a Uint8Array, or a list or generator of them',
    describeValue(returned),
  );
}

const MUST_YIELD_MESSAGE = 'snapshot is a generator, so it must yield all its data: what it returns is not stored';

/** Wraps a `snapshot` generator to catch the mistake of using `return` instead of `yield`. */
function requireYielded(generator: Chunks): Chunks {
  const source = iteratorOf(generator);
  function check(step: IteratorResult<Uint8Array, unknown>): IteratorResult<Uint8Array> {
    if (step.done !== true || !holdsData(step.value)) return step;
    throw new QuorateError('state-machine', MUST_YIELD_MESSAGE);
  }
  const iterator = {
    next() {
      const step = source.next();
      return isPromise(step) ? step.then(check) : check(step);
    },
    return: () => source.return?.(),
  };
  return {
    [Symbol.asyncIterator in generator ? Symbol.asyncIterator : Symbol.iterator]: () => iterator,
  } as unknown as Chunks;
}

function holdsData(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(holdsData);
  return isBytes(value) || typeof value === 'string' ? value.length > 0 : isGenerator(value);
}

async function* promisedChunks(promise: Promise<unknown>): AsyncGenerator<Uint8Array> {
  yield* toChunks(await promise);
}

/** Keeps a rejection from counting as unhandled until the promise is awaited. */
function markHandled<Value>(value: Value | PromiseLike<Value>): Promise<Value> {
  const promise = Promise.resolve(value);
  promise.catch(() => {});
  return promise;
}

/**
 * Requests the first chunk immediately. Generators are lazy, so a `snapshot` generator would otherwise copy the state
 * only when the journal starts to read, after more commands may have been applied.
 */
function prefetchFirst(chunks: Chunks): Chunks {
  const iterator = iteratorOf(chunks);
  const first = [markHandled(iterator.next())];
  return {
    [Symbol.asyncIterator]: () => ({
      next: () => first.pop() ?? Promise.resolve(iterator.next()),
      return: () => Promise.resolve(iterator.return?.() ?? { done: true, value: undefined }),
    }),
  };
}

/** Puts a wrapper's own data before the snapshot of its state machine. */
export async function* concatChunks(first: Iterable<Uint8Array>, rest: Chunks): AsyncGenerator<Uint8Array> {
  let isAbandoned = true;
  try {
    yield* first;
    isAbandoned = false;
  } finally {
    // Close the inner snapshot, which may already have started and hold resources.
    if (isAbandoned) await iteratorOf(rest).return?.();
  }
  yield* rest;
}

/** Returns the iterator of sync or async chunks. */
export function iteratorOf(chunks: Chunks): Iterator<Uint8Array> | AsyncIterator<Uint8Array> {
  return Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
}

/**
 * Returns a snapshot chunk after checking its type.
 * @throws QuorateError with code `state-machine` if the chunk is not a Uint8Array
 */
export function checkChunk(chunk: unknown): Uint8Array {
  if (isBytes(chunk)) return chunk;
  throw invalidReturnError('each chunk of snapshot must be a Uint8Array', describeValue(chunk));
}

/** Checks and copies each chunk, since the state machine may reuse its buffer. */
export async function* copiedChunks(chunks: Chunks): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield copyBytes(checkChunk(chunk));
}

/** The errors that JavaScript throws for bugs. Other errors pass unchanged, since callers may test their class. */
const BUG_ERROR_NAME = /^(Type|Syntax|Range|Reference)Error$/;

const RESTORE_REMEDY =
  'restore must read all chunks with `for await` before it resolves, even those that it does not need, and they may be split differently than snapshot wrote them';

/** Like {@link restoreWhole}, but adds advice to errors that indicate a bug in `restore`. */
export async function restoreFrom(machine: AnyStateMachine, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    await restoreWhole(machine, chunks);
  } catch (cause) {
    if (!(isError(cause) && BUG_ERROR_NAME.test(cause.name))) throw cause;
    const detail = `the state machine threw in restore: ${cause.message}`;
    throw new QuorateError('state-machine', `${detail}; ${RESTORE_REMEDY}`, { cause });
  }
}

/**
 * Restores a state machine. Fails if `restore` resolves before it has read all data, because the node would serve a part
 * of its state.
 *
 * @throws QuorateError with code `state-machine`, and any error of `restore` or of `chunks`
 */
export async function restoreWhole(machine: AnyStateMachine, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  if (machine.restore === undefined) {
    const detail = 'a snapshot has replaced the start of the log, but the state machine has no restore';
    throw new QuorateError('state-machine', `${detail}; give it snapshot and restore on all members`);
  }
  // Wrappers leave a snapshot unread that a state on disk does not need. They check the inner `restore` themselves.
  if (wrapperOf(machine) !== undefined && isOnDisk(machine)) return machine.restore(chunks);
  const source = chunks[Symbol.asyncIterator]();
  let hasRestoreResolved = false;
  // A read whose result `restore` has not received, because the read is pending or has failed.
  let pendingRead: Promise<IteratorResult<Uint8Array>> | undefined;
  async function* read(): AsyncGenerator<Uint8Array> {
    for (;;) {
      pendingRead ??= source.next();
      const next = await pendingRead;
      if (next.done === true) return;
      // `restore` has already resolved, so it must get no more data. Suspend its reader forever, since throwing would
      // cause an unhandled rejection in user code.
      if (hasRestoreResolved) await new Promise(() => {});
      pendingRead = undefined;
      yield next.value;
    }
  }
  await machine.restore(read());
  hasRestoreResolved = true;
  pendingRead ??= source.next();
  for (let next = await pendingRead; next.done !== true; next = await source.next()) {
    if (next.value.length > 0)
      throw new QuorateError(
        'state-machine',
        `the state machine left a part of the snapshot unread; ${RESTORE_REMEDY}`,
      );
  }
}
