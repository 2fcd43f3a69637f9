import { checkHandler } from '../../../../core/callback-results.ts';
import type { UnlessMethods } from '../../../../core/codec/stored-json.ts';
import { InvalidOptionError } from '../../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../../core/options.ts';
import { type LogOptions, type Report, Reporter, type Warner } from '../../../../core/report.ts';
import { systemRandom } from '../../../../core/system.ts';
import { checkSignal, holdProcessUntil } from '../../../../core/waiting/index.ts';
import type { CallOptions } from '../../../../host/requests/call-options.ts';
import { outsideTrace } from '../../../../host/requests/traced.ts';
import { createStoreReporter } from '../../background.ts';
import { requireFencing } from '../../checks.ts';
import { internalsOf } from '../../internals.ts';
import type { CoordinationStore, ListOptions } from '../../store.ts';
import { retryCall, signalOf } from '../../waits.ts';
import { copyAsStored } from '../json.ts';
import { TaskQuota } from './quota.ts';
import type { TaskRecord, TaskState } from './record.ts';
import { TaskRules, type TaskFailure } from './rules.ts';
import { TaskTable } from './table.ts';
import type { Task } from './task.ts';
import { TaskWorker } from './worker.ts';

/** Options of {@link Tasks}. */
export interface TasksOptions extends LogOptions {
  /**
   * How long an unresponsive worker keeps its tasks, in milliseconds. Other workers take them over after twice that
   * time.
   *
   * @defaultValue 15,000
   */
  readonly ttlMs?: number;
  /**
   * How many attempts a task gets before it fails permanently. Attempts whose worker died count too.
   *
   * @defaultValue 5
   */
  readonly maxAttempts?: number;
  /**
   * The maximum backoff before the first retry, in milliseconds. It doubles with each retry, up to an hour.
   *
   * @defaultValue 1000
   */
  readonly retryMs?: number;
  /**
   * How long finished tasks are kept, in milliseconds. During that time, adding the same id again does nothing.
   *
   * @defaultValue 3,600,000: an hour
   */
  readonly keepMs?: number;
  /** How long a task is kept after it has failed permanently, in milliseconds. @defaultValue 2,592,000,000: 30 days */
  readonly keepFailedMs?: number;
  /**
   * The approximate limit on the number of tasks, including finished tasks that are still kept.
   *
   * @defaultValue 100,000
   */
  readonly maxTasks?: number;
  /**
   * Gets the error of each attempt that fails, with its task. Also gets the worker's store errors, without a task.
   *
   * @defaultValue none: the errors go to `log`. If `log` is not set either, they are reported like the store's own
   * errors.
   */
  readonly onError?: ((error: unknown, task?: TaskFailure) => void) | undefined;
  /**
   * Allows an engine without fencing tokens, where a task may run twice at the same time after a failover.
   *
   * @defaultValue `false`: such an engine is refused
   */
  readonly unsafe?: boolean;
  /** Returns a uniform random number in [0, 1), for backoff jitter. @defaultValue the store's `random` option */
  readonly random?: () => number;
}

/** Options of {@link Tasks.add}. */
export interface AddTaskOptions extends CallOptions {
  /** When to run the task: a `Date`, or milliseconds since 1970. @defaultValue at once */
  readonly runAt?: Date | number;
}

/** Options of {@link Tasks.work}. */
export interface WorkOptions extends CallOptions {
  /** How many tasks run at once; 1 to 1000. @defaultValue 1 */
  readonly concurrency?: number;
  /**
   * How long a handler may take, in milliseconds. After that time the task's signal aborts, and the attempt counts as
   * failed even if the handler later succeeds.
   *
   * @defaultValue `Infinity`: no timeout
   */
  readonly timeoutMs?: number;
}

/** The status of a task. */
export interface TaskStatus {
  readonly id: string;
  readonly state: TaskState;
  readonly input: unknown;
  readonly attempts: number;
  readonly checkpoint: unknown;
  readonly result: unknown;
  /** Why the last attempt failed. For a task that is done: why its result was not kept. */
  readonly error: string | undefined;
}

/**
 * A durable task queue. Tasks start in the order in which they became due. Each task runs at least once. It runs again,
 * from its last checkpoint, if it fails or its worker dies or is cut off. Two workers can briefly run the same task, so
 * send the task's `token` with each effect that must happen only once.
 *
 * Prefer `quorate/jobs`, unless your only server is etcd, Consul, ZooKeeper or NATS.
 *
 * Tasks that one process adds with the same due time start in the order it added them. A retried task goes to the back.
 * Several workers may overtake each other by a few tasks.
 *
 * To keep that order, a process schedules at most 16 tasks per millisecond. A task is delayed by at most 10 s: beyond
 * 160,000 tasks with one `runAt`, the rest run in any order.
 *
 * Workers use their own clocks, but ignore a forward jump until it has lasted 5 s. If a worker whose clock is ahead
 * dies, that delays its running tasks by at most 30 s more.
 *
 * Adding a task takes one read and 3 small writes. Running it takes about 8 store requests, and one for each
 * `checkpoint`, regardless of queue length. Idle workers poll every 10 s, and new tasks wake them.
 */
export class Tasks<Input = unknown, Result = unknown> {
  readonly #store: CoordinationStore;
  readonly #table: TaskTable;
  readonly #rules: TaskRules;
  readonly #options: Required<Pick<TasksOptions, 'ttlMs' | 'random'>>;
  readonly #report: Report;
  readonly #warner: Warner;
  readonly #handlerName: string;
  readonly #quota: TaskQuota;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options: TasksOptions = {}) {
    const { ttlMs = 15_000, maxTasks = 100_000, unsafe = false } = options;
    const { maxAttempts = 5, retryMs = 1000, keepMs = 3_600_000, keepFailedMs = 2_592_000_000 } = options;
    const { random = internalsOf(store).random ?? systemRandom } = options;
    checkOptionKeys(
      'Tasks',
      options,
      'ttlMs maxAttempts retryMs keepMs keepFailedMs maxTasks unsafe random onError log',
    );
    requireFencing(store, unsafe);
    for (const [option, value] of Object.entries({ ttlMs, retryMs, keepMs, keepFailedMs }))
      checkNumber(option, value, { min: 1, max: 1e12 });
    checkNumber('maxAttempts', maxAttempts, { min: 1 });
    checkNumber('maxTasks', maxTasks, { min: 1 });
    this.#store = store;
    this.#handlerName = `the handler of the tasks ${name}`;
    this.#report = createStoreReporter(store, options, 'a task worker had an error and continues');
    this.#table = new TaskTable(store, name, this.#report);
    this.#warner = new Reporter({ log: options.log ?? internalsOf(store).log });
    const fieldsOf = ({ id, attempt }: TaskFailure): Record<string, unknown> => ({ task: id, attempt });
    // Separate reporters, so that throttling of retry warnings never suppresses the final failure.
    const [reportRetry, reportFinal] = ['failed, and is run again', 'was given up'].map((outcome) =>
      createStoreReporter(store, options, `a task of ${JSON.stringify(name)} ${outcome}`, fieldsOf),
    );
    const report = (error: unknown, task: TaskFailure): void =>
      (task.isGivenUp ? reportFinal : reportRetry)!(error, task);
    const policy = { maxAttempts, retryMs, keepMs, keepFailedMs, checkMs: ttlMs, random, report };
    this.#rules = new TaskRules(this.#table, policy);
    this.#options = { ttlMs, random };
    this.#quota = new TaskQuota(this.#table, maxTasks);
  }

  /**
   * Adds a task, and returns whether it is new. Adding the same id again does nothing. Waits through outages of the
   * store.
   *
   * @throws InvalidOptionError; OverloadedError if the queue has reached `maxTasks`; QuorateError with code `too-large`
   * if the task exceeds the store's size limit for a value
   */
  async add(id: string, input: Input, options: AddTaskOptions = {}): Promise<boolean> {
    const { runAt = this.#table.now() } = checkOptionKeys('add', options, 'runAt signal', this.#warner);
    if (typeof id !== 'string' || id === '') throw new InvalidOptionError('id', id, 'a non-empty string');
    const due = Math.ceil(checkNumber('runAt', Number(runAt), { min: 0, max: 1e15, integer: false }));
    const copy = copyAsStored('input', input);
    const signal = checkSignal(options.signal) ?? new AbortController().signal;
    const record = { id, state: 'waiting', due, input: copy, attempts: 0 } as const;
    const writeSettled = Promise.withResolvers<void>();
    const mayAdd = async (): Promise<boolean> => {
      if (await retryCall(this.#store, signal, () => this.#table.has(id, signal))) return false;
      await this.#quota.reserve(signal, writeSettled.promise);
      return true;
    };
    const added = await holdProcessUntil(
      this.#store.clock,
      this.#table.add(record, signal, mayAdd).finally(writeSettled.resolve),
    );
    if (added !== null) this.#table.wakeWorkers(added.record.due);
    return added !== null;
  }

  /**
   * Runs tasks as they become due, until the signal aborts. Then the signals of running tasks abort, and the call
   * resolves once their handlers have ended. A handler's return value is the result of its task. If the handler throws,
   * the task runs again later.
   *
   * @throws InvalidOptionError; ClosedError when the store is closed
   */
  async work(
    handler: ((task: Task<Input, Result>) => Result | void | Promise<Result | void>) &
      UnlessMethods<Result, 'a result is stored as JSON: declare it as plain data and dates'>,
    options: WorkOptions = {},
  ): Promise<void> {
    const { concurrency = 1, timeoutMs = Infinity, signal } = options;
    checkOptionKeys('work', options, 'concurrency timeoutMs signal', this.#warner);
    checkHandler('handler', handler);
    checkNumber('concurrency', concurrency, { min: 1, max: 1000 });
    if (timeoutMs !== Infinity) checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    const stop = checkSignal(signal) ?? new AbortController().signal;
    const { ttlMs, random } = this.#options;
    const run = handler as (task: Task<never, never>) => unknown;
    const common = {
      table: this.#table,
      rules: this.#rules,
      ttlMs,
      report: this.#report,
      random,
      name: this.#handlerName,
    };
    const worker = new TaskWorker({ ...common, handler: (task) => run(task as never), concurrency, timeoutMs, stop });
    await holdProcessUntil(
      this.#store.clock,
      outsideTrace(() => worker.run()),
    );
  }

  /** Returns the status of a task; `null` if it does not exist or is no longer kept. */
  async get(id: string, options?: CallOptions): Promise<TaskStatus | null> {
    const task = await this.#table.read(id, signalOf('get', options, this.#warner));
    return task === null ? null : toStatus(task.record);
  }

  /**
   * Lists tasks that failed permanently: the first 100, unless you set `limit`. Inspect them, then `retry` or `remove`
   * them.
   */
  async failed(options: ListOptions = {}): Promise<readonly TaskStatus[]> {
    const { limit = 100, signal } = checkOptionKeys('failed', options, 'limit signal', this.#warner);
    const ids = await this.#table.listFailedIds({ limit, signal });
    const tasks = await Promise.all(ids.map((id) => this.get(id, { signal })));
    return tasks.filter((task) => task?.state === 'failed') as readonly TaskStatus[];
  }

  /** Restarts a task that failed permanently, from its last checkpoint. Returns whether the task was in that state. */
  async retry(id: string, options: CallOptions = {}): Promise<boolean> {
    const signal = signalOf('retry', options, this.#warner) ?? new AbortController().signal;
    const task = await this.#table.read(id, signal);
    if (task?.record.state !== 'failed') return false;
    const reminder = this.#table.reminderOf(task.record);
    return this.#table.unmarkFailed(task.record, signal, () => {
      return this.#rules.requeue({ ...task.record, attempts: 0 }, task.revision, reminder, { afterMs: 0, signal });
    });
  }

  /**
   * Removes a task and its parts, and returns whether the task existed. A worker that is running the task notices at
   * its next checkpoint.
   */
  async remove(id: string, options?: CallOptions): Promise<boolean> {
    return this.#rules.remove(id, signalOf('remove', options, this.#warner) ?? new AbortController().signal);
  }
}

function toStatus({ id, state, input, attempts, checkpoint, result, error }: TaskRecord): TaskStatus {
  return { id, state, input, attempts, checkpoint, result, error };
}
