/**
 * A minimum-cost maximum-flow solver, which the rebalancer uses to place shard replicas. Each edge is stored as two
 * arcs of the residual graph: a forward arc and a reverse arc.
 */

/**
 * The level of a vertex that is not in the level graph, the breadth-first layering that Dinic's max-flow algorithm uses
 * in {@link FlowNetwork}.
 */
const NO_LEVEL = -1;

// Each arc takes four consecutive array elements, and is identified by its offset. REVERSE holds the offset of the
// reverse arc. The arcs from one vertex are contiguous, so searches read memory sequentially.
const ARC_SIZE = 4;
const TO = 0;
const REVERSE = 1;
const CAPACITY = 2;
const COST = 3;

/**
 * Solves minimum-cost maximum flow by successive shortest paths (Busacker and Gowen 1960). All paths of equal cost are
 * augmented together, with blocking flows (Dinic 1970). Costs are non-negative integers. Ties between optimal flows
 * depend only on the order of the edges.
 */
export class FlowNetwork {
  readonly #vertices: number;
  /** The edges in insertion order, as four numbers each: from, to, capacity, cost. */
  readonly #edges: Int32Array;
  readonly #arcs: Int32Array;
  /** The offset of each edge's forward arc. */
  readonly #arcOf: Int32Array;
  /** The offset of each vertex's first arc. Its arcs end where the next vertex's arcs begin. */
  readonly #firstArc: Int32Array;
  #edgeCount = 0;

  readonly #distance: Float64Array;
  readonly #level: Int32Array;
  readonly #currentArc: Int32Array;
  readonly #queue: Int32Array;

  constructor(vertices: number, edges: number) {
    this.#vertices = vertices;
    this.#edges = new Int32Array(4 * edges);
    this.#arcs = new Int32Array(2 * ARC_SIZE * edges);
    this.#arcOf = new Int32Array(edges);
    this.#firstArc = new Int32Array(vertices + 1);
    this.#level = new Int32Array(vertices);
    this.#currentArc = new Int32Array(vertices);
    this.#queue = new Int32Array(vertices);
    this.#distance = new Float64Array(vertices);
  }

  /** Adds an edge and returns its index. Do not exceed the edge count passed to the constructor. */
  addEdge(from: number, to: number, capacity: number, cost: number): number {
    this.#edges.set([from, to, capacity, cost], 4 * this.#edgeCount);
    return this.#edgeCount++;
  }

  /** How much flows through an edge after `run`. */
  flow(edge: number): number {
    return this.#arcs[this.#arcs[this.#arcOf[edge]! + REVERSE]! + CAPACITY]!;
  }

  /** Computes the minimum-cost maximum flow, and returns its value. */
  run(source: number, sink: number): number {
    this.#buildArcs();
    let sent = 0;
    while (this.#findDistances(source, sink)) {
      while (this.#buildLevels(source, sink)) sent += this.#pushBlockingFlow(source, sink);
    }
    return sent;
  }

  /** Builds the residual graph, with the arcs grouped by source vertex. */
  #buildArcs(): void {
    const edges = this.#edges.subarray(0, 4 * this.#edgeCount);
    const first = this.#firstArc.fill(0);
    for (let edge = 0; edge < edges.length; edge += 4) {
      first[edges[edge]! + 1]! += ARC_SIZE;
      first[edges[edge + 1]! + 1]! += ARC_SIZE;
    }
    for (let vertex = 0; vertex < this.#vertices; vertex++) first[vertex + 1]! += first[vertex]!;
    const end = first.slice();
    for (let edge = 0; edge < edges.length; edge += 4) {
      const [from, to, capacity, cost] = [edges[edge]!, edges[edge + 1]!, edges[edge + 2]!, edges[edge + 3]!];
      const arc = end[from]!;
      end[from]! += ARC_SIZE;
      const reverse = end[to]!;
      end[to]! += ARC_SIZE;
      this.#setArc(arc, to, reverse, capacity, cost);
      this.#setArc(reverse, from, arc, 0, -cost);
      this.#arcOf[edge / 4] = arc;
    }
  }

  #setArc(arc: number, to: number, reverse: number, capacity: number, cost: number): void {
    this.#arcs[arc + TO] = to;
    this.#arcs[arc + REVERSE] = reverse;
    this.#arcs[arc + CAPACITY] = capacity;
    this.#arcs[arc + COST] = cost;
  }

  /**
   * Computes shortest distances with Bellman-Ford, since reverse arcs have negative costs. Returns whether the sink is
   * reachable.
   */
  #findDistances(source: number, sink: number): boolean {
    const [arcs, first] = [this.#arcs, this.#firstArc];
    const distance = this.#distance.fill(Infinity);
    const queue = this.#queue;
    const inQueue = new Uint8Array(this.#vertices);
    distance[source] = 0;
    queue[0] = source;
    // A vertex is never in the queue twice, so the ring buffer cannot overflow.
    for (let head = 0, length = 1; length > 0; length--) {
      const vertex = queue[head]!;
      head = head + 1 === this.#vertices ? 0 : head + 1;
      inQueue[vertex] = 0;
      for (let arc = first[vertex]!, end = first[vertex + 1]!; arc < end; arc += ARC_SIZE) {
        if (arcs[arc + CAPACITY] === 0) continue;
        const to = arcs[arc + TO]!;
        const cost = distance[vertex]! + arcs[arc + COST]!;
        if (cost >= distance[to]!) continue;
        distance[to] = cost;
        if (inQueue[to] === 1) continue;
        inQueue[to] = 1;
        queue[(head + length++ - 1) % this.#vertices] = to;
      }
    }
    return distance[sink]! < Infinity;
  }

  /**
   * Builds the level graph by breadth-first search along shortest paths. Returns whether the sink is still reachable.
   */
  #buildLevels(source: number, sink: number): boolean {
    const [arcs, first] = [this.#arcs, this.#firstArc];
    const level = this.#level.fill(NO_LEVEL);
    const queue = this.#queue;
    level[source] = 0;
    queue[0] = source;
    for (let head = 0, tail = 1; head < tail && level[sink] === NO_LEVEL; head++) {
      const vertex = queue[head]!;
      for (let arc = first[vertex]!, end = first[vertex + 1]!; arc < end; arc += ARC_SIZE) {
        const to = arcs[arc + TO]!;
        if (level[to] !== NO_LEVEL || !this.#isShortest(vertex, arc)) continue;
        level[to] = level[vertex]! + 1;
        queue[tail++] = to;
      }
    }
    return level[sink] !== NO_LEVEL;
  }

  /** Augments paths in the level graph until none is left. Returns the added flow. */
  #pushBlockingFlow(source: number, sink: number): number {
    this.#currentArc.set(this.#firstArc.subarray(0, this.#vertices));
    const path: number[] = [];
    let sent = 0;
    for (let vertex = source; ;) {
      if (vertex === sink) {
        sent += this.#augment(path);
        path.length = 0;
        vertex = source;
      }
      const arc = this.#nextArc(vertex);
      if (arc < this.#firstArc[vertex + 1]!) {
        path.push(arc);
        vertex = this.#arcs[arc + TO]!;
      } else if (vertex === source) {
        return sent;
      } else {
        this.#level[vertex] = NO_LEVEL; // a dead end
        vertex = this.#arcs[this.#arcs[path.pop()! + REVERSE]! + TO]!;
      }
    }
  }

  /** The next usable arc from a vertex to the next level; the end of its arcs if there is none. */
  #nextArc(vertex: number): number {
    const end = this.#firstArc[vertex + 1]!;
    let arc = this.#currentArc[vertex]!;
    while (arc < end) {
      if (this.#level[this.#arcs[arc + TO]!] === this.#level[vertex]! + 1 && this.#isShortest(vertex, arc)) break;
      arc += ARC_SIZE;
    }
    return (this.#currentArc[vertex] = arc);
  }

  #isShortest(from: number, arc: number): boolean {
    const arcs = this.#arcs;
    if (arcs[arc + CAPACITY] === 0) return false;
    return this.#distance[arcs[arc + TO]!] === this.#distance[from]! + arcs[arc + COST]!;
  }

  #augment(path: readonly number[]): number {
    const amount = path.reduce((least, arc) => Math.min(least, this.#arcs[arc + CAPACITY]!), Infinity);
    for (const arc of path) {
      this.#arcs[arc + CAPACITY]! -= amount;
      this.#arcs[this.#arcs[arc + REVERSE]! + CAPACITY]! += amount;
    }
    return amount;
  }
}
