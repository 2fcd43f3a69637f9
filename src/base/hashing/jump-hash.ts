import { checkOptionKeys, checkOptions } from '../core/options.js';
import { checkEqualWeight, type Nodes } from './consistent-hash.js';
import { jumpOfHash } from './jump.js';
import { hashKey32, type KeyHash } from './key.js';
import { LaidOut, type Layout } from './laid-out.js';
import { rehashed } from './mix.js';

/** Options of {@link JumpHash}. */
export interface JumpHashOptions {
  /** Hashes keys. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * Jump consistent hashing (Lamping & Veach 2014) of nodes in order of their names: for numbered shards that are only added
 * at the end. Pad the numbers: `shard-0002`.
 *
 * When any other node comes or goes most keys move; `MementoHash` places keys alike and lets any node go. All weights are
 * 1. The fullest of ten nodes has 1 % more keys than the average, of a hundred 3 %.
 *
 * O(ln nodes) a lookup, no memory but the names.
 *
 * @throws InvalidOptionError
 */
export class JumpHash extends LaidOut {
  constructor(nodes: Nodes = [], options: JumpHashOptions = {}) {
    super(checkOptions('options', options).hash ?? hashKey32);
    checkOptionKeys('JumpHash', options, 'hash');
    this.addAll(nodes);
  }

  /** @internal */
  protected override admit(node: string, weight: number): void {
    checkEqualWeight(node, weight, 'JumpHash');
  }

  /** @internal */
  protected layOut({ length }: readonly string[]): Layout {
    const first = (hash: number): number => jumpOfHash(hash, length);
    const all = (): number[] => Array.from({ length }, (_, bucket) => bucket);
    return { first, preferred: (hash, wanted) => rehashed(hash, wanted, length, first, all) };
  }
}
