/**
 * Incremental evaluation of a quorum system, for searches that include or exclude one member at a time. A system is a
 * tree: each node has a threshold and weighted parts, which are members or nested systems.
 */
import type { NodeId } from '../core/node-id.ts';
import { isSystem, type QuorumSystem } from './system.ts';

/** A marker in `PartialState.weights`: this nested system has reached its threshold. */
const WON = -1;
/** A marker in `PartialState.weights`: this nested system can no longer reach its threshold. */
const LOST = -2;
/**
 * A marker in `PartialState.weights`: this nested system no longer matters, because the result of an enclosing system
 * is known.
 */
const IRRELEVANT = -3;

/** If all weights are below this, a state's memoization key stores each weight as one UTF-16 character. */
const MAX_SMALL_WEIGHT = 0xff00;

/**
 * The state of a search that builds a candidate quorum by including or excluding one member at a time. States with
 * equal keys and the same remaining members have the same outcome, so the search visits only one of them.
 */
export interface PartialState {
  /** Identifies the state. It is `+` once the set contains a quorum, and `-` once a quorum is impossible. */
  readonly key: string;
  /**
   * Two numbers per nested system, in preorder. The first half of the array holds the total weight of each system's
   * included parts, and the second half that of its excluded parts.
   */
  readonly weights: readonly number[];
}

/** One system in the flattened tree of nested systems. */
interface SystemNode {
  readonly threshold: number;
  readonly total: number;
  /** The index of the parent system. `weight` is this system's weight in that parent. */
  readonly parent: number;
  readonly weight: number;
  /** The index after this system's last descendant. */
  end: number;
}

/** Evaluates a quorum system incrementally, one member at a time. */
export class PartialEvaluator {
  /** The initial state, with no member assigned. */
  readonly start: PartialState;
  readonly #nodes: SystemNode[] = [];
  readonly #hasSmallWeights: boolean;
  /** For each member, the systems in which it appears, and its weight in each. */
  readonly #occurrences = new Map<NodeId, { readonly at: number; readonly weight: number }[]>();

  constructor(system: QuorumSystem) {
    this.#append(system, 0, 0);
    this.#hasSmallWeights = this.#nodes.every(({ total }) => total < MAX_SMALL_WEIGHT);
    const weights = new Array<number>(2 * this.#nodes.length).fill(0);
    // Some systems are decided from the start, because every set or no set is a quorum.
    for (let at = this.#nodes.length; at-- > 0;)
      for (const isIncluded of [true, false]) this.#add(weights, at, 0, isIncluded);
    this.start = this.#stateOf(weights);
  }

  /** Returns the state after one more member is included or excluded. O(nested systems). */
  assign(state: PartialState, member: NodeId, isIncluded: boolean): PartialState {
    const occurrences = this.#occurrences.get(member);
    if (occurrences === undefined) return state;
    const weights = state.weights.slice();
    for (const { at, weight } of occurrences) this.#add(weights, at, weight, isIncluded);
    return this.#stateOf(weights);
  }

  #append({ threshold, parts, weights }: QuorumSystem, parent: number, weight: number): void {
    const at = this.#nodes.length;
    const total = weights.reduce((sum, item) => sum + item, 0);
    const item: SystemNode = { threshold, total, parent, weight, end: 0 };
    this.#nodes.push(item);
    for (const [i, part] of parts.entries()) {
      if (isSystem(part)) this.#append(part, at, weights[i]!);
      else this.#occurrences.set(part, [...(this.#occurrences.get(part) ?? []), { at, weight: weights[i]! }]);
    }
    item.end = this.#nodes.length;
  }

  /** Adds included or excluded weight to a system. If that decides the system, propagates the result to its parent. */
  #add(weights: number[], at: number, weight: number, isIncluded: boolean): void {
    if (weights[at]! < 0) return;
    const { length } = this.#nodes;
    const index = isIncluded ? at : at + length;
    const sum = (weights[index] = weights[index]! + weight);
    const node = this.#nodes[at]!;
    if (isIncluded ? sum < node.threshold : node.total - sum >= node.threshold) return;
    weights.fill(IRRELEVANT, at, node.end);
    weights.fill(0, at + length, node.end + length);
    weights[at] = isIncluded ? WON : LOST;
    if (at > 0) this.#add(weights, node.parent, node.weight, isIncluded);
  }

  #stateOf(weights: readonly number[]): PartialState {
    if (weights[0] === WON) return { key: '+', weights };
    if (weights[0] === LOST) return { key: '-', weights };
    return { key: this.#hasSmallWeights ? String.fromCharCode(...weights) : weights.join(), weights };
  }
}
