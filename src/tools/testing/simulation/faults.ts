/** The faults of a simulation, and the "nemesis" (Jepsen's term) that draws them at random from a seed. */
import type { NodeId } from '../../../core/node-id.ts';
import { checkList, checkNumber, checkOptionKeys, type NumberRange } from '../../../core/options.ts';
import { nextRandom, seedRandom, type RandomState } from '../../../core/random.ts';
import { resolveSettings, type Range } from './settings.ts';

export type { Range };

/** A one-way link between two nodes. */
export type Link = readonly [from: NodeId, to: NodeId];

/** Something that goes wrong in a simulation, as plain data: written by hand, or drawn by {@link nemesis}. */
export type Fault =
  /**
   * The node stops at once and starts again after `downMs`; `Infinity` for never. Unsynced writes are lost, though the
   * first few may survive. `node: null` means the node that took the step after which the fault happens.
   */
  | { readonly type: 'crash'; readonly node: NodeId | null; readonly downMs: number }
  /** The node does nothing for a while, as under SIGSTOP; inputs that arrive meanwhile are queued. */
  | { readonly type: 'pause'; readonly node: NodeId; readonly ms: number }
  /** These links drop all messages for a while, including those in flight. */
  | { readonly type: 'cut'; readonly links: readonly Link[]; readonly ms: number }
  /** Messages on these links are held back for `ms`, and then arrive together. */
  | { readonly type: 'clog'; readonly links: readonly Link[]; readonly ms: number }
  /** The disk completes no operation for a while. */
  | { readonly type: 'stall'; readonly node: NodeId; readonly ms: number }
  /** The next write fails, which stops the node; `downMs` as for a crash. */
  | { readonly type: 'diskFailure'; readonly node: NodeId; readonly downMs: number }
  /**
   * Corrupts a record or the checkpoint on the disk. The node keeps running until it reads that data, and its journal
   * is refused at the next start. `where` is the position on the disk, from 0 (the oldest) to 1 (the last record). With
   * exactly 1, the record looks like a torn write and is dropped, although it was durable. Protocols without redundancy
   * against this lose the record, so `nemesis` never uses 1.
   */
  | { readonly type: 'bitFlip'; readonly node: NodeId; readonly where: number }
  /** The node stops, and starts again after `downMs` with an empty disk. */
  | { readonly type: 'wipe'; readonly node: NodeId; readonly downMs: number }
  /** The node's clock jumps forward. */
  | { readonly type: 'clockJump'; readonly node: NodeId; readonly ms: number };

/** When a {@link Fault} happens: at a time, or right after the n-th step that any node takes. */
export type TimedFault =
  | { readonly at: number; readonly fault: Fault }
  | { readonly afterStep: number; readonly fault: Fault };

/**
 * How often {@link nemesis} injects each kind of fault, and how long it lasts. Each `...EveryMs` is the mean time
 * between two such faults in milliseconds; `Infinity` turns the fault off.
 */
export interface NemesisWeights {
  /**
   * The mean time between two network partitions, in milliseconds. A partition is an isolated node, a split of any
   * size, a one-way cut, or a bridge (two sides that share one node).
   */
  readonly cutEveryMs: number;
  readonly cutMs: Range;
  readonly clogEveryMs: number;
  readonly clogMs: Range;
  readonly crashEveryMs: number;
  /**
   * The mean number of steps between crashes that come right after a step. They find bugs that crashes at random times
   * miss.
   */
  readonly crashEverySteps: number;
  readonly downMs: Range;
  readonly pauseEveryMs: number;
  readonly pauseMs: Range;
  readonly stallEveryMs: number;
  readonly stallMs: Range;
  readonly diskFailureEveryMs: number;
  /**
   * The mean time between two lost disks, in milliseconds. A lost disk fails permanently or has flipped bits. A
   * majority of the nodes always keeps its disks.
   */
  readonly lostDiskEveryMs: number;
  /**
   * The mean time between two erased disks, in milliseconds. The node then restarts as if it were new. Erased disks
   * count toward the limit on lost disks. Use it only for protocols that detect an erased disk; in others the node
   * forgets its promises.
   */
  readonly wipeEveryMs: number;
  readonly clockJumpEveryMs: number;
  readonly clockJumpMs: Range;
}

/**
 * The default fault rates: all faults but wiped disks, at rates at which a cluster of five still works most of the
 * time.
 */
export const defaultWeights: NemesisWeights = {
  cutEveryMs: 1500,
  cutMs: [100, 2000],
  clogEveryMs: 3000,
  clogMs: [50, 1000],
  crashEveryMs: 2000,
  crashEverySteps: 1000,
  downMs: [5, 1000],
  pauseEveryMs: 4000,
  pauseMs: [20, 1000],
  stallEveryMs: 3000,
  stallMs: [50, 1500],
  diskFailureEveryMs: 10_000,
  lostDiskEveryMs: 30_000,
  wipeEveryMs: Infinity,
  clockJumpEveryMs: 5000,
  clockJumpMs: [10, 500],
};

/** Options of {@link nemesis}. */
export interface NemesisOptions {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** The length of the period in which faults happen, in virtual milliseconds. */
  readonly durationMs: number;
  /** @defaultValue `defaultWeights` */
  readonly weights?: Partial<NemesisWeights>;
}

/** The valid range of a weight. Intervals must be positive, or infinitely many faults would be generated. */
function limitsOfWeight(name: string): NumberRange {
  return { min: name.endsWith('Ms') ? 0.001 : 0, max: Infinity, integer: false };
}

/** The maximum number of step-triggered crashes to generate. They span far more steps than most simulations take. */
const MAX_STEP_CRASHES = 1000;

/**
 * Generates a list of random faults for a simulation from a seed. The same options give the same list. After a failure
 * you can inspect the list, and shrink it to the faults that cause the failure.
 *
 * Disks are wiped only if you give that fault a weight. Your protocol must then detect members that lost their data, as
 * Raft does.
 *
 * @throws InvalidOptionError
 */
export function nemesis(options: NemesisOptions): readonly TimedFault[] {
  checkOptionKeys('nemesis', options, 'seed nodes durationMs weights');
  return new Nemesis(options).draw();
}

class Nemesis {
  readonly #nodes: readonly NodeId[];
  readonly #durationMs: number;
  readonly #weights: NemesisWeights;
  readonly #random: RandomState;
  readonly #faults: TimedFault[] = [];
  /** The nodes that have not lost their disk yet. */
  readonly #nodesWithDisk: NodeId[];

  constructor({ seed, nodes, durationMs, weights }: NemesisOptions) {
    this.#nodes = checkList('nodes', nodes, 'node ids');
    this.#durationMs = checkNumber('durationMs', durationMs, { min: 0, integer: false });
    this.#weights = resolveSettings('weights', defaultWeights, weights, limitsOfWeight);
    this.#random = seedRandom(seed, 0xfa17);
    this.#nodesWithDisk = [...nodes];
  }

  draw(): readonly TimedFault[] {
    const weights = this.#weights;
    this.#every(weights.cutEveryMs, () => ({
      type: 'cut',
      links: this.#drawPartition(),
      ms: this.#randomInRange(weights.cutMs),
    }));
    this.#every(weights.clogEveryMs, () => ({
      type: 'clog',
      links: this.#drawPartition(),
      ms: this.#randomInRange(weights.clogMs),
    }));
    this.#every(weights.crashEveryMs, () => ({
      type: 'crash',
      node: this.#randomNode(),
      downMs: this.#randomInRange(weights.downMs),
    }));
    this.#every(weights.pauseEveryMs, () => ({
      type: 'pause',
      node: this.#randomNode(),
      ms: this.#randomInRange(weights.pauseMs),
    }));
    this.#every(weights.stallEveryMs, () => ({
      type: 'stall',
      node: this.#randomNode(),
      ms: this.#randomInRange(weights.stallMs),
    }));
    this.#every(weights.diskFailureEveryMs, () => {
      return { type: 'diskFailure', node: this.#randomNode(), downMs: this.#randomInRange(weights.downMs) };
    });
    this.#every(weights.clockJumpEveryMs, () => {
      return { type: 'clockJump', node: this.#randomNode(), ms: this.#randomInRange(weights.clockJumpMs) };
    });
    this.#loseDisks(weights.lostDiskEveryMs, (node) => {
      const fails = nextRandom(this.#random) < 0.5;
      const where = nextRandom(this.#random);
      return fails ? { type: 'diskFailure', node, downMs: Infinity } : { type: 'bitFlip', node, where };
    });
    this.#loseDisks(weights.wipeEveryMs, (node) => ({
      type: 'wipe',
      node,
      downMs: this.#randomInRange(weights.downMs),
    }));
    this.#crashAfterSteps();
    return this.#faults;
  }

  #every(meanMs: number, fault: () => Fault): void {
    if (meanMs === Infinity) return;
    for (let at = this.#drawGap(meanMs); at < this.#durationMs; at += this.#drawGap(meanMs)) {
      this.#faults.push({ at, fault: fault() });
    }
  }

  /**
   * Schedules faults that destroy a node's disk. Each node loses its disk at most once, and a majority of the nodes
   * keep theirs.
   */
  #loseDisks(meanMs: number, fault: (node: NodeId) => Fault): void {
    const majority = (this.#nodes.length >> 1) + 1;
    this.#every(meanMs, () => {
      if (this.#nodesWithDisk.length === majority) return { type: 'crash', node: this.#randomNode(), downMs: 1 };
      const [node] = this.#nodesWithDisk.splice(
        Math.floor(nextRandom(this.#random) * this.#nodesWithDisk.length),
        1,
      ) as [NodeId];
      return fault(node);
    });
  }

  #crashAfterSteps(): void {
    const { crashEverySteps, downMs } = this.#weights;
    if (crashEverySteps === Infinity) return;
    let afterStep = 0;
    for (let crash = 0; crash < MAX_STEP_CRASHES; crash++) {
      afterStep += 1 + Math.floor(this.#drawGap(crashEverySteps));
      this.#faults.push({ afterStep, fault: { type: 'crash', node: null, downMs: this.#randomInRange(downMs) } });
    }
  }

  /**
   * Draws a network partition: an isolated node, a random split, a one-way split, or a split in which one node (the
   * bridge) still reaches both sides.
   */
  #drawPartition(): readonly Link[] {
    const kind = nextRandom(this.#random);
    const chosen = this.#randomNode();
    const side = new Set(this.#nodes.filter((id) => (kind < 0.3 ? id === chosen : nextRandom(this.#random) < 0.5)));
    const oneWay = kind >= 0.6 && kind < 0.8;
    const bridge = kind >= 0.8 ? chosen : null;
    const links: Link[] = [];
    for (const from of this.#nodes) {
      for (const to of this.#nodes) {
        if (from === bridge || to === bridge) continue;
        const crosses = oneWay ? side.has(from) && !side.has(to) : side.has(from) !== side.has(to);
        if (crosses) links.push([from, to]);
      }
    }
    return links;
  }

  /**
   * Draws the gap between two faults. It is uniform rather than exponential, because `Math.log` differs between
   * JavaScript engine versions, and a seed must give the same faults everywhere.
   */
  #drawGap(mean: number): number {
    return 2 * mean * nextRandom(this.#random);
  }

  #randomInRange([min, max]: Range): number {
    return min + nextRandom(this.#random) * (max - min);
  }

  #randomNode(): NodeId {
    return this.#nodes[Math.floor(nextRandom(this.#random) * this.#nodes.length)]!;
  }
}
