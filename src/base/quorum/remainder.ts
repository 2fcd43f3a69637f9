import type { NodeId } from '../core/node-id.js';
import { isSystem, type QuorumSystem } from './system.js';

/** Markers that replace the weight of a decided system, or of one nested in a decided system. */
const WON = -1;
const LOST = -2;
const INSIDE = -3;

/** A key can have a character for each weight up to this. */
const MAX_SMALL_WEIGHT = 0xff00;

/**
 * The undecided part of a system after some members were put in or out of a set. Remainders with equal keys and the
 * same open members behave alike, so a search visits only one of them.
 */
export interface Remainder {
  /** `+` when a quorum is in the set, `-` when none can be any more. */
  readonly key: string;
  /** The weight that is in the set, of each inner system, outer ones first; then in the same order the weight that is not. */
  readonly weights: readonly number[];
}

/** A system, or one within it. */
interface Threshold {
  readonly threshold: number;
  readonly total: number;
  /** The place of the system that it is a part of, and its weight there. */
  readonly parent: number;
  readonly weight: number;
  /** The place behind the last system within it. */
  end: number;
}

/** The remainders of one system. */
export class Remainders {
  /** Nobody is assigned. */
  readonly start: Remainder;
  readonly #thresholds: Threshold[] = [];
  readonly #areSmall: boolean;
  /** Where each member is named, with its weight there. */
  readonly #named = new Map<NodeId, { readonly at: number; readonly weight: number }[]>();

  constructor(system: QuorumSystem) {
    this.#append(system, 0, 0);
    this.#areSmall = this.#thresholds.every(({ total }) => total < MAX_SMALL_WEIGHT);
    const weights = new Array<number>(2 * this.#thresholds.length).fill(0);
    // Some are decided from the start: everything is a quorum, or nothing.
    for (let at = this.#thresholds.length; at-- > 0;) for (const isIn of [true, false]) this.#add(weights, at, 0, isIn);
    this.start = this.#remainderOf(weights);
  }

  /** What is left when one member more is in the set or not. O(inner systems). */
  with(remainder: Remainder, member: NodeId, isIn: boolean): Remainder {
    const named = this.#named.get(member);
    if (named === undefined) return remainder;
    const weights = remainder.weights.slice();
    for (const { at, weight } of named) this.#add(weights, at, weight, isIn);
    return this.#remainderOf(weights);
  }

  #append({ threshold, parts, weights }: QuorumSystem, parent: number, weight: number): void {
    const at = this.#thresholds.length;
    const total = weights.reduce((sum, own) => sum + own, 0);
    const own: Threshold = { threshold, total, parent, weight, end: 0 };
    this.#thresholds.push(own);
    for (const [i, part] of parts.entries()) {
      if (isSystem(part)) this.#append(part, at, weights[i]!);
      else this.#named.set(part, [...(this.#named.get(part) ?? []), { at, weight: weights[i]! }]);
    }
    own.end = this.#thresholds.length;
  }

  /** Adds weight to what is in the set or not, and decides the system if that does, and those around it. */
  #add(weights: number[], at: number, weight: number, isIn: boolean): void {
    if (weights[at]! < 0) return;
    const { length } = this.#thresholds;
    const place = isIn ? at : at + length;
    const sum = (weights[place] = weights[place]! + weight);
    const own = this.#thresholds[at]!;
    if (isIn ? sum < own.threshold : own.total - sum >= own.threshold) return;
    weights.fill(INSIDE, at, own.end);
    weights.fill(0, at + length, own.end + length);
    weights[at] = isIn ? WON : LOST;
    if (at > 0) this.#add(weights, own.parent, own.weight, isIn);
  }

  #remainderOf(weights: readonly number[]): Remainder {
    if (weights[0] === WON) return { key: '+', weights };
    if (weights[0] === LOST) return { key: '-', weights };
    return { key: this.#areSmall ? String.fromCharCode(...weights) : weights.join(), weights };
  }
}
