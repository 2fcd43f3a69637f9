import type { Predicates } from '../cluster-model.ts';
import type { Symmetry } from './symmetry.ts';

/**
 * A hand-written model of a system: its initial states and the steps possible in each state. Use it for algorithms and
 * designs that have no code yet. To explore existing machines, use {@link exploreMachines}.
 *
 * States are plain data (null, booleans, numbers, strings, bytes, arrays, plain objects, Sets and Maps) and are
 * compared by structure. If states are plain objects, all must have the same fields. Each distinct value of a field is
 * stored once, so put data that changes independently in separate fields. Never mutate a state: build a new one with
 * spread, and reuse the unchanged parts, which costs nothing.
 *
 * @typeParam State - plain data
 * @typeParam Action - the label of a step: a string, or plain data that {@link Model.describe} formats as text
 */
export interface Model<State, Action = string> extends Properties<State> {
  /** The initial states. */
  readonly initial: readonly State[];
  /**
   * Calls `to` for each step that is possible in `state`, with the resulting state. The calls and their order must
   * depend only on `state`. A step that leads back to the same state is allowed, and counted.
   */
  next(state: State, to: (action: Action, next: State) => void): void;
  /**
   * Bounds the search, to make an infinite model finite. States for which this returns false are not counted, checked
   * or explored further.
   * @defaultValue no bound
   */
  within?(state: State): boolean;
  /**
   * Declares parts interchangeable, so that states that differ only in the numbering of these parts are explored once.
   */
  readonly symmetry?: Symmetry<State>;
  /** Formats an action as text for a counterexample. @defaultValue strings as they are, anything else as JSON */
  describe?(action: Action): string;
}

/**
 * The properties to check. If there are none, the explorer only counts states. `always`, `sometimes` and `eventually`
 * map names to predicates, whose types are inferred if the model is written inline. You can also build checks with the
 * functions {@link always}, `sometimes` and `eventually`, and list them in the field `properties`.
 */
export interface Properties<State> {
  /** Safety: named predicates that must hold in every reachable state. See {@link always}. @defaultValue none */
  readonly always?: Predicates<State>;
  /**
   * Reachability: named predicates that must hold in at least one reachable state. See {@link sometimes}.
   *
   * @defaultValue none
   */
  readonly sometimes?: Predicates<State>;
  /** Liveness: named predicates that must become true in every run. See {@link eventually}. @defaultValue none */
  readonly eventually?: Predicates<State>;
  /**
   * A list of checks made with the functions `always`, `sometimes` and `eventually`. Their results come before the
   * results of the named predicates.
   * @defaultValue none
   */
  readonly properties?: readonly Property<State>[];
}

/** The kind of a {@link Property}: safety, reachability or liveness. */
export type PropertyKind = 'always' | 'sometimes' | 'eventually';

/**
 * A named condition that the explorer checks on a model or on machines. Make one with {@link always}, {@link sometimes}
 * or {@link eventually}.
 */
export interface Property<State> {
  readonly kind: PropertyKind;
  readonly name: string;
  /** Whether the property holds in a state. Must be a pure function. */
  readonly holds: (state: State) => boolean;
}

/* eslint-disable @typescript-eslint/no-explicit-any -- within a model that is written into the call, nothing better is inferred */

/** Safety: `holds` is true in every state that can be reached. */
export function always<State = any>(name: string, holds: (state: State) => boolean): Property<State> {
  return { kind: 'always', name, holds };
}

/**
 * Reachability: `holds` is true in at least one reachable state. Add one next to every `always`, since a model in which
 * nothing happens passes every safety check.
 */
export function sometimes<State = any>(name: string, holds: (state: State) => boolean): Property<State> {
  return { kind: 'sometimes', name, holds };
}

/**
 * Liveness: every run reaches a state in which `holds` is true. A run that ends earlier (no step leads to another
 * state) or loops forever is a counterexample. Fairness is not assumed: a loop in which a deliverable message is never
 * delivered counts too. It is checked only if the main search was complete, by a second search over the states before
 * `holds` is true.
 */
export function eventually<State = any>(name: string, holds: (state: State) => boolean): Property<State> {
  return { kind: 'eventually', name, holds };
}

/* eslint-enable @typescript-eslint/no-explicit-any */

/** All properties of a model in one list. */
export function propertiesOf<State>(model: Properties<State>): readonly Property<State>[] {
  const named = (['always', 'sometimes', 'eventually'] as const).flatMap((kind) =>
    Object.entries(model[kind] ?? {}).map(([name, holds]) => ({
      kind,
      name,
      holds,
    })),
  );
  return [...(model.properties ?? []), ...named];
}
