import { checkKey, type Key } from '../../../core/key.ts';
import { hasEntries, plainType, type MergeType, type Site } from './type.ts';

/**
 * A set that several replicas may change concurrently. If one adds an element while another removes it, the element
 * stays: a removal affects only the additions that its replica had seen. All methods are O(1), except those that visit
 * every element.
 */
export class MergedSet<Element extends Key> implements Iterable<Element> {
  /** The handle to this value's path in the replica's store. */
  readonly #location: Site;

  /** @internal */
  constructor(location: Site) {
    this.#location = location;
  }

  /** How many elements there are. */
  get size(): number {
    return this.#location.size;
  }

  /** Adds a string or a number. @throws QuorateError with code `invalid-key` for an invalid element */
  add(element: Element): this {
    this.#location.at(checkKey(element)).writeBytes(EMPTY_VALUE);
    return this;
  }

  /** Removes an element, and returns whether it was there. */
  delete(element: Element): boolean {
    const location = this.#location.at(checkKey(element));
    const existed = hasEntries(location);
    location.clear();
    return existed;
  }

  /** Whether the set contains the element. */
  has(element: Element): boolean {
    return hasEntries(this.#location.at(checkKey(element)));
  }

  /** Removes all elements that this replica sees. */
  clear(): void {
    this.#location.clear();
  }

  /** The elements at the time of the call, in no particular order. */
  [Symbol.iterator](): Iterator<Element> {
    return (this.#location.keys as readonly Element[])[Symbol.iterator]();
  }
}

const EMPTY_VALUE = new Uint8Array(0);

/** A {@link MergedSet} of strings or numbers. For larger elements use a `map` of registers. */
export function set<Element extends Key = string>(): MergeType<MergedSet<Element>> {
  return { ...plainType((location) => new MergedSet<Element>(location)), keyDepth: 1 };
}
