/**
 * Collects the points (virtual nodes) of a hash ring while it is built. A point is a hash together with a node number,
 * which is the node's index in the sorted node list. @group Inner
 */
export class PointList {
  #hashes: Uint32Array = new Uint32Array(256);
  #nodes: Uint32Array = new Uint32Array(256);
  #length = 0;
  /** Whether the points are already sorted by node index. */
  #isAscending = true;

  /** Adds a point of the node with this number. */
  add(hash: number, node: number): void {
    const at = this.#reserve(1, node);
    this.#hashes[at] = hash;
    this.#nodes[at] = node;
  }

  /** Adds many points of one node. @internal */
  addAll(hashes: Uint32Array, node: number): void {
    const at = this.#reserve(hashes.length, node);
    this.#hashes.set(hashes, at);
    this.#nodes.fill(node, at, this.#length);
  }

  /** Reserves space for `count` points of a node, and returns the start offset. */
  #reserve(count: number, node: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#hashes.length) {
      const capacity = Math.max(this.#length, 2 * at);
      this.#hashes = grow(this.#hashes, capacity);
      this.#nodes = grow(this.#nodes, capacity);
    }
    if (at > 0 && node < this.#nodes[at - 1]!) this.#isAscending = false;
    return at;
  }

  /** Returns the points sorted by hash, and by node where hashes are equal. */
  sorted(): Points {
    let hashes = this.#hashes.subarray(0, this.#length);
    let nodes = this.#nodes.subarray(0, this.#length);
    if (!this.#isAscending) [nodes, hashes] = radixSort(nodes, hashes);
    this.#isAscending = false; // the sort below uses this list's arrays as scratch space, which destroys their order
    return new Points(...radixSort(hashes, nodes));
  }
}

function grow(array: Uint32Array, length: number): Uint32Array {
  const larger = new Uint32Array(length);
  larger.set(array);
  return larger;
}

const DIGIT_BITS = 11;
const DIGITS = 2 ** DIGIT_BITS;

/**
 * A stable radix sort of key-value pairs, in O(length). Returns new arrays, and uses the input arrays as scratch space.
 */
function radixSort(keys: Uint32Array, values: Uint32Array): [Uint32Array, Uint32Array] {
  const { length } = keys;
  let toKeys: Uint32Array = new Uint32Array(length);
  let toValues: Uint32Array = new Uint32Array(length);
  // The number of passes (three) is odd, so the result ends up in the new arrays.
  for (let shift = 0; shift < 32; shift += DIGIT_BITS) {
    const starts = new Uint32Array(DIGITS + 1);
    for (let i = 0; i < length; i++) starts[((keys[i]! >>> shift) & (DIGITS - 1)) + 1]!++;
    for (let digit = 0; digit < DIGITS; digit++) starts[digit + 1]! += starts[digit]!;
    for (let i = 0; i < length; i++) {
      const to = starts[(keys[i]! >>> shift) & (DIGITS - 1)]!++;
      toKeys[to] = keys[i]!;
      toValues[to] = values[i]!;
    }
    [keys, values, toKeys, toValues] = [toKeys, toValues, keys, values];
  }
  return [keys, values];
}

/** Marks a removed node in the table from old to new node indexes that is passed to {@link Points.changed}. */
const REMOVED = 0xffff_ffff;

/**
 * The points of a hash ring, in two typed arrays (8 bytes per point), with an index that speeds up searches (at most 2
 * more bytes per point).
 *
 * @group Inner
 */
export class Points {
  readonly length: number;
  readonly #hashes: Uint32Array;
  readonly #nodes: Uint32Array;
  /** The search index: for each hash prefix, the first point whose hash has that prefix or a higher one. */
  readonly #starts: Uint32Array;
  readonly #shift: number;

  /**
   * @param hashes - the hash of each point, ascending
   * @param nodes - the node number of each point, ascending where hashes are equal
   */
  constructor(hashes: Uint32Array, nodes: Uint32Array) {
    const { length } = hashes;
    this.length = length;
    this.#hashes = hashes;
    this.#nodes = nodes;
    // One index entry per two to four points keeps a search within one cache line.
    const bits = Math.max(1, 30 - Math.clz32(length));
    const shift = (this.#shift = 32 - bits);
    const starts = (this.#starts = new Uint32Array(2 ** bits + 1));
    for (let point = 0; point < length; point++) starts[(hashes[point]! >>> shift) + 1]!++;
    for (let prefix = 1; prefix < starts.length; prefix++) starts[prefix]! += starts[prefix - 1]!;
  }

  /** The number of the node of a point. */
  node(point: number): number {
    return this.#nodes[point]!;
  }

  /** Whether the previous point has the same hash as this one. */
  isRepeated(point: number): boolean {
    return point > 0 && this.#hashes[point] === this.#hashes[point - 1];
  }

  /** The distance from a hash forward to a point, around the ring. */
  distance(hash: number, point: number): number {
    return (this.#hashes[point]! - hash) >>> 0;
  }

  /** The first point whose hash is at least `hash`. After the last point, it wraps around to the first. */
  next(hash: number): number {
    let point = this.#starts[hash >>> this.#shift]!;
    while (point < this.length && this.#hashes[point]! < hash) point++;
    return point === this.length ? 0 : point;
  }

  /**
   * Merges these points with `others`, and renumbers the nodes. O(length), with no hashing or sorting.
   *
   * @param numbers - maps each old node number to the new one, keeping their order; `REMOVED` drops the points of a
   *   node
   * @param others - the points to add; `otherNumbers` maps their node numbers to those of the result
   */
  changed(numbers: Uint32Array, others: Points, otherNumbers: Uint32Array): Points {
    const maxLength = this.length + others.length;
    const hashes = new Uint32Array(maxLength);
    const nodes = new Uint32Array(maxLength);
    let length = 0;
    const ownHashes = this.#hashes;
    const ownNodes = this.#nodes;
    for (let point = 0, other = 0; ; other++) {
      // Once `others` is exhausted, use `REMOVED` (the largest 32-bit value) as a sentinel, so that the inner loop
      // copies all remaining points.
      const isPastEnd = other === others.length;
      const otherHash = isPastEnd ? REMOVED : others.#hashes[other]!;
      const otherNode = isPastEnd ? REMOVED : otherNumbers[others.#nodes[other]!]!;
      for (; point < ownHashes.length; point++) {
        const hash = ownHashes[point]!;
        const node = numbers[ownNodes[point]!]!;
        if (node === REMOVED) continue;
        if (hash > otherHash || (hash === otherHash && node >= otherNode)) break;
        hashes[length] = hash;
        nodes[length++] = node;
      }
      if (isPastEnd) break;
      hashes[length] = otherHash;
      nodes[length++] = otherNode;
    }
    // Copy only if that frees more than 1 % of the memory.
    if (length > 0.99 * maxLength) return new Points(hashes.subarray(0, length), nodes.subarray(0, length));
    return new Points(hashes.slice(0, length), nodes.slice(0, length));
  }
}

/**
 * Adds the points of `nodes` to `points`, each tagged with its node's index. `sizes` determines how many points each
 * node gets.
 */
type AddPoints = (nodes: readonly string[], sizes: readonly number[], points: PointList) => void;

/**
 * Caches a ring's points (virtual nodes) across membership changes, so that only nodes that are new or have a different
 * point count are hashed again.
 */
export class PointCache {
  #nodes: readonly string[] = [];
  #sizes: readonly number[] = [];
  #points = new PointList().sorted();

  /**
   * Replaces the node list, and returns the points of all nodes, each tagged with its node's index.
   *
   * @param nodes - in ascending order
   */
  update(nodes: readonly string[], sizes: readonly number[], add: AddPoints): Points {
    const newIndexes = new Uint32Array(this.#nodes.length).fill(REMOVED);
    const uncached: number[] = [];
    for (let index = 0, old = 0; index < nodes.length; index++) {
      while (old < this.#nodes.length && this.#nodes[old]! < nodes[index]!) old++;
      if (this.#nodes[old] === nodes[index] && this.#sizes[old] === sizes[index]) newIndexes[old] = index;
      else uncached.push(index);
    }
    const list = new PointList();
    add(
      uncached.map((index) => nodes[index]!),
      uncached.map((index) => sizes[index]!),
      list,
    );
    const points = list.sorted();
    this.#points =
      uncached.length === nodes.length ? points : this.#points.changed(newIndexes, points, Uint32Array.from(uncached));
    this.#nodes = nodes;
    this.#sizes = sizes;
    return this.#points;
  }
}
