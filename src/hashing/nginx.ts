import { crc32, crc32Word } from '../core/crc32.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { NodesLike } from './consistent-hash.ts';
import { bytesOf } from './key.ts';
import type { PointList } from './points.ts';
import { Ring } from './ring.ts';

const POINTS_PER_WEIGHT = 160;
const MAX_WEIGHT = 65_535;
/** The limit on the sum of all weights, which keeps the ring at about 2^24 virtual nodes. */
const MAX_TOTAL_WEIGHT = 104_857;

/**
 * nginx's hash ring (`hash ... consistent`). Given the same servers, it places each key where nginx sends it. Name the
 * servers as in the nginx configuration: `10.0.0.1:8080`, `backend.example`, `unix:/run/a.sock`. If you need not agree
 * with nginx, use `HashRing`.
 *
 * Weights are whole numbers; use 0 for a server that is `down`. Only the keys of a changed server move. Unlike this
 * class, nginx falls back to round robin for empty keys, and after it has tried 21 virtual nodes without finding
 * an available server.
 *
 * A lookup takes O(1). Uses 10 bytes per virtual node. The most loaded of ten servers has 10 to 20 % more keys than the
 * average.
 *
 * The weights may total at most 104,857. If yours are larger, divide them all by the same number, in nginx too.
 *
 * A change of nodes takes O(virtual nodes).
 *
 * @throws InvalidOptionError for an invalid argument, including a weight that is not a whole number
 */
export class NginxRing extends Ring {
  constructor(nodes: NodesLike = []) {
    super(nodes, (key) => crc32(bytesOf(key)));
  }

  /**
   * Keeps only one of several virtual nodes with the same hash, as nginx does. This affects which server is next after
   * a failed one.
   *
   * @internal
   */
  protected override countsEqualPointsOnce(): boolean {
    return true;
  }

  /** How much a node counts towards the ring's size limit: its weight. @internal */
  protected override capacityCost(weight: number): number {
    return weight;
  }

  /**
   * Throws if the node's weight, or the resulting total weight of all nodes (`usedCapacityWith`), is too high.
   *
   * @internal
   */
  protected override admit(node: string, weight: number): void {
    checkNumber(`weight of ${node}`, weight, { min: 0, max: MAX_WEIGHT });
    const total = this.usedCapacityWith(node, weight);
    if (total <= MAX_TOTAL_WEIGHT) return;
    const allowed = `at most ${MAX_TOTAL_WEIGHT - total + weight}, given the other weights`;
    const remedy = 'divide all weights by the same number, here and in nginx';
    throw Object.assign(new InvalidOptionError(`weight of ${node}`, weight, `${allowed}; ${remedy}`), { isFull: true });
  }

  /** Enables caching of virtual nodes, since they depend only on a node's name and weight. @internal */
  protected override sizes(weights: readonly number[]): readonly number[] {
    return weights;
  }

  /**
   * Adds the virtual nodes (points) of each node. As in nginx, each hash is derived from the previous hash.
   *
   * @internal
   */
  protected addPoints(nodes: readonly string[], weights: readonly number[], points: PointList): void {
    nodes.forEach((node, index) => {
      const base = baseHashOf(node);
      for (let i = 0, hash = 0; i < weights[index]! * POINTS_PER_WEIGHT; i++) {
        hash = crc32Word(hash, base);
        points.add(hash, index);
      }
    });
  }
}

/**
 * The CRC-32 of the host, a zero byte and the port. The port is the digits after the last colon; a Unix socket has
 * none.
 */
function baseHashOf(server: string): number {
  const [, host, port] = /^unix:(.*)$/is.exec(server) ?? /^(.*):([0-9]*)$/s.exec(server) ?? [server, server];
  return crc32(bytesOf(`${host}\0${port ?? ''}`));
}
