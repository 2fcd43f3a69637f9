/**
 * The linearizability checker. It splits a history into independent partitions, such as one per key, and searches each
 * for a valid sequential order. The searches share a step and memory budget, and take turns in slices; a search returns
 * `undecided` if its slice ended without a result.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { explain } from './explain.ts';
import type { History, HistoryOperation } from './history.ts';
import type { SequentialModel } from './model.ts';
import { Search, type LongestPrefix, type SearchOperation } from './search.ts';

/** Options of {@link checkLinearizability}. */
export interface LinearizabilityOptions {
  /**
   * How many steps to take before the answer is `unknown`. A step is an attempt to place one operation in the order. An
   * attempt counts as several steps if hundreds of operations are open at once.
   *
   * @defaultValue 500,000 plus ten per operation, which takes about a second. A typical correct history needs a few
   * steps per operation
   */
  readonly maxSteps?: number;
  /**
   * The approximate memory limit, in bytes. A partition that runs out of memory is left undecided.
   *
   * @defaultValue 256 MiB. With the default `maxSteps`, a check needs that much only if very many operations overlap
   */
  readonly maxMemoryBytes?: number;
}

/**
 * The result of {@link checkLinearizability}. Operations are identified by their index in the history.
 *
 * - `ok`: the history is linearizable. `orders` has a valid order for each partition. It leaves out operations that had
 *   no effect, or may have had none.
 * - `violation`: the named partition, which has these `operations`, is not linearizable. `culprit` is the first
 *   operation that cannot be explained: no valid order contains it and all operations that returned before it,
 *   whichever later ones are left out. `prefix` is one valid order of the operations that returned before it, and of
 *   some that were still open. `state` is the model's key of the state after `prefix`. For a model with `hindsight`,
 *   the culprit may not be the first such operation if finding the first would take more than 100,000 steps.
 * - `unknown`: a limit was reached before every partition was decided. The decided ones are linearizable.
 */
export type LinearizabilityResult =
  | { readonly verdict: 'ok'; readonly steps: number; readonly orders: ReadonlyMap<string, readonly number[]> }
  | {
      readonly verdict: 'violation';
      readonly steps: number;
      readonly partition: string;
      readonly operations: readonly number[];
      readonly prefix: readonly number[];
      readonly culprit: number;
      readonly state: string;
    }
  | { readonly verdict: 'unknown'; readonly steps: number; readonly undecided: readonly string[] };

/**
 * The number of search steps that each partition gets at first. Undecided partitions are then resumed round-robin, with
 * twice as many steps in each round.
 */
const FIRST_SLICE = 1000;

/**
 * The step budget for locating the violation in a partition that is known not to be linearizable. It takes well under a
 * second.
 */
const EXPLANATION_STEPS = 100_000;

const MIB = 1024 * 1024;

const OUTCOMES: readonly unknown[] = ['ok', 'failed', 'unknown'];

/**
 * Checks whether a history of concurrent operations is linearizable (Herlihy & Wing 1990). It is, if each operation can
 * be assigned a moment between its call and its return such that the model allows the operations in that order. The
 * same arguments give the same result on every machine.
 *
 * Partitions are searched in turns, so a hard one does not hide a violation in another. A violation that takes n steps
 * to find is found within about 2 n steps for each partition that is still undecided.
 *
 * The problem is NP-complete. The check takes about a microsecond per operation if few overlap. It takes exponential
 * time if many overlap and their order is ambiguous; the answer is then `unknown`. It checks one history, and does not
 * prove the system correct. Not for transactions over several objects with isolation weaker than strict
 * serialisability.
 *
 * The checker follows Wing and Gong (1993), Lowe (2017), and Horn and Kroening (2015). The queue model follows
 * Henzinger, Sezgin and Vafeiadis (2013).
 *
 * @throws InvalidOptionError if an option is out of range, the times of an operation are not numbers or not in order,
 * or an operation does not have the form that the model expects
 */
export function checkLinearizability<State, Input, Output>(
  history: History<Input, Output>,
  model: SequentialModel<State, Input, Output>,
  options: LinearizabilityOptions = {},
): LinearizabilityResult {
  const { maxSteps = 500_000 + 10 * history.length, maxMemoryBytes = 256 * MIB } = options;
  checkOptionKeys('checkLinearizability', options, 'maxSteps maxMemoryBytes');
  checkNumber('maxSteps', maxSteps, { min: 1 });
  checkNumber('maxMemoryBytes', maxMemoryBytes, { min: 1 });
  const result = new Check(history, model, maxSteps, maxMemoryBytes).run(partitionsOf(history, model));
  return result.verdict === 'violation'
    ? { ...result, operations: operationsOf(result.partition, history, model) }
    : result;
}

/** A partition that is not decided yet. */
interface PartitionSearch<State, Input, Output> {
  readonly name: string;
  readonly operations: readonly SearchOperation<Input, Output>[];
  readonly search: Search<State, Input, Output>;
}

/** One linearizability check: the searches of all partitions, and their shared step and memory budgets. */
class Check<State, Input, Output> {
  readonly #history: History<Input, Output>;
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #maxSteps: number;
  readonly #maxBytes: number;
  readonly #orders = new Map<string, readonly number[]>();
  readonly #abandonedPartitions: string[] = [];
  #undecidedSearches: PartitionSearch<State, Input, Output>[] = [];
  #steps = 0;
  #bytes = 0;

  constructor(
    history: History<Input, Output>,
    model: SequentialModel<State, Input, Output>,
    maxSteps: number,
    maxBytes: number,
  ) {
    this.#history = history;
    this.#model = model;
    this.#maxSteps = maxSteps;
    this.#maxBytes = maxBytes;
  }

  run(partitions: ReadonlyMap<string, readonly number[]>): LinearizabilityResult {
    for (const [name, operations] of partitions) {
      const violation = this.#startSearch(name, operations);
      if (violation !== null) return violation;
    }
    for (let slice = 2 * FIRST_SLICE; this.#undecidedSearches.length > 0 && this.#steps < this.#maxSteps; slice *= 2) {
      const violation = this.#runRound(slice);
      if (violation !== null) return violation;
    }
    const undecided = [...this.#abandonedPartitions, ...this.#undecidedSearches.map(({ name }) => name)];
    if (undecided.length > 0) return { verdict: 'unknown', steps: this.#steps, undecided };
    return { verdict: 'ok', steps: this.#steps, orders: this.#orders };
  }

  /**
   * Starts the search of a partition, with the model's pruning hints (`hindsight`) if any, and runs it for
   * `FIRST_SLICE` steps. That decides most partitions, so their searches can be freed before the next one starts.
   */
  #startSearch(name: string, operations: readonly number[]): LinearizabilityResult | null {
    if (this.#steps >= this.#maxSteps) {
      this.#abandonedPartitions.push(name);
      return null;
    }
    if (isValidSequence(this.#model, this.#history, operations)) {
      this.#steps += operations.length;
      this.#orders.set(name, operations);
      return null;
    }
    const searchOperations = operations.map((index) => toSearchOperation(this.#history, index));
    const hindsight = this.#model.hindsight?.(searchOperations);
    if (hindsight === null) return this.#toViolation(name, this.#explain(searchOperations));
    const search = new Search(this.#model, searchOperations, hindsight);
    return this.#runSlice({ name, operations: searchOperations, search }, FIRST_SLICE);
  }

  /** Runs one slice for each undecided partition. */
  #runRound(slice: number): LinearizabilityResult | null {
    const waiting = this.#undecidedSearches;
    this.#undecidedSearches = [];
    for (const entry of waiting) {
      this.#bytes -= entry.search.bytes;
      const violation = this.#runSlice(entry, slice);
      if (violation !== null) return violation;
    }
    return null;
  }

  #runSlice(entry: PartitionSearch<State, Input, Output>, slice: number): LinearizabilityResult | null {
    const { name, operations, search } = entry;
    const before = search.steps;
    const state = search.run(Math.min(slice, this.#maxSteps - this.#steps), this.#maxBytes - this.#bytes);
    this.#steps += search.steps - before;
    if (state === 'found') this.#orders.set(name, search.order());
    if (state === 'undecided') this.#requeue(entry);
    if (state !== 'impossible') return null;
    const isExact = this.#model.hindsight === undefined;
    return this.#toViolation(name, isExact ? search.furthest() : this.#explain(operations));
  }

  #requeue(entry: PartitionSearch<State, Input, Output>): void {
    const { bytes } = entry.search;
    if (this.#bytes + bytes > this.#maxBytes) this.#abandonedPartitions.push(entry.name);
    else {
      this.#undecidedSearches.push(entry);
      this.#bytes += bytes;
    }
  }

  #explain(operations: readonly SearchOperation<Input, Output>[]): LongestPrefix {
    return explain(this.#model, operations, { steps: EXPLANATION_STEPS, bytes: this.#maxBytes });
  }

  #toViolation(partition: string, { order, stuckAt, state }: LongestPrefix): LinearizabilityResult {
    const found = { partition, operations: [], prefix: order, culprit: stuckAt, state };
    return { verdict: 'violation', steps: this.#steps, ...found };
  }
}

/**
 * Whether the operations are sequential in the given order, and the model allows them. Then no search is needed, as for
 * most partitions of a large map.
 */
function isValidSequence<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  history: History<Input, Output>,
  operations: readonly number[],
): boolean {
  let state: State | null = model.init();
  let last = -Infinity;
  for (const index of operations) {
    const operation = history[index]!;
    if (operation.outcome !== 'ok' || operation.calledAt <= last) return false;
    last = operation.returnedAt;
    state = model.step(state, operation.input, operation.output);
    if (state === null) return false;
  }
  return true;
}

function toSearchOperation<Input, Output>(
  history: History<Input, Output>,
  index: number,
): SearchOperation<Input, Output> {
  const operation = history[index]!;
  const { input, calledAt } = operation;
  if (operation.outcome !== 'ok') return { index, input, output: undefined, calledAt, returnedAt: Infinity };
  return { index, input, output: operation.output, calledAt, returnedAt: operation.returnedAt };
}

/** Groups the operations that need linearizing by partition, in order of first occurrence. */
function partitionsOf<State, Input, Output>(
  history: History<Input, Output>,
  model: SequentialModel<State, Input, Output>,
): Map<string, number[]> {
  const partitions = new Map<string, number[]>();
  for (let index = 0; index < history.length; index++) {
    const operation = history[index]!;
    checkOperation(operation, index, model);
    const { outcome, input } = operation;
    if (outcome === 'failed' || (outcome === 'unknown' && model.isRead?.(input, undefined) === true)) continue;
    const name = model.partition?.(input) ?? '';
    const partition = partitions.get(name);
    if (partition === undefined) partitions.set(name, [index]);
    else partition.push(index);
  }
  return partitions;
}

/**
 * Returns the indexes of all operations of a partition, including those that the search skips: failed operations, and
 * reads with an unknown outcome.
 */
function operationsOf<State, Input, Output>(
  name: string,
  history: History<Input, Output>,
  model: SequentialModel<State, Input, Output>,
): number[] {
  const partitionOf = (input: Input): string => model.partition?.(input) ?? '';
  return [...history.keys()].filter((index) => partitionOf(history[index]!.input) === name);
}

/** Validates one operation of a history. `model.mistake` reports an input or output of the wrong shape. */
function checkOperation<State, Input, Output>(
  operation: HistoryOperation<Input, Output>,
  index: number,
  model: SequentialModel<State, Input, Output>,
): void {
  const { outcome, input } = operation;
  if (!OUTCOMES.includes(outcome))
    throw new InvalidOptionError(`history[${index}].outcome`, outcome, "'ok', 'failed' or 'unknown'");
  checkTimes(operation, index);
  const mistake = model.mistake?.(input, operation.outcome === 'ok' ? operation.output : undefined) ?? null;
  if (mistake === null) return;
  throw new InvalidOptionError(`history[${index}].${mistake.part}`, mistake.value, mistake.allowed);
}

function checkTimes(operation: HistoryOperation<unknown, unknown>, index: number): void {
  const { calledAt, returnedAt } = operation;
  if (!Number.isFinite(calledAt))
    throw new InvalidOptionError(`history[${index}].calledAt`, calledAt, 'a finite number');
  if (returnedAt === null && operation.outcome === 'unknown') return;
  const inOrder = Number.isFinite(returnedAt) && returnedAt! >= calledAt;
  if (!inOrder) throw new InvalidOptionError(`history[${index}].returnedAt`, returnedAt, `at least ${calledAt}`);
}
