/**
 * Adapts a hand-written model to the model checker's search, which works on states encoded as arrays of 32-bit words.
 */
import { QuorateError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import type { Budget } from './budget.ts';
import { compareValues } from './compare.ts';
import { Interner } from './interner.ts';
import type { Model } from './model.ts';
import type { StateSpace, Step } from './space.ts';
import { representative } from './symmetry.ts';

/**
 * The state space of a {@link Model}. A plain-object state is the tuple of its interned fields, and any other state is
 * a tuple of one id. A field that a step leaves unchanged costs only one comparison.
 */
export class ModelSpace<State, Action> implements StateSpace<State> {
  readonly width: number;
  readonly successor: Uint32Array<ArrayBuffer>;
  readonly #model: Model<State, Action>;
  readonly #interner: Interner;
  readonly #freeze: boolean;
  /** Whether the search is still running. Once it has stopped, it ignores further successors. */
  readonly #shouldContinue: () => boolean;
  /** The field names of a state; `null` if states are not plain objects. */
  readonly #fieldNames: readonly string[] | null;
  #successorState!: State;
  /** The last successor as the model produced it, before symmetry reduction replaced it with its canonical form. */
  #unreducedSuccessor!: State;

  constructor(model: Model<State, Action>, freeze: boolean, budget: Budget) {
    this.#model = model;
    this.#shouldContinue = () => budget.tick();
    this.#freeze = freeze;
    this.#interner = new Interner(freeze);
    this.#fieldNames = fieldsOf(model.initial[0]);
    this.width = this.#fieldNames?.length ?? 1;
    this.successor = new Uint32Array(this.width);
  }

  initial(emit: () => void): void {
    for (const state of this.#model.initial) {
      this.#encode(state, null, null);
      emit();
    }
  }

  expand(words: Uint32Array, emit: () => void): void {
    const from = this.state(words);
    this.#model.next(from, (_, next) => {
      this.#encode(next, from, words);
      emit();
    });
  }

  isStutter(words: Uint32Array): boolean {
    if (this.#model.symmetry === undefined) return this.successor.every((word, i) => word === words[i]);
    return compareValues(this.#unreducedSuccessor, this.state(words)) === 0;
  }

  within(): boolean {
    return this.#model.within?.(this.#successorState) ?? true;
  }

  state(words: Uint32Array): State {
    if (this.#fieldNames === null) return this.#interner.value(words[0]!) as State;
    const state: Record<string, unknown> = {};
    for (let i = 0; i < this.#fieldNames.length; i++) state[this.#fieldNames[i]!] = this.#interner.value(words[i]!);
    return (this.#freeze ? Object.freeze(state) : state) as State;
  }

  /**
   * Converts a path of encoded states into readable steps by running the model again. Symmetry reduction may have
   * renumbered the interchangeable parts of each state in `chain`, so the replay follows the model's own states, in
   * which the numbering is consistent.
   */
  replayPath(chain: readonly Uint32Array[]): readonly Step<State>[] {
    const start = this.#model.initial.find((state) => this.#matches(state, chain[0]!))!;
    const steps: Step<State>[] = [{ action: 'start', state: start }];
    for (const target of chain.slice(1)) {
      let step: Step<State> | undefined;
      this.#model.next(steps.at(-1)!.state, (action, state) => {
        if (step === undefined && this.#matches(state, target)) step = { action: this.#describe(action), state };
      });
      if (step === undefined)
        throw new QuorateError(
          'not-deterministic',
          'the model gave different results for the same step; it must be deterministic',
        );
      steps.push(step);
    }
    return steps;
  }

  #matches(state: State, words: Uint32Array): boolean {
    this.#encode(state, null, null, () => true);
    return this.successor.every((word, i) => word === words[i]);
  }

  #describe(action: Action): string {
    if (this.#model.describe !== undefined) return this.#model.describe(action);
    return typeof action === 'string' ? action : JSON.stringify(action);
  }

  /** Encodes a state into `successor`. Fields that it shares with `parent` reuse the parent's ids. */
  #encode(
    actual: State,
    parent: State | null,
    parentWords: Uint32Array | null,
    shouldContinue = this.#shouldContinue,
  ): void {
    const { symmetry } = this.#model;
    let state = actual;
    if (symmetry !== undefined) {
      this.#unreducedSuccessor = actual;
      state = representative(symmetry, actual, shouldContinue);
    }
    this.#successorState = state;
    const names = this.#fieldNames;
    if (names === null) {
      this.successor[0] = this.#interner.id(state);
      return;
    }
    const fields = state as Record<string, unknown>;
    checkFields(fields, names);
    for (let i = 0; i < names.length; i++) {
      const name = names[i]!;
      const value = fields[name];
      const same = parent !== null && value === (parent as Record<string, unknown>)[name];
      this.successor[i] = same ? parentWords![i]! : this.#interner.id(value);
    }
  }
}

function fieldsOf(state: unknown): readonly string[] | null {
  return typeof state === 'object' && state !== null && isPlain(state) ? Object.keys(state) : null;
}

function checkFields(state: Record<string, unknown>, names: readonly string[]): void {
  let count = 0;
  for (const name in state) {
    if (!names.includes(name)) count = Infinity;
    count++;
  }
  if (count === names.length) return;
  const found = `${Object.keys(state).join(', ')} instead of ${names.join(', ')}`;
  throw new QuorateError('not-plain-data', `every state of a model must have the same fields; one has ${found}`);
}
