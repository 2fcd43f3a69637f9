import { parseStored, stringifyStored } from '../../../../core/codec/stored-json.ts';
import { QuorateError } from '../../../../core/errors.ts';
import { asInterruption, asRefusal, throwIfInterrupted } from '../../../../core/interruption.ts';
import { checkList, checkNumber } from '../../../../core/options.ts';
import { asOneCall } from '../../../../core/outcome.ts';
import { linkAbort } from '../../../../core/waiting/index.ts';
import { checkSession } from '../../checks.ts';
import { notHeldError } from '../../errors.ts';
import type { Session } from '../../session.ts';
import type { Guard } from '../../store.ts';
import { retryCall } from '../../waits.ts';
import type { Fenced } from '../fence.ts';
import { tokenIssuerOf } from '../grant.ts';
import { copyAsStored } from '../json.ts';
import type { TaskRecord } from './record.ts';
import { partId, type TaskRules } from './rules.ts';
import type { StoredTask, TaskTable } from './table.ts';

/**
 * A running task, as its handler sees it. `JSON.stringify` writes the fields that a `Fence` checks: `engine` and
 * `token`.
 */
export interface Task<Input = unknown, Result = unknown> {
  readonly id: string;
  readonly input: Input;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /**
   * A fencing token, higher than that of every earlier attempt. Send it with each write to another system, so that the
   * system can refuse late writes from a former worker.
   */
  readonly token: bigint;
  /** A signal that aborts when another worker may have taken the task, or when this worker must stop. */
  readonly signal: AbortSignal;
  /**
   * The value saved by the last {@link Task.checkpoint}, in this or an earlier attempt; `undefined` if there is none.
   */
  readonly lastCheckpoint: unknown;
  /**
   * Saves progress. If this attempt ends early, the next attempt can resume from the saved value.
   *
   * @throws InvalidOptionError if the value cannot be stored as JSON
   * @throws QuorateError with code `not-held` or `session-lost` when another worker may have the task; the handler must
   * stop
   */
  checkpoint(value: unknown): Promise<void>;
  /**
   * Splits the task into at most 10,000 parts that any worker can run. Return from the handler after this call. When
   * all parts have ended, the task runs again and {@link Task.gather} returns their results. The task occupies no
   * worker meanwhile.
   *
   * @throws QuorateError with code `already-split` if the task was split before; `not-held` when another worker may
   * have the task
   */
  split(inputs: Iterable<Input>): Promise<void>;
  /**
   * Returns the results of the parts in order, or `null` if the task has not been split. Parts that failed permanently
   * are `rejected`.
   */
  gather(): Promise<readonly PromiseSettledResult<Result>[] | null>;
}

/** The name and session under which a worker is registered. */
export interface WorkerIdentity {
  readonly name: string;
  readonly session: Session;
  /** The worker's liveness key. */
  readonly guard: Guard;
  /** Aborts once the worker has stopped and its session has ended, so that further writes are pointless. */
  readonly ended: AbortSignal;
}

/** The maximum number of parts (subtasks) into which a task can be split. */
const MAX_PARTS = 10_000;
const PART_BATCH_SIZE = 32;

/** The {@link Task} that is passed to a handler. */
export class RunningTask implements Task {
  readonly token: bigint;
  lastCheckpoint: unknown;
  readonly signal: AbortSignal;
  /** Unlinks the abort signals. Call it when the attempt has ended. */
  readonly end: () => void;
  /** The number of parts, if this attempt has split the task. */
  parts: number | null = null;
  readonly #table: TaskTable;
  readonly #rules: TaskRules;
  readonly #worker: WorkerIdentity;
  readonly #lossController = new AbortController();
  readonly #input: unknown;
  #storedTask: StoredTask;
  /** Serializes checkpoint writes. */
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(table: TaskTable, rules: TaskRules, claimed: StoredTask, worker: WorkerIdentity, stop: AbortSignal) {
    this.#table = table;
    this.#rules = rules;
    this.#worker = worker;
    this.#storedTask = claimed;
    this.token = claimed.revision;
    // The handler gets copies, because it may change them, and the record is written back.
    const { input, checkpoint } = parseStored(stringifyStored(claimed.record)) as TaskRecord;
    this.#input = input;
    this.lastCheckpoint = checkpoint;
    const controller = new AbortController();
    this.end = linkAbort(controller, [stop, worker.session.signal, this.#lossController.signal]);
    this.signal = controller.signal;
  }

  get id(): string {
    return this.#storedTask.record.id;
  }

  get input(): unknown {
    return this.#input;
  }

  get attempt(): number {
    return this.#storedTask.record.attempts;
  }

  /** Returns the fields that a `Fence` checks. */
  toJSON(): Fenced {
    return { ...tokenIssuerOf(this.#table.store), token: String(this.token) };
  }

  /** Tells the handler to stop. */
  abort(reason: unknown): void {
    this.#lossController.abort(reason);
  }

  /** Waits for pending checkpoints, and returns the task as last written. */
  async flushCheckpoints(): Promise<StoredTask> {
    await this.#lastWrite;
    return this.#storedTask;
  }

  async checkpoint(value: unknown): Promise<void> {
    // Copy the value now, because the handler may change it before the write starts.
    const checkpoint = copyAsStored('checkpoint', value, false);
    const writing = this.#lastWrite.then(() => this.#write(checkpoint));
    this.#lastWrite = writing.catch(() => {});
    await writing;
  }

  async #write(checkpoint: unknown): Promise<void> {
    const { session, guard } = this.#worker;
    throwIfInterrupted(this.#lossController.signal);
    checkSession(session);
    const record = { ...this.#storedTask.record, checkpoint };
    const written = await this.#table.update(this.#storedTask, record, session.signal, guard);
    this.#storedTask = written ?? this.#throwLost();
    this.lastCheckpoint = parseStored(stringifyStored(checkpoint));
    this.#lossController.signal.throwIfAborted();
  }

  #throwLost(): never {
    this.#lossController.abort(asInterruption(notHeldError({ key: `task ${this.id}`, token: this.token })));
    throw asRefusal(this.#lossController.signal.reason);
  }

  /**
   * Throws unless this attempt still owns the task, so that it cannot replace the parts of a later attempt. `run`
   * distinguishes tasks that reuse an id.
   */
  async #requireHeld(): Promise<void> {
    const { run, worker, attempts } = this.#storedTask.record;
    const found = (await this.#read(this.id))?.record;
    if (found === undefined || found.run !== run || found.worker !== worker || found.attempts !== attempts)
      this.#throwLost();
  }

  #read(id: string): Promise<StoredTask | null> {
    const { signal } = this.#worker.session;
    return retryCall(this.#table.store, signal, () => this.#table.read(id, signal));
  }

  async split(partInputs: Iterable<unknown>): Promise<void> {
    const inputs = checkList('inputs', partInputs, 'inputs of parts').map((input, part): unknown =>
      copyAsStored(`inputs[${part}]`, input),
    );
    checkNumber('inputs.length', inputs.length, { min: 0, max: MAX_PARTS });
    if (this.#storedTask.record.parts !== undefined) {
      throw new QuorateError(
        'already-split',
        `the task ${this.id} is already split; call gather() for the results of its parts`,
      );
    }
    await asOneCall(undefined, async (write) => {
      for (let first = 0; first < inputs.length; first += PART_BATCH_SIZE) {
        const due = this.#table.now();
        const parts = inputs
          .slice(first, first + PART_BATCH_SIZE)
          .map((input, index) => this.#partOf(input, first + index, due));
        const found = await Promise.all(parts.map(({ id }) => this.#read(id)));
        await this.#requireHeld();
        await Promise.all(parts.map((part, index) => write(this.#addPart(part, found[index]!))));
        this.#table.wakeWorkers(due);
      }
    });
    this.parts = inputs.length;
  }

  #partOf(input: unknown, part: number, due: number): TaskRecord {
    const { id, run } = this.#storedTask.record;
    return { id: partId(id, part), state: 'waiting', due, input, attempts: 0, parent: { id, part, run } };
  }

  /**
   * Adds a part. Keeps a part that an earlier attempt added with the same input. Replaces other parts, such as those of
   * an earlier task with this id.
   */
  async #addPart(part: TaskRecord, found: StoredTask | null): Promise<void> {
    const { signal } = this.#worker.session;
    if (found === null) {
      if ((await this.#table.add(part, signal)) !== null) return;
    } else {
      const { parent, input } = found.record;
      if (parent?.id !== this.id) {
        const why = `there is a task ${part.id} already, which is not a part of ${this.id}; use other ids`;
        throw new QuorateError('conflict', why);
      }
      if (parent.run === part.parent?.run && JSON.stringify(input) === JSON.stringify(part.input)) return;
      await retryCall(this.#table.store, signal, () => this.#table.remove(found, signal));
    }
    const current = await this.#read(part.id);
    await this.#requireHeld();
    return this.#addPart(part, current);
  }

  async gather(): Promise<readonly PromiseSettledResult<never>[] | null> {
    const { record } = this.#storedTask;
    const { parts } = record;
    if (parts === undefined) return null;
    const results: PromiseSettledResult<never>[] = [];
    while (results.length < parts) {
      const end = Math.min(results.length + PART_BATCH_SIZE, parts);
      const { signal } = this.#worker.session;
      const read = (): Promise<(StoredTask | null)[]> => this.#rules.readParts(record, results.length, end, signal);
      for (const stored of await retryCall(this.#table.store, signal, read)) {
        const part = stored?.record;
        if (part?.state === 'done' && part.error === undefined)
          results.push({ status: 'fulfilled', value: part.result as never });
        else results.push({ status: 'rejected', reason: this.#partError(results.length, part?.error) });
      }
    }
    return results;
  }

  #partError(part: number, why = 'it was removed'): QuorateError {
    return new QuorateError('task-failed', `the task ${partId(this.id, part)} has no result: ${why}`);
  }
}
