import { checkOptionKeysLite, checkOptions } from '../core/options.ts';
import { checkEqualWeight, type NodesLike } from './consistent-hash.ts';
import { jumpOfHash } from './jump.ts';
import { hashKey32, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { rankByRehashing } from './mix.ts';

/** Options of {@link JumpHash}. */
export interface JumpHashOptions {
  /** Hashes keys. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * Jump consistent hashing (Lamping & Veach 2014) over nodes sorted by name. Use it for numbered shards that are only
 * added at the end. Pad the numbers, as in `shard-0002`: `shard-10` sorts before `shard-2`, so adding it to
 * `shard-0` … `shard-9` moves about 80 % of the keys instead of 9 %.
 *
 * Adding or removing any node but the last moves most keys. `MementoHash` places keys in the same way, and lets you
 * remove any node. All weights must be 1. The most loaded node has 1 % more keys than the average with ten nodes, and 3
 * % more with a hundred.
 *
 * A lookup takes O(ln nodes). Stores only the names.
 *
 * Do not place replicas with `getN`: one change of nodes can replace several nodes of a key. Use `HashRing` for that.
 *
 * If you already have unpadded shard names, give new shards names that sort last, such as `shard-x0010`.
 *
 * A change of nodes takes O(nodes log nodes).
 *
 * @throws InvalidOptionError
 */
export class JumpHash extends LaidOut {
  constructor(nodes: NodesLike = [], options: JumpHashOptions = {}) {
    super(checkOptions('options', options).hash ?? hashKey32);
    checkOptionKeysLite('JumpHash', options, 'hash');
    this.addAll(nodes);
  }

  /** Validates a node before it is added: rejects weights other than 1. @internal */
  protected override admit(node: string, weight: number): void {
    checkEqualWeight(node, weight, 'JumpHash');
  }

  /**
   * Builds the lookup functions for the base class `LaidOut`, which manages the node list: `first` returns the index
   * of the node that owns a hash, and `preferred` ranks several nodes for it.
   *
   * @internal
   */
  protected layOut({ length }: readonly string[]): Layout {
    const first = (hash: number): number => jumpOfHash(hash, length);
    const all = (): number[] => Array.from({ length }, (_, bucket) => bucket);
    return { first, preferred: (hash, wanted) => rankByRehashing(hash, wanted, length, first, all) };
  }
}
