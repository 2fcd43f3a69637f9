/**
 * Maglev hashing: a key's hash selects a slot in a lookup table, and each slot holds a node. The base class
 * `LaidOut` manages the node list, and calls `layOut` to rebuild the table after a change.
 */
import { sum } from '../core/arithmetic.ts';
import { checkSync } from '../core/callback-results.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import type { NodesLike } from './consistent-hash.ts';
import { hashKey32, checkHash, type KeyHash } from './key.ts';
import { LaidOut, type Layout } from './layout-hash.ts';
import { mix32 } from './mix.ts';

const MAX_TABLE_SIZE = 0x100_0000;
/**
 * Mixed into the hash of a node's name to get a second hash, which determines the node's step size (`skip`) through the
 * table.
 */
const SKIP_SALT = 0xbb67_ae85;
const FREE = -1;

/** The order in which a node takes slots: it starts at `offset` and advances by `skip`, wrapping around the table. */
export interface MaglevPermutation {
  /** The first slot that the node tries: from 0 to `tableSize - 1`. */
  readonly offset: number;
  /** The step from one slot to the next: from 1 to `tableSize - 1`. */
  readonly skip: number;
}

/** Options of {@link Maglev}. */
export interface MaglevOptions {
  /**
   * The number of slots in the table: a prime up to 2^24, ideally a hundred times the number of nodes.
   *
   * @defaultValue 65537. With up to 650 nodes of equal weight, their shares of the slots differ by at most 1 %
   */
  readonly tableSize?: number;
  /** The hash function for keys and node names. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
  /**
   * Returns the order in which a node takes slots. Set it to build the same table as another program.
   *
   * @defaultValue a permutation computed from the hash of the node's name
   */
  readonly permutation?: (node: string, tableSize: number) => MaglevPermutation;
}

/**
 * Maglev hashing (Eisenbud et al. 2016, section 3.4): the fastest lookups and a very even distribution. Nodes take
 * turns to fill a table, and nodes with more weight get more turns. A key belongs to the node in its slot.
 *
 * Adding or removing a node also moves a few keys between other nodes: 0.3 % of all keys with ten nodes, 0.6 % with a
 * hundred. To avoid that, use `HashRing` or `RendezvousHash`.
 *
 * Every node gets at least one slot, so the constructor and `add` refuse a weight whose share is below half a slot.
 *
 * A lookup takes O(1), but the first one after a change takes about 10 ms. `getN` for all nodes takes O(slots) if
 * weights are very unequal. Uses 4 bytes per slot.
 *
 * Do not place replicas with `getN`: one change of nodes can replace several nodes of a key. Use `HashRing` for that.
 *
 * A change of nodes takes O(slots log slots).
 *
 * @throws InvalidOptionError
 */
export class Maglev extends LaidOut {
  /** How many slots the table has. */
  readonly tableSize: number;
  readonly #permutation: (node: string, tableSize: number) => MaglevPermutation;

  constructor(nodes: NodesLike = [], options: MaglevOptions = {}) {
    const { tableSize = 65_537, hash = hashKey32, permutation = defaultPermutation(hash) } = options;
    super(hash);
    this.tableSize = checkPrime('tableSize', tableSize, MAX_TABLE_SIZE);
    this.#permutation = permutation;
    this.addAll(nodes);
  }

  /**
   * Throws if there would be more nodes than table slots, or if the node's permutation is invalid. `usedCapacityWith`
   * returns the node count including this node.
   *
   * @internal
   */
  protected override admit(node: string, weight: number): void {
    const count = this.usedCapacityWith(node, weight);
    if (count > this.tableSize) {
      const allowed = `a prime of at least ${count}, the number of nodes, and ideally 100 times as large`;
      throw new InvalidOptionError('tableSize', this.tableSize, allowed);
    }
    this.#permutationOf(node);
  }

  /** Throws if the one slot that every node gets is more than twice a node's share. @internal */
  protected override admitWeights(weightsByNode: ReadonlyMap<string, number>): void {
    const min = sum([...weightsByNode.values()]) / this.tableSize / 2;
    for (const [node, weight] of weightsByNode)
      if (weight > 0 && weight < min) {
        const allowed = `0, or more than ${min}, the weight of half a slot; raise it, or raise tableSize`;
        throw new InvalidOptionError(`weight of ${node}`, weight, allowed);
      }
  }

  /** @internal */
  protected layOut(names: readonly string[], weights: readonly number[]): Layout {
    const permutations = names.map((node) => this.#permutationOf(node));
    return new TableLayout(populateTable(this.tableSize, permutations, weights));
  }

  #permutationOf(node: string): MaglevPermutation {
    const permutation = checkSync('permutation', this.#permutation(node, this.tableSize));
    checkNumber(`offset of ${node}`, permutation.offset, { min: 0, max: this.tableSize - 1 });
    checkNumber(`skip of ${node}`, permutation.skip, { min: 1, max: this.tableSize - 1 });
    return permutation;
  }
}

function defaultPermutation(hash: KeyHash): (node: string, tableSize: number) => MaglevPermutation {
  return (node, size) => {
    const nodeHash = checkHash(hash(node));
    return { offset: nodeHash % size, skip: (mix32(nodeHash ^ SKIP_SALT) % (size - 1)) + 1 };
  };
}

/**
 * Builds the lookup table, which holds a node index in each slot. The table is filled in rounds (turns), in which nodes
 * claim the next free slot of their permutation. There are no more nodes than slots, so every node has a slot after the
 * first round.
 */
function populateTable(
  size: number,
  permutations: readonly MaglevPermutation[],
  weights: readonly number[],
): Int32Array {
  const table = new Int32Array(size).fill(FREE);
  const skips = Int32Array.from(permutations, ({ skip }) => skip);
  const slots = Int32Array.from(permutations, ({ offset }) => offset);
  const turns = new TurnSchedule(weights, size);
  for (let turn = 1, free = size; ; turn++) {
    for (const node of turns.nodesAt(turn)) {
      // This loop ends: the size is prime, so the permutation visits every slot, and at least one slot is free.
      let slot = slots[node]!;
      while (table[slot] !== FREE) slot = nextSlot(slot, skips[node]!, size);
      table[slot] = node;
      slots[node] = nextSlot(slot, skips[node]!, size);
      if (--free === 0) return table;
    }
  }
}

function nextSlot(slot: number, skip: number, size: number): number {
  return slot + skip < size ? slot + skip : slot + skip - size;
}

class TableLayout implements Layout {
  readonly #table: Int32Array;

  constructor(table: Int32Array) {
    this.#table = table;
  }

  first(hash: number): number {
    return this.#table[hash % this.#table.length]!;
  }

  preferred(hash: number, wanted: number): Iterable<number> {
    const table = this.#table;
    const found = new Set<number>();
    for (let slot = hash % table.length; found.size < wanted; slot = nextSlot(slot, 1, table.length))
      found.add(table[slot]!);
    return found;
  }
}

/**
 * Checks that an option is a prime from 2 to `max`, and returns it.
 *
 * @throws InvalidOptionError that names the next prime
 */
function checkPrime(name: string, value: unknown, max: number): number {
  const number = checkNumber(name, value, { min: 2, max });
  if (isPrime(number)) return number;
  let above = number + 1;
  while (!isPrime(above)) above++;
  throw new InvalidOptionError(name, value, `a prime; the next one is ${above}`);
}

/** Tests primality by trial division, in O(sqrt(n)). */
export function isPrime(number: number): boolean {
  for (let divisor = 2; divisor * divisor <= number; divisor++) if (number % divisor === 0) return false;
  return number >= 2;
}

/**
 * Decides which nodes claim a slot in each round (turn) of filling the table. The heaviest node claims one in every
 * round, and lighter nodes proportionally less often. Nodes are indexed by their next round, so a round does not scan
 * the nodes that sit it out.
 */
export class TurnSchedule {
  readonly #weights: readonly number[];
  readonly #maxWeight: number;
  /** The last possible turn. It equals the table size, because the heaviest node fills a slot in every turn. */
  readonly #lastTurn: number;
  /**
   * For each node, its slot count times the highest weight. The node is due again when `turn * weight` reaches this
   * value.
   */
  readonly #thresholds: Float64Array;
  /** The nodes that are due in each turn. */
  readonly #nodesByTurn = new Map<number, number[]>();
  /** All nodes. With equal weights, each takes a slot in every turn. */
  readonly #allNodes: readonly number[];
  readonly #hasEqualWeights: boolean;

  constructor(weights: readonly number[], slots: number) {
    this.#weights = weights;
    this.#lastTurn = slots;
    this.#maxWeight = weights.reduce((a, b) => Math.max(a, b));
    this.#thresholds = new Float64Array(weights.length);
    this.#allNodes = [...weights.keys()];
    this.#hasEqualWeights = weights.every((weight) => weight === this.#maxWeight);
  }

  /** The nodes that take a slot in this turn, ascending. Call it for turns 1, 2, 3 and so on. */
  nodesAt(turn: number): readonly number[] {
    if (this.#hasEqualWeights) return this.#allNodes;
    const nodes = turn === 1 ? this.#allNodes : this.#nodesByTurn.get(turn)!.sort((a, b) => a - b);
    this.#nodesByTurn.delete(turn);
    for (const node of nodes) this.#reschedule(node, turn);
    return nodes;
  }

  #reschedule(node: number, turn: number): void {
    const weight = this.#weights[node]!;
    const due = (this.#thresholds[node] = this.#thresholds[node]! + this.#maxWeight);
    let nextTurn = Math.max(turn + 1, Math.ceil(due / weight));
    if (nextTurn > this.#lastTurn) return;
    // Correct any rounding error of the division: a node is due in the first turn where `turn * weight >= due`.
    while (nextTurn > turn + 1 && (nextTurn - 1) * weight >= due) nextTurn--;
    while (nextTurn * weight < due) nextTurn++;
    const waiting = this.#nodesByTurn.get(nextTurn);
    if (waiting === undefined) this.#nodesByTurn.set(nextTurn, [node]);
    else waiting.push(node);
  }
}
