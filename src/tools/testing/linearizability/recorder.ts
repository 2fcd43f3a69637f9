import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, OverloadedError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { History, HistoryOperation } from './history.ts';

/** Options of a {@link HistoryRecorder}. */
export interface HistoryRecorderOptions {
  /**
   * The clock for the times of calls and returns. Equal times are adjusted to keep the order in which they were
   * recorded.
   *
   * @defaultValue none: calls and returns are numbered, which is all that a check needs
   */
  readonly clock?: Pick<Clock, 'now'>;
  /**
   * How many operations may be recorded.
   *
   * @defaultValue 1,000,000, which takes a few hundred megabytes. The limit keeps a test that never stops from using
   * all memory
   */
  readonly maxOperations?: number;
}

/** An operation that is being recorded. It is mutated in place, because a history may have a million operations. */
interface RecordedOperation<Input, Output> {
  readonly process: number | string;
  readonly input: Input;
  readonly calledAt: number;
  outcome: HistoryOperation<Input, Output>['outcome'];
  output: Output | undefined;
  returnedAt: number | null;
}

/**
 * The amount that is added to a timestamp to keep timestamps strictly increasing. It is far below any clock's
 * resolution, but large enough to survive floating-point rounding in a long run.
 */
const TICK_MS = 1e-6;

/**
 * Records calls and their results, for {@link checkLinearizability}. All callers must share one recorder in one
 * process, since the clocks of different machines cannot be compared. Record a call before it starts and a return after
 * the call has ended, or the check may report false violations.
 *
 * A recorded operation takes about 200 bytes.
 */
export class HistoryRecorder<Input, Output> {
  readonly #clock: Pick<Clock, 'now'> | null;
  readonly #maxOperations: number;
  readonly #operations: RecordedOperation<Input, Output>[] = [];
  #lastTime = 0;

  /** @throws `InvalidOptionError` */
  constructor(options: HistoryRecorderOptions = {}) {
    checkOptionKeys('HistoryRecorder', options, 'clock maxOperations');
    this.#clock = options.clock ?? null;
    this.#maxOperations = checkNumber('maxOperations', options.maxOperations ?? 1_000_000, { min: 1 });
    if (this.#clock !== null) this.#lastTime = -Infinity;
  }

  /**
   * Records the start of a call, and returns its id. The outcome is unknown until you record another one.
   *
   * @throws `OverloadedError` if `maxOperations` is reached
   */
  call(process: number | string, input: Input): number {
    if (this.#operations.length >= this.#maxOperations) throw new OverloadedError('the history', this.#maxOperations);
    const calledAt = this.#now();
    return (
      this.#operations.push({ process, input, calledAt, outcome: 'unknown', output: undefined, returnedAt: null }) - 1
    );
  }

  /** Records that a call returned, with its output. */
  ok(id: number, output: Output): void {
    this.#operations[id]!.output = output;
    this.#end(id, 'ok');
  }

  /** Records that a call certainly had no effect and will have none. */
  failed(id: number): void {
    this.#end(id, 'failed');
  }

  /** Records that the outcome of a call will stay unknown, as after a timeout. */
  unknown(id: number): void {
    this.#end(id, 'unknown');
  }

  /**
   * Calls `make`, and records its start and its end. An error counts as `failed` only if it comes from this library and
   * its `outcome` says so; any other error counts as `unknown`. If an error is really an answer, as when a
   * compare-and-set rejects on another value, catch it in `make` and return an output.
   */
  async record(process: number | string, input: Input, make: () => Promise<Output>): Promise<Output> {
    const id = this.call(process, input);
    try {
      const output = await make();
      this.ok(id, output);
      return output;
    } catch (error) {
      if (isQuorateError(error) && error.outcome === 'failed') this.failed(id);
      else this.unknown(id);
      throw error;
    }
  }

  /**
   * Returns the operations so far, in the order of their calls. Calls that are still open can be completed afterwards.
   */
  history(): History<Input, Output> {
    return this.#operations.slice() as HistoryOperation<Input, Output>[];
  }

  #end(id: number, outcome: RecordedOperation<Input, Output>['outcome']): void {
    const operation = this.#operations[id]!;
    operation.outcome = outcome;
    operation.returnedAt = this.#now();
  }

  #now(): number {
    this.#lastTime = this.#clock === null ? this.#lastTime + 1 : Math.max(this.#clock.now(), this.#lastTime + TICK_MS);
    return this.#lastTime;
  }
}
