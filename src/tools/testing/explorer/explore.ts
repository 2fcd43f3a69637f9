import { InvalidOptionError } from '../../../core/errors.ts';
import { checkBoolean, checkNumber } from '../../../core/options.ts';
import { checkSynchronous } from '../simulation/settings.ts';
import { breadthFirst, type SearchStats, type StateVisitor } from './breadth-first.ts';
import { Budget } from './budget.ts';
import { depthFirst } from './depth-first.ts';
import { findLivenessViolation } from './eventually.ts';
import { ModelSpace } from './model-space.ts';
import { propertiesOf, type Model, type Property } from './model.ts';
import type { ExploreOptions, ExploreResult, PropertyResult } from './result.ts';
import type { StateSpace } from './space.ts';

/**
 * Model checker: visits every reachable state of a model, within its bounds, and checks its properties. A simulation
 * samples some runs; this covers all of them. It stops at the first violation, at a limit in `options`, or when all
 * states are visited.
 *
 * The same model gives the same result. The call is synchronous, and blocks the thread until it is done. Time is linear
 * in the number of transitions (`generated`).
 *
 * You can also build properties with the functions `always`, `sometimes` and `eventually`, and list them in the model's
 * `properties`.
 *
 * @throws InvalidOptionError for a model without initial state and for options out of range; QuorateError with code
 * `not-plain-data` when a state is not plain data; and whatever the model throws
 */
export function explore<State, Action>(
  model: Model<State, Action>,
  options: ExploreOptions = {},
): ExploreResult<State> {
  checkModel(model);
  const budget = new Budget(options);
  const space = new ModelSpace(model, options.freeze ?? false, budget);
  return search(space, propertiesOf(model), options, budget);
}

function checkModel(model: {
  readonly initial: readonly unknown[];
  readonly next: unknown;
  readonly symmetry?: { readonly size: number; readonly permute: unknown } | undefined;
}): void {
  const { initial, next, symmetry } = model;
  if (initial.length === 0) throw new InvalidOptionError('initial', [], 'at least one state');
  checkSynchronous('next', next);
  if (symmetry === undefined) return;
  const { size, permute } = symmetry;
  checkNumber('symmetry.size', size, { min: 0 });
  checkSynchronous('symmetry.permute', permute);
}

/** Wraps a property to require a boolean result, so that a predicate without `return` cannot appear to hold. */
function withResultCheck<State>({ kind, name, holds }: Property<State>): Property<State> {
  checkSynchronous(`the property ${name}`, holds);
  const checkedHolds = (state: State): boolean => checkBoolean(`the result of the property ${name}`, holds(state));
  return { kind, name, holds: checkedHolds };
}

/** Searches a state space, and checks the properties. */
export function search<State>(
  space: StateSpace<State>,
  properties: readonly Property<State>[],
  options: ExploreOptions,
  budget: Budget,
): ExploreResult<State> {
  const { order = 'breadth-first' } = options;
  const checker = new PropertyChecker(space, properties.map(withResultCheck), budget);
  const run: (space: StateSpace<State>, visit: StateVisitor, budget: Budget) => SearchStats =
    order === 'breadth-first' ? breadthFirst : depthFirst;
  const { distinct, generated, depth, bytes, elapsedMs, memory } = run(space, checker.visit, budget);
  // The model's `within` bound excluded every initial state. Throw, because a search that checked nothing would
  // otherwise report success.
  if (distinct === 0 && budget.stopped === null)
    throw new InvalidOptionError('within', false, 'true for at least one initial state');
  const results = checker.results(budget.stopped === null);
  return {
    distinct,
    generated,
    depth,
    complete: budget.stopped === null,
    stopped: budget.stopped,
    properties: results,
    violation: results.find(({ outcome }) => outcome === 'violated') ?? null,
    elapsedMs,
    tableBytes: bytes,
    memoryBytes: memory,
    // Depth-first search stores 64-bit fingerprints of states. This is the birthday bound on a collision.
    missProbability: order === 'breadth-first' ? 0 : Math.min(1, distinct ** 2 / 2 ** 65),
  };
}

/** Checks each new state against the properties. */
class PropertyChecker<State> {
  readonly #space: StateSpace<State>;
  readonly #properties: readonly Property<State>[];
  readonly #budget: Budget;
  /** The path to the state that decided a property, once there is one. */
  readonly #decidingPaths: (readonly Uint32Array[] | undefined)[];
  /** The indexes of the properties that are still undecided. */
  #undecidedProperties: number[];

  constructor(space: StateSpace<State>, properties: readonly Property<State>[], budget: Budget) {
    this.#space = space;
    this.#properties = properties;
    this.#budget = budget;
    this.#decidingPaths = properties.map(() => undefined);
    this.#undecidedProperties = properties.flatMap(({ kind }, i) => (kind === 'eventually' ? [] : [i]));
  }

  readonly visit: StateVisitor = (chain) => {
    if (this.#undecidedProperties.length === 0) return;
    const state = this.#space.state(this.#space.successor);
    for (const i of this.#undecidedProperties) {
      const { kind, holds } = this.#properties[i]!;
      // A `sometimes` property is decided by a state in which it holds, and an `always` property by a state in which it
      // does not.
      if (holds(state) !== (kind === 'sometimes')) continue;
      this.#decidingPaths[i] = chain();
      this.#undecidedProperties = this.#undecidedProperties.filter((other) => other !== i);
      if (kind === 'always') this.#budget.stop('violation');
    }
  };

  results(complete: boolean): readonly PropertyResult<State>[] {
    return this.#properties.map((property, i) => {
      const { kind, name } = property;
      if (kind === 'eventually') return this.#eventually(property, complete);
      const chain = this.#decidingPaths[i];
      const path = chain === undefined ? null : this.#space.replayPath(chain);
      const found = kind === 'sometimes' ? 'holds' : 'violated';
      const missing = kind === 'always' ? 'holds' : complete ? 'violated' : 'undecided';
      return { kind, name, outcome: path === null ? missing : found, path, loopsTo: null };
    });
  }

  #eventually({ kind, name, holds }: Property<State>, complete: boolean): PropertyResult<State> {
    if (!complete) return { kind, name, outcome: 'undecided', path: null, loopsTo: null };
    const violation = findLivenessViolation(this.#space, holds, this.#budget);
    if (this.#budget.stopped !== null) return { kind, name, outcome: 'undecided', path: null, loopsTo: null };
    if (violation === null) return { kind, name, outcome: 'holds', path: null, loopsTo: null };
    const path = this.#space.replayPath(violation.chain);
    return { kind, name, outcome: 'violated', path, loopsTo: violation.loopsTo };
  }
}
