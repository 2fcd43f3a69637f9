/**
 * The linearizability search's cache of model states and transitions. It needs only `step` and `key`, from the model
 * itself or from its pruning hints (`Hindsight`).
 */
import type { Hindsight, HindsightOperation } from './model.ts';

/** The result of a step that the model does not allow. */
export const IMPOSSIBLE = -1;

/** The approximate memory cost of a cached state, with its map entry and step table. */
const STATE_BYTES = 240;
/** The approximate memory cost of a cached step. */
const STEP_BYTES = 32;

/** The input and output of an operation, as passed to a model. */
export interface Step<Input, Output> {
  readonly input: Input;
  readonly output: Output | undefined;
}

/**
 * Interns model states as small integers, and memoizes transitions, so that the model computes each step from each
 * state only once.
 */
export class States<State, Input, Output> {
  readonly #model: Pick<Hindsight<State, Input, Output>, 'step' | 'key'>;
  readonly #operations: readonly HindsightOperation<Input, Output>[];
  readonly #ids = new Map<string | number, number>();
  readonly #states: State[] = [];
  readonly #steps: Map<number, number>[] = [];
  #bytes = 0;

  /** The initial state gets the id 0. */
  constructor(
    initial: State,
    model: Pick<Hindsight<State, Input, Output>, 'step' | 'key'>,
    operations: readonly HindsightOperation<Input, Output>[],
  ) {
    this.#model = model;
    this.#operations = operations;
    this.#idOf(initial);
  }

  /** The approximate memory use. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The id of the state after `operation`, or {@link IMPOSSIBLE}. */
  next(from: number, operation: number): number {
    const cached = this.#steps[from]!.get(operation);
    if (cached !== undefined) return cached;
    const state = this.#model.step(this.#states[from]!, this.#operations[operation]!);
    const to = state === null ? IMPOSSIBLE : this.#idOf(state);
    this.#steps[from]!.set(operation, to);
    this.#bytes += STEP_BYTES;
    return to;
  }

  /** The model's key of a state, as text. */
  describe(id: number): string {
    return String(this.#model.key(this.#states[id]!));
  }

  #idOf(state: State): number {
    const key = this.#model.key(state);
    const cached = this.#ids.get(key);
    if (cached !== undefined) return cached;
    const id = this.#states.push(state) - 1;
    this.#ids.set(key, id);
    this.#steps.push(new Map());
    // Count two bytes per character of the key, and assume that the state is as large as its key.
    this.#bytes += STATE_BYTES + (typeof key === 'string' ? 4 * key.length : 0);
    return id;
  }
}
