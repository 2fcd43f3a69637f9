import { InvalidOptionError } from '../core/errors.ts';
import { checkNode, checkEqualWeight, type NodesLike } from './consistent-hash.ts';
import { jumpOfHash } from './jump.ts';
import { hashKey32, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { rankByRehashing } from './mix.ts';

const REMEDY = 'to keep the placement of existing nodes, pass them to MementoHash, and call its add';

/** Options of {@link JumpHash}. */
export interface JumpHashOptions {
  /** Hashes keys. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * Jump consistent hashing (Lamping & Veach 2014) over nodes sorted by name. Use it for numbered shards that are only
 * added and removed at the end. Pad the numbers, as in `shard-0002`.
 *
 * A node that does not sort last would move most keys, so `add` refuses it once the hash has initial nodes or has
 * placed a key. Names whose text order differs from their numeric order, such as `shard-10` and `shard-2`, are always
 * refused. `MementoHash` places keys in the same way, takes any names, and lets you add and remove any node.
 *
 * Removing any node but the last moves most keys, and adding it again moves them back. So does a list from
 * `replaceNodes` or `followEndpoints` that differs before its end: to follow live servers, use `HashRing`. All weights must be 1. The most
 * loaded node has 1 % more keys than the average with ten nodes, and 3 % more with a hundred.
 *
 * A lookup takes O(ln nodes). Stores only the names.
 *
 * Do not place replicas with `getN`: one change of nodes can replace several nodes of a key. Use `HashRing` for that.
 *
 * A change of nodes takes O(nodes log nodes).
 *
 * @throws InvalidOptionError
 */
export class JumpHash extends LaidOut {
  /** The last node that may hold keys. A new node before it would change its bucket. */
  #lastPlaced = '';
  /** The nodes that were removed from before `#lastPlaced`. Their return restores the earlier placement. */
  readonly #gaps = new Set<string>();

  constructor(nodes: NodesLike = [], options: JumpHashOptions = {}) {
    super(options.hash ?? hashKey32);
    this.addAll(nodes);
  }

  /** @internal */
  protected override addAll(nodes: NodesLike): void {
    super.addAll(nodes);
    const names = this.nodes;
    names.forEach((name, bucket) => checkNumericOrder(name, names[bucket + 1], name));
    this.#lastPlaced = names.at(-1) ?? '';
    this.#gaps.clear();
  }

  /** Adds a node. @throws InvalidOptionError if its name would make most keys move, or its weight is not 1 */
  override add(node: string, weight = 1): void {
    if (!this.weightsByNode.has(node)) {
      checkNode([node, weight]);
      const [before, after] = this.#neighboursOf(node);
      checkNumericOrder(before, node, node);
      checkNumericOrder(node, after, node);
      if (node < this.#lastPlaced && !this.#gaps.has(node)) {
        const allowed = `a name that sorts after ${this.#lastPlaced}, or most keys would move; ${REMEDY}`;
        throw new InvalidOptionError('node', node, allowed);
      }
    }
    super.add(node, weight);
    this.#gaps.delete(node);
  }

  /** Removes a node, and returns whether it was there. Unless it is the last, most keys move. */
  override remove(node: string): boolean {
    if (!super.remove(node)) return false;
    if (node === this.#lastPlaced) this.#lastPlaced = this.#neighboursOf(node)[0] ?? '';
    else if (node < this.#lastPlaced) this.#gaps.add(node);
    return true;
  }

  /** The nodes that sort directly before and after a name that is not a node. */
  #neighboursOf(name: string): [before: string | undefined, after: string | undefined] {
    let before: string | undefined;
    let after: string | undefined;
    for (const node of this.weightsByNode.keys()) {
      if (node < name && (before === undefined || node > before)) before = node;
      if (node > name && (after === undefined || node < after)) after = node;
    }
    return [before, after];
  }

  /** Rejects weights other than 1. @internal */
  protected override admit(node: string, weight: number): void {
    checkEqualWeight(node, weight, 'JumpHash');
  }

  /**
   * Builds the lookup functions for the base class `LaidOut`, which manages the node list: `first` returns the index
   * of the node that owns a hash, and `preferred` ranks several nodes for it.
   *
   * @internal
   */
  protected layOut(names: readonly string[]): Layout {
    const { length } = names;
    this.#lastPlaced = names[length - 1]!;
    const first = (hash: number): number => jumpOfHash(hash, length);
    const all = (): number[] => Array.from({ length }, (_, bucket) => bucket);
    return { first, preferred: (hash, wanted) => rankByRehashing(hash, wanted, length, first, all) };
  }
}

/** Throws if two neighbours in text order have numbers in the opposite order. The new `node` is one of them. */
function checkNumericOrder(first: string | undefined, second: string | undefined, node: string): void {
  if (first === undefined || second === undefined) return;
  const width = Math.max(first.length, second.length);
  const padded = (name: string): string => name.replace(/\d+/g, (digits) => digits.padStart(width, '0'));
  if (padded(first) <= padded(second)) return;
  const allowed = `a name with zero-padded numbers: ${first} sorts before ${second}, so adding it moves most keys; ${REMEDY}`;
  throw new InvalidOptionError('node', node, allowed);
}
