import { isBytes } from '../core/bytes.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { NodesLike } from './consistent-hash.ts';
import { bytesOf, type Key } from './key.ts';
import { wordAt } from './mix.ts';
import type { PointList } from './points.ts';
import { MAX_POINTS, Ring } from './ring.ts';

/** A function that returns the 16-byte MD5 hash of its input. It must not keep or change the input. */
export type Md5 = (bytes: Uint8Array) => Uint8Array;

/** Options of {@link KetamaRing}. */
export interface KetamaRingOptions {
  /** An MD5 function. For Node.js, `quorate/hashing/node` has one; browsers have none built in. */
  readonly md5: Md5;
}

const DIGESTS_PER_NODE = 40;
const MAX_NODES = Math.floor(MAX_POINTS / (4 * DIGESTS_PER_NODE));
const MD5_OF_EMPTY = 'd41d8cd98f00b204e9800998ecf8427e';

/**
 * libketama's hash ring (Jones 2007). It places each key on the same node as memcached clients that use libketama. Use
 * the same node names as those clients, such as `10.0.0.1:11211`. If you need not agree with another client, use
 * `HashRing`, which is ten times as fast.
 *
 * libmemcached (PHP, Python) omits the port 11211 from names. libmemcached also places 2 % of the keys differently from
 * this class if there are 25, 47, 50, 55, 71, 94, 100, 107, 109, 110 or 115 nodes of equal weight.
 *
 * Weights are shares of the total. With unequal weights, adding or removing a node also moves keys between other nodes,
 * as in libketama. A weight below 1/40 of the average would get no keys, so the constructor and `add` refuse it.
 *
 * A lookup takes O(1) plus one MD5 (about a microsecond). Uses 10 bytes per virtual node.
 *
 * npm's `hashring` also places some keys differently, at 7, 14 and 28 nodes for example.
 *
 * A change of nodes takes O(virtual nodes).
 *
 * @throws InvalidOptionError
 */
export class KetamaRing extends Ring {
  readonly #md5: Md5;

  constructor(nodes: NodesLike, options: KetamaRingOptions) {
    const md5 = checkMd5(options.md5);
    super(nodes, (key) => wordAt(md5(bytesOf(key)), 0) >>> 0);
    this.#md5 = md5;
  }

  /** Validates a node before it is added. `usedCapacityWith` returns the number of nodes after the change. @internal */
  protected override admit(node: string, weight: number): void {
    checkNumber('number of nodes', this.usedCapacityWith(node, weight), { min: 0, max: MAX_NODES });
  }

  /** Throws if a node's share of the weights is too small for one digest. @internal */
  protected override admitWeights(weightsByNode: ReadonlyMap<string, number>): void {
    const nodes = [...weightsByNode].filter(([, weight]) => weight > 0);
    const unused = nodes[this.sizes(nodes.map(([, weight]) => weight)).findIndex((digests) => !(digests > 0))];
    if (unused === undefined) return;
    const allowed = `0, or at least 1/${DIGESTS_PER_NODE} of the average weight, or it gets no keys; change it in all clients`;
    throw new InvalidOptionError(`weight of ${unused[0]}`, unused[1], allowed);
  }

  /** Returns the number of MD5 digests for each node. Each digest yields four virtual nodes. @internal */
  protected override sizes(weights: readonly number[]): readonly number[] {
    const total = Math.fround(weights.reduce((sum, weight) => sum + weight, 0));
    return weights.map((weight) => {
      // Rounds to single precision exactly where libketama does.
      const share = Math.fround(Math.fround(weight) / total);
      return Math.floor(Math.fround(share * DIGESTS_PER_NODE * weights.length));
    });
  }

  /** Adds the virtual nodes (points on the ring) of all nodes. @internal */
  protected addPoints(nodes: readonly string[], digests: readonly number[], points: PointList): void {
    nodes.forEach((node, index) => {
      for (let i = 0; i < digests[index]!; i++) this.#addDigestPoints(points, `${node}-${i}`, index);
    });
  }

  #addDigestPoints(points: PointList, text: Key, node: number): void {
    const digest = this.#md5(bytesOf(text));
    for (let offset = 0; offset < 16; offset += 4) points.add(wordAt(digest, offset) >>> 0, node);
  }
}

/**
 * Checks that the user's function returns raw MD5 bytes, by hashing empty input. With hex output or another algorithm,
 * keys would silently go to different nodes than in other ketama clients.
 */
function checkMd5(md5: Md5): Md5 {
  const digest: unknown = typeof md5 === 'function' ? md5(new Uint8Array(0)) : undefined;
  if (isBytes(digest) && digest.toHex() === MD5_OF_EMPTY) return md5;
  const allowed = 'a function that returns the 16 bytes of MD5, such as md5 of quorate/hashing/node';
  throw new InvalidOptionError('md5', md5, allowed);
}
