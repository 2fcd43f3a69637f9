/**
 * A strategy gives the probability with which each quorum is picked for a request. This file computes the load and
 * latency that follow from a strategy.
 */
import { copyData } from '../../core/copy-data.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { isQuorum } from '../decide.ts';
import { isPair, type ReadWriteSystem } from '../pairs.ts';
import type { QuorumSystem } from '../system.ts';
import { checkCapacity, checkLatencyMs, quorumLatencyMs, type Capacity, type MembersFigures } from './members.ts';

/**
 * The fraction of requests that are reads, from 0 to 1, or several fractions with weights. `[[0.1, 1], [0.75, 1]]`
 * means 10 % reads half of the time, and 75 % reads the other half.
 */
export type ReadFraction = number | readonly (readonly [fraction: number, weight: number])[];

/** A read fraction and its probability. The probabilities of all workloads are positive and sum to 1. */
export interface Workload {
  readonly fraction: number;
  readonly probability: number;
}

/** Validates the option `readFraction`, and normalizes its weights to probabilities. @throws InvalidOptionError */
export function checkReadFraction(readFraction: ReadFraction): readonly Workload[] {
  if (typeof readFraction === 'number' || !Array.isArray(readFraction)) {
    const fraction = checkNumber('readFraction', readFraction, { min: 0, max: 1, integer: false });
    return [{ fraction, probability: 1 }];
  }
  const pairs: readonly (readonly [number, number])[] = readFraction;
  for (const [fraction, weight] of pairs) {
    checkNumber('readFraction', fraction, { min: 0, max: 1, integer: false });
    checkNumber(`weight of readFraction ${fraction}`, weight, { min: 0, integer: false });
  }
  const total = pairs.reduce((sum, [, weight]) => sum + weight, 0);
  if (total === 0)
    throw new InvalidOptionError('readFraction', readFraction, 'a list with at least one weight above 0');
  return pairs
    .filter(([, weight]) => weight > 0)
    .map(([fraction, weight]) => ({ fraction, probability: weight / total }));
}

/** The mean read fraction. */
export function meanFraction(workloads: readonly Workload[]): number {
  return workloads.reduce((sum, { fraction, probability }) => sum + fraction * probability, 0);
}

/** A quorum, and how often a strategy picks it. */
export interface PickedQuorum {
  readonly quorum: readonly NodeId[];
  readonly probability: number;
}

/** Quorums with weights that need not add up to 1. */
export type WeightedQuorums = readonly (readonly [quorum: readonly NodeId[], weight: number])[];

/** Options of a {@link Strategy}. */
export interface StrategyOptions {
  /** One system for all requests, or one to read and one to write with. */
  readonly system: QuorumSystem | ReadWriteSystem;
  /** The quorums for reads, with their weights. Without `writes`, they are used for all requests. */
  readonly reads: WeightedQuorums;
  /** The quorums to write with. @defaultValue the same as `reads`, if there is one system */
  readonly writes?: WeightedQuorums;
  /** The capacity and latency of each member. @defaultValue a capacity of 1 for each, and no latency */
  readonly members?: MembersFigures;
}

/**
 * The probabilities with which read quorums and write quorums are picked, and the resulting load and latency (Naor and
 * Wool 1998, section 3; for reads and writes, Whittaker et al., "Read-Write Quorum Systems Made Practical", 2021).
 * Immutable. Create one with the constructor, `uniformStrategy` or `optimalStrategy`.
 *
 * Each figure depends on a {@link ReadFraction}. You may omit it if one system serves all requests. Half of the
 * requests then count as reads, which matters only if members have separate read and write capacities.
 */
export class Strategy {
  readonly system: ReadWriteSystem;
  readonly reads: readonly PickedQuorum[];
  readonly writes: readonly PickedQuorum[];
  readonly #members: MembersFigures;
  /** How often each member is in a picked quorum, and its capacity. */
  readonly #shares = new Map<NodeId, { readonly share: Capacity; readonly capacity: Capacity }>();
  readonly #isPair: boolean;

  /** @throws InvalidOptionError if a set is not a quorum, a weight is negative, or all weights are 0 */
  constructor(options: StrategyOptions) {
    const { system, reads, writes, members = {} } = options;
    this.#isPair = isPair(system);
    this.system = isPair(system) ? system : { read: system, write: system };
    if (writes === undefined && this.#isPair)
      throw new InvalidOptionError('writes', writes, 'given when the system is a read/write pair');
    this.reads = normalizeWeights('reads', this.system.read, reads);
    this.writes = writes === undefined ? this.reads : normalizeWeights('writes', this.system.write, writes);
    this.#members = copyData(members);
    for (const member of new Set([...this.system.read.members, ...this.system.write.members])) {
      const share = { read: shareOf(member, this.reads), write: shareOf(member, this.writes) };
      this.#shares.set(member, { share, capacity: checkCapacity(members, member) });
    }
  }

  /**
   * The load of the busiest member. With capacities of 1, this is the probability that a request reaches that member.
   * Otherwise it is the fraction of time that the member is busy at one request per unit of time. With several read
   * fractions, it is the weighted mean of the load at each fraction, because the busiest member may differ between
   * them.
   *
   * @throws InvalidOptionError
   */
  load(readFraction?: ReadFraction): number {
    const workloads = this.#workloads(readFraction);
    return workloads.reduce((sum, { fraction, probability }) => sum + probability * this.#loadAt(fraction), 0);
  }

  /**
   * The number of requests per unit of time that saturates the busiest member: 1 / load. With several read fractions,
   * it is the weighted mean of the capacity at each fraction. That can exceed 1 / mean load, so two strategies with
   * equal load can differ in capacity.
   *
   * @throws InvalidOptionError
   */
  capacity(readFraction?: ReadFraction): number {
    const workloads = this.#workloads(readFraction);
    return workloads.reduce((sum, { fraction, probability }) => sum + probability / this.#loadAt(fraction), 0);
  }

  /** How many members a request is sent to on average. @throws InvalidOptionError */
  networkLoad(readFraction?: ReadFraction): number {
    return this.#mean(readFraction, (_, quorum) => quorum.length);
  }

  /**
   * How long a request takes on average until a quorum has answered, in milliseconds.
   *
   * @throws InvalidOptionError if `latencyMs` was not given for a member that the strategy uses
   */
  latencyMs(readFraction?: ReadFraction): number {
    return this.#mean(readFraction, (system, quorum) => {
      const latencies = Object.fromEntries(quorum.map((member) => [member, checkLatencyMs(this.#members, member)]));
      return quorumLatencyMs(system, quorum, latencies);
    });
  }

  /**
   * The load of one member: how often it is picked, divided by its capacity, for each kind of request. 0 for an id that
   * is not a member.
   *
   * @throws InvalidOptionError
   */
  loadOf(member: NodeId, readFraction?: ReadFraction): number {
    return this.#memberLoad(member, meanFraction(this.#workloads(readFraction)));
  }

  /**
   * Picks a quorum to read with.
   *
   * @param random - a source of uniform random numbers in [0, 1), such as `Math.random`
   */
  pickRead(random: () => number): readonly NodeId[] {
    return pick(this.reads, random());
  }

  /** Picks a quorum to write with. @param random - a source of uniform random numbers in [0, 1) */
  pickWrite(random: () => number): readonly NodeId[] {
    return pick(this.writes, random());
  }

  #workloads(readFraction: ReadFraction | undefined): readonly Workload[] {
    return checkReadFraction(readFraction ?? (this.#isPair ? NaN : 0.5));
  }

  #loadAt(fraction: number): number {
    return Math.max(0, ...Array.from(this.#shares.keys(), (member) => this.#memberLoad(member, fraction)));
  }

  #memberLoad(member: NodeId, fraction: number): number {
    const figures = this.#shares.get(member);
    if (figures === undefined) return 0;
    const { share, capacity } = figures;
    return (fraction * share.read) / capacity.read + ((1 - fraction) * share.write) / capacity.write;
  }

  /** The mean of `metric` over all requests. Skips reads or writes if their fraction is 0. */
  #mean(
    readFraction: ReadFraction | undefined,
    metric: (system: QuorumSystem, quorum: readonly NodeId[]) => number,
  ): number {
    const fraction = meanFraction(this.#workloads(readFraction));
    const { read, write } = this.system;
    const mean = (system: QuorumSystem, picked: readonly PickedQuorum[]): number =>
      picked.reduce((sum, { quorum, probability }) => sum + probability * metric(system, quorum), 0);
    const reads = fraction > 0 ? fraction * mean(read, this.reads) : 0;
    return reads + (fraction < 1 ? (1 - fraction) * mean(write, this.writes) : 0);
  }
}

function normalizeWeights(option: string, system: QuorumSystem, quorums: WeightedQuorums): PickedQuorum[] {
  for (const [quorum, weight] of quorums) {
    const text = `{${quorum.join(', ')}}`;
    checkNumber(`weight of ${text}`, weight, { min: 0, integer: false });
    if (!isQuorum(system, quorum)) throw new InvalidOptionError(option, text, 'quorums of the system');
  }
  const total = quorums.reduce((sum, [, weight]) => sum + weight, 0);
  if (!(total > 0)) throw new InvalidOptionError(option, quorums, 'at least one quorum with a weight above 0');
  return quorums
    .filter(([, weight]) => weight > 0)
    .map(([quorum, weight]) => ({ quorum: [...new Set(quorum)], probability: weight / total }));
}

function shareOf(member: NodeId, picked: readonly PickedQuorum[]): number {
  return picked.reduce((sum, { quorum, probability }) => (quorum.includes(member) ? sum + probability : sum), 0);
}

function pick(picked: readonly PickedQuorum[], draw: number): readonly NodeId[] {
  let remaining = checkNumber('the result of random', draw, { min: 0, max: 1, integer: false });
  for (const { quorum, probability } of picked) {
    remaining -= probability;
    if (remaining < 0) return quorum;
  }
  return picked.at(-1)!.quorum; // rounding can leave the sum of the probabilities just below 1
}
