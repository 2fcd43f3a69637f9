import { InvalidOptionError } from '../../../core/errors.ts';
import { compareValues } from './compare.ts';

/**
 * Declares parts of a state interchangeable, so that states that differ only in the numbering of these parts are
 * explored once ("symmetry reduction": Ip and Dill, "Better Verification Through Symmetry", 1996). With n parts this
 * divides the number of states by up to n!.
 *
 * The initial states, steps, bounds and properties must treat all parts alike. If a rule prefers one part, states are
 * missed silently. Compare the results of a small model with and without symmetry.
 */
export interface Symmetry<State> {
  /** How many parts there are; they are numbered from 0. */
  readonly size: number;
  /** Returns a copy of the state in which each part `i` is renumbered to `permutation[i]`, wherever it occurs. */
  permute(state: State, permutation: readonly number[]): State;
  /**
   * Returns a sort key for a part, as plain data, such as its local state. Only parts with equal keys are tried in all
   * orders, so a key that tells parts apart speeds up the search. The key must not depend on the part's number, or the
   * results are wrong.
   * @defaultValue none: all n! permutations are tried, which is refused for 11 or more different parts
   */
  key?(state: State, part: number): unknown;
}

/**
 * The maximum number of permutations (10!) to try when computing the canonical form of one state. With more, the search
 * would effectively hang.
 */
const MAX_ORDERS = 3_628_800;
/**
 * The minimum number of parts with equal keys for which {@link findTwins} looks for redundant permutations. With fewer
 * parts, trying all permutations is faster.
 */
const MIN_PARTS_FOR_TWINS = 5;

/**
 * Returns the representative of a state's symmetry class: the structurally smallest of all renamings that sort the
 * parts by key. All states of a class have the same set of such renamings, so the result does not depend on discovery
 * order or tie-breaking. O(product of the factorials of the numbers of parts with equal keys).
 *
 * @param shouldContinue - called before each order. If it returns false, the function stops early and its result is
 *   meaningless
 * @throws InvalidOptionError when there are too many orders
 */
export function representative<State>(
  symmetry: Symmetry<State>,
  state: State,
  shouldContinue: () => boolean = () => true,
): State {
  const keys = Array.from({ length: symmetry.size }, (_, part) => symmetry.key?.(state, part) ?? null);
  const parts = keys.map((_, part) => part).sort((a, b) => compareValues(keys[a], keys[b]));
  const twins = findTwins(symmetry, state, parts, keys);
  let smallest: State | undefined;
  forEachOrder(parts, keys, twins, 0, (order) => {
    if (!shouldContinue()) return false;
    const candidate = symmetry.permute(state, inverse(order));
    if (smallest === undefined || compareValues(candidate, smallest) < 0) smallest = candidate;
    return true;
  });
  return smallest ?? state;
}

function inverse(order: readonly number[]): number[] {
  const permutation = new Array<number>(order.length);
  for (let index = 0; index < order.length; index++) permutation[order[index]!] = index;
  return permutation;
}

/**
 * Maps each part to its first twin. Two parts are twins if swapping them leaves the state unchanged, so their order is
 * irrelevant. Twins are searched for only where many parts have equal keys.
 */
function findTwins<State>(
  symmetry: Symmetry<State>,
  state: State,
  parts: readonly number[],
  keys: readonly unknown[],
): readonly number[] {
  const twins = keys.map((_, part) => part);
  let orders = 1;
  for (let from = 0, to = 1; from < parts.length; from = to++) {
    while (to < parts.length && compareValues(keys[parts[from]!], keys[parts[to]!]) === 0) to++;
    const sameKey = parts.slice(from, to);
    if (sameKey.length < MIN_PARTS_FOR_TWINS) continue;
    const counts = new Map<number, number>();
    sameKey.forEach((part, i) => {
      const twin = [...counts.keys()].find((first) => areTwins(symmetry, state, first, part)) ?? part;
      const count = (counts.get(twin) ?? 0) + 1;
      counts.set(twin, count);
      twins[part] = twin;
      orders *= (i + 1) / count;
    });
    if (orders <= MAX_ORDERS * 1.001) continue; // allow for rounding errors
    const allowed = `a function that gives different parts different keys: ${sameKey.length} parts of one state have the same key, too many to try in every order`;
    throw new InvalidOptionError('symmetry.key', 'key' in symmetry ? 'not selective enough' : undefined, allowed);
  }
  return twins;
}

function areTwins<State>(symmetry: Symmetry<State>, state: State, one: number, other: number): boolean {
  const exchange = Array.from({ length: symmetry.size }, (_, part) => part);
  swap(exchange, one, other);
  return compareValues(symmetry.permute(state, exchange), state) === 0;
}

/**
 * Calls `visit` with each order of the parts that is sorted by key. Parts with equal keys are permuted, except among
 * twins. Stops and returns false as soon as `visit` does.
 */
function forEachOrder(
  parts: number[],
  keys: readonly unknown[],
  twins: readonly number[],
  from: number,
  visit: (order: readonly number[]) => boolean,
): boolean {
  if (from >= parts.length - 1) return visit(parts);
  for (let other = from; other < parts.length; other++) {
    if (other > from && compareValues(keys[parts[from]!], keys[parts[other]!]) !== 0) break;
    if (hasTwin(parts, twins, from, other)) continue;
    swap(parts, from, other);
    const shouldContinue = forEachOrder(parts, keys, twins, from + 1, visit);
    swap(parts, from, other);
    if (!shouldContinue) return false;
  }
  return true;
}

/** Whether a twin of the part at `to` has already been tried at index `from`. */
function hasTwin(parts: readonly number[], twins: readonly number[], from: number, to: number): boolean {
  const twin = twins[parts[to]!];
  for (let i = from; i < to; i++) if (twins[parts[i]!] === twin) return true;
  return false;
}

function swap(list: number[], a: number, b: number): void {
  [list[a], list[b]] = [list[b]!, list[a]!];
}
