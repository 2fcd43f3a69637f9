import type { UnlessMethods } from '../../../core/codec/stored-json.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { checkNumber, checkOptionKeys, defaultUpTo } from '../../../core/options.ts';
import { checkName } from '../../../engines/sql/table.ts';
import type { Branch, BranchContext } from '../branch.ts';
import { storedName } from '../records.ts';
import type { SagaEvent, SagaSelectOptions } from './select.ts';

/** The context passed to a step's function. */
export interface StepContext extends BranchContext {
  /**
   * An idempotency key to send with requests: it stays the same when the step is retried. A compensation (`undo`) gets
   * a different key, but the same `transaction` and `branch` as the step that it undoes.
   */
  readonly key: string;
}

/** Options of a step. */
export interface StepOptions {
  /**
   * Marks the point of no return. Once this step has succeeded, nothing is compensated, and later steps are retried
   * until they succeed.
   *
   * @defaultValue `false`
   */
  readonly pivot?: boolean;
  /**
   * How many attempts the step gets before the transaction aborts.
   *
   * @defaultValue no limit: the step is retried until the transaction times out
   */
  readonly maxAttempts?: number;
  /**
   * How long the step may take with all its attempts, in milliseconds, including restarts. Then its signal aborts, and
   * it rejects with a `TimeoutError`. If it may have had an effect, it is compensated like any other failed
   * step, but steps without a compensation may run first.
   * If it ignores the signal and succeeds later, the process
   * that timed it out calls its `undo` again, or reports it if the step has been repeated.
   *
   * @defaultValue no limit
   */
  readonly timeoutMs?: number;
  /**
   * Returns `true` for additional errors that must not be retried, such as certain HTTP statuses.
   *
   * @defaultValue none
   */
  readonly isFinal?: (error: unknown) => boolean;
  /**
   * The names of the events that cancel the step. Once such an event is in the inbox, the step's signal aborts, and it
   * rejects with code `cancelled`; `details.event` is the event's name. It gets 5 s to stop, and is then compensated as
   * after a timeout. The event stays in the inbox, and cancels further steps, until `select` takes it or the saga calls
   * `continueAsNew`. A pivot cannot be cancelled.
   *
   * @defaultValue none
   */
  readonly cancelOn?: readonly string[];
}

/** Options of a step that is a function. */
export interface FunctionStepOptions<Result> extends StepOptions {
  /**
   * The step's compensation. It runs when the transaction aborts or, if the step fails and the saga continues,
   * before the next step. It is retried until it succeeds.
   * Also called when it
   * is unknown whether the step had an effect, so it must do nothing if the step had no effect.
   *
   * @param result - what the step returned; `undefined` if that is not known
   */
  readonly undo?: (result: Result | undefined, context: StepContext) => unknown;
}

/** Options of `step.child`. */
export interface ChildOptions<Result> extends Pick<FunctionStepOptions<Result>, 'undo'> {
  /**
   * The id of the child's transaction, for `send` and the operator; at most 128 characters.
   *
   * @defaultValue the step's idempotency key, such as `order-1/ship`
   */
  readonly id?: string;
}

/**
 * Runs a step of a transaction and stores its result. A resumed transaction gets the stored result and does not run the
 * step again.
 *
 * A result is stored as JSON of at most a million characters, with its dates and bigints. An instance of a class comes
 * back as its JSON, and is typed accordingly. A result that JSON would empty, such as a `Map`, pauses the transaction.
 */
export interface Step {
  <Result>(
    name: string,
    run: ((context: StepContext) => Result | Promise<Result>) & UnlessMethods<Result, never>,
    options?: FunctionStepOptions<Result>,
  ): Promise<Result>;
  <Result>(name: string, branch: Branch<Result>, options?: StepOptions): Promise<Result>;
  <Result>(
    name: string,
    run: (context: StepContext) => Result | Promise<Result>,
    options?: FunctionStepOptions<AsStored<Result>>,
  ): Promise<AsStored<Result>>;
}

/** What remains of a value with methods once it is stored. Nothing is known of a `Response` or a collection. */
type AsStored<Value> = Value extends string | number | bigint | boolean | null | undefined | Date
  ? Value
  : Value extends { toJSON(...values: never[]): infer Json }
    ? Json
    : Value extends readonly unknown[]
      ? { [Index in keyof Value]: AsStored<Value[Index]> }
      : Value extends Iterable<unknown> | { readonly bodyUsed: boolean }
        ? unknown
        : { [Key in keyof Value as Value[Key] extends CallableFunction ? never : Key]: AsStored<Value[Key]> };

/**
 * The `step` argument of a saga's function: a {@link Step} that can also wait. A transaction that does nothing but wait
 * for more than a second is unloaded from memory and kept only in the store. Its deadlines stay the same across
 * restarts.
 *
 * A negative duration counts as 0, so you can wait until a date that may have passed.
 */
export interface SagaStep<Input = unknown> extends Step {
  /** Waits for `ms` milliseconds. A negative time counts as 0. */
  readonly sleep: (name: string, ms: number) => Promise<void>;
  /**
   * Stored format: an open transaction replays only through the call that wrote its records. Waits for the next event of
   * this name, and rejects with a `TimeoutError` after `timeoutMs`. New sagas use {@link select}.
   *
   * @hidden
   */
  readonly event: <Value = unknown>(name: string, options?: { readonly timeoutMs?: number }) => Promise<Value>;
  /** The saga's `version` when this transaction started, or when it last called `continueAsNew`. */
  readonly version: number;
  /**
   * Commits the steps so far, and runs the function again with this input, an empty history and the current version.
   * The transaction keeps its id, its `timeoutMs` and its unread events, and still recognises redeliveries of its last
   * 1000 events. Return the promise, which never resolves.
   */
  readonly continueAsNew: (input: Input) => Promise<never>;
  /**
   * Takes the oldest event with one of the given names from the inbox, and waits if there is none. Resolves with `null`
   * on a timeout. Each call takes an event whether or not you await it, so do not pass it to `Promise.race`: use
   * the option `cancelOn` of a step. The transaction needs attention if an earlier `select` for one of these events
   * is still waiting, and may have lost a race.
   *
   * @throws ClosedError after `closeInbox`
   */
  readonly select: {
    <Events = Record<string, unknown>>(
      options: SagaSelectOptions<Events> & { readonly timeoutMs?: undefined; readonly untilAgeMs?: undefined },
    ): Promise<SagaEvent<Events>>;
    <Events = Record<string, unknown>>(options: SagaSelectOptions<Events>): Promise<SagaEvent<Events> | null>;
  };
  /**
   * Makes `send` resolve with `false` for all further events, and takes the unread ones, oldest first. `continueAsNew`
   * opens the inbox again.
   */
  readonly closeInbox: <Events = Record<string, unknown>>() => Promise<SagaEvent<Events>[]>;
  /**
   * Starts another saga exactly once, and resolves with its result. The parent holds no slot while it waits, and does not
   * end before its children. Some process must `work` on the child's saga.
   *
   * If the parent aborts, it first aborts its running children and waits for them. A child that has committed, or is
   * past its pivot, is compensated by the option `undo`.
   *
   * @throws TransactionAbortedError if the child was aborted. Unless you catch it, the parent aborts too.
   * @throws QuorateError with code `id-reused` if another transaction has the child's id
   */
  readonly child: {
    <Result>(name: string, child: Saga<undefined, Result>): Promise<Result>;
    <ChildInput, Result>(
      name: string,
      child: Saga<ChildInput, Result>,
      input: NoInfer<ChildInput>,
      options?: ChildOptions<Result>,
    ): Promise<Result>;
  };
}

/** A {@link SagaStep}. Temporal and others call a saga's function a workflow. */
export type WorkflowStep<Input = unknown> = SagaStep<Input>;

/** Options of `Coordinator.send`. */
export interface SendEventOptions {
  /**
   * Identifies the event, in at most 128 characters, such as the id of a webhook. An event with a new id is queued
   * until the saga waits for it, and one with a known id is ignored.
   *
   * @defaultValue none: `send` refuses an event with the name and value of an earlier one, since it may be a repeat
   */
  readonly id?: string | undefined;
}

/** Options of {@link saga}. */
export interface SagaOptions {
  /**
   * The transaction's timeout, counted from its start, in milliseconds. The transaction aborts after that time.
   * An open transaction keeps the timeout that it started with, unless you raise it without a new `version`.
   *
   * @defaultValue none
   */
  readonly timeoutMs?: number;
  /**
   * The backoff before the first retry of a step, in milliseconds. It doubles with each retry. Jitter shortens each
   * delay by up to half.
   *
   * @defaultValue 100
   */
  readonly firstPauseMs?: number;
  /**
   * The maximum backoff between retries of a step, in milliseconds.
   *
   * @defaultValue 60,000, or `firstPauseMs` if that is more
   */
  readonly maxPauseMs?: number;
  /**
   * How many attempts must fail in a row before the transaction is marked as needing attention. Retries continue.
   *
   * @defaultValue 10
   */
  readonly attentionAfter?: number;
  /**
   * The error classes that your saga tests with `instanceof`, or throws to abort, such as `{ SoldOut }`. A step's
   * error is stored under its key, so keep the key when you rename the class. Its fields of plain data, bigints and dates are stored whole, up to
   * 100,000 characters in all, so keep credentials out of them.
   *
   * @defaultValue none
   */
  readonly errors?: Readonly<Record<string, abstract new (...values: never[]) => Error>>;
  /**
   * The version of the function, from 1 to 1000. Raise it when you add, remove or rename a step or a wait, and branch
   * on `step.version`. A transaction stores the version that started it, and only processes with that version or a
   * higher one run it. Operators see version 2 of `order` under the name `order~v2`.
   *
   * A transaction needs attention if the function does not call all its recorded steps before a new one. So without a new
   * version, you may change only the steps that no open transaction has reached, and add an event to a `select`.
   *
   * @defaultValue 1
   */
  readonly version?: number;
}

/** The options that determine when a step is retried. */
export type RetryOptions = Required<Omit<SagaOptions, 'errors' | 'version'>>;

/** A saga definition. Made by {@link saga}. */
export interface Saga<Input = unknown, Result = unknown> {
  readonly name: string;
  /** The function that runs the steps. */
  readonly run: (step: Step, input: Input) => Result | Promise<Result>;
  readonly options: RetryOptions & SagaOptions;
}

/** Any {@link Saga}. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- inputs are inferred, and nothing narrower takes them all
export type AnySaga = Saga<any, any>;

/**
 * Defines a transaction as a function of steps. If the function throws a step's error, a `FinalError` or a class in
 * the option `errors`, all steps are compensated in reverse order. Any other error is a bug: the transaction needs
 * attention, and continues once a fixed function is deployed. If it holds the locks of an XA, AT or held branch, it
 * aborts instead.
 *
 * After a crash it runs again with the stored results of its steps, so it must be deterministic: put all waiting, side
 * effects and values that vary between runs inside steps.
 *
 * - Errors that clear up during a rolling deploy are retried, although the error table calls them final:
 *   `unknown-function`, `unknown-command`, `command-unavailable` and `version-differs`.
 * - While a wait is open, the function may await a computation for a second after it has received a result. After
 *   that, it counts as waiting.
 * - In a replay, the function gets a stored copy of a step's error. A class in the option `errors` keeps all its plain
 *   fields. Any other error keeps its message, causes, `details` and fields such as `code`, but loses requests,
 *   headers, objects and fields whose names suggest a credential. If the function then skips a step that it had begun,
 *   the transaction needs attention.
 *
 * @param name - the name under which transactions are stored; do not change it
 * @throws InvalidOptionError
 */
export function saga<Input, Result>(
  name: string,
  run: (step: SagaStep<Input>, input: Input) => Result | Promise<Result>,
  options: SagaOptions = {},
): Saga<Input, Result> {
  checkOptionKeys('saga', options, 'timeoutMs firstPauseMs maxPauseMs attentionAfter errors version');
  const { timeoutMs = Infinity, attentionAfter = 10 } = options;
  const { firstPauseMs = defaultUpTo(100, options.maxPauseMs), maxPauseMs = Math.max(60_000, firstPauseMs) } = options;
  const { version } = options;
  if (version !== undefined)
    checkName('name', storedName(name, checkNumber('version', version, { min: 1, max: 1000 })));
  return Object.freeze({
    name: checkName('name', name),
    run: run as Saga<Input, Result>['run'], // users' tests may call it with a plain Step
    options: {
      timeoutMs: timeoutMs === Infinity ? Infinity : checkNumber('timeoutMs', timeoutMs, { min: 1 }),
      firstPauseMs: checkNumber('firstPauseMs', firstPauseMs, { min: 1 }),
      maxPauseMs: checkNumber('maxPauseMs', maxPauseMs, { min: firstPauseMs }),
      attentionAfter: checkNumber('attentionAfter', attentionAfter, { min: 1 }),
      ...(version !== undefined && { version }),
      ...(options.errors !== undefined && { errors: checkErrorClasses(options.errors) }),
    },
  });
}

function checkErrorClasses(errors: Required<SagaOptions>['errors']): Required<SagaOptions>['errors'] {
  const isErrorClass = (value: unknown): boolean => typeof value === 'function' && value.prototype instanceof Error;
  if (Boolean(errors) && isPlain(errors) && Object.values(errors).every(isErrorClass)) return { ...errors };
  throw new InvalidOptionError('errors', errors, 'an object of classes that extend Error, such as { SoldOut }');
}
