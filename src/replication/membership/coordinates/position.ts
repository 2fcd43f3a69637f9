import { LinkedMap } from '../../../base/collections/linked-map.js';
import type { NodeId } from '../../../base/core/node-id.js';
import {
  ADJUSTMENT,
  DIMENSIONS,
  ERROR,
  HEIGHT,
  isCoordinate,
  MAX_ERROR,
  MAX_MS,
  MIN_HEIGHT_MS,
  rawDistance,
  spaceBetween,
  type Coordinate,
} from './coordinate.js';

/** How much one measurement changes the error and the place at most: as serf, and the paper on Vivaldi. */
const ERROR_SHARE = 0.25;
const PLACE_SHARE = 0.25;

/** Over how many measurements the adjustment is the mean of what the map gets wrong. */
const WINDOW = 20;

/** Of so many round trips to one peer the median counts, so that a late answer moves nobody. */
const FILTERED = 3;

/** How many peers that is remembered for. */
const MAX_PEERS = 1024;

/** A place that far from the origin is pulled back by a millisecond at each measurement: without that the whole map drifts. */
const GRAVITY_MS = 500;

/** Round trips outside are mistakes, or the answer to something else. */
const MIN_ROUND_TRIP_MS = 0.01;
const MAX_ROUND_TRIP_MS = 10_000;

/** Two places that are closer have no direction between them. */
const TOUCHING = 1e-6;

/** The last round trips to a peer, in milliseconds. */
interface RoundTrips {
  readonly peer: NodeId;
  readonly last: readonly number[];
}

/**
 * Where this process is on a map of delays, by Vivaldi (Dabek, Cox, Kaashoek & Morris 2004) with heights, adjustments (Lee et al. 2010),
 * a filter and gravity (Ledlie, Gardner & Seltzer 2007). Springs whose lengths are round-trip times push and pull it to its place.
 *
 * Plain reckoning: no clock and no network. A measurement takes about a microsecond.
 */
export class NetworkPosition {
  readonly #random: () => number;
  readonly #numbers: number[];
  readonly #wrong = new Float64Array(WINDOW);
  readonly #roundTrips = new LinkedMap<NodeId, RoundTrips>();
  #measurements = 0;

  /** @param random - uniform in [0, 1): decides where to go from a place that others are at, too */
  constructor(random: () => number) {
    this.#random = random;
    this.#numbers = Array<number>(ERROR + 1).fill(0);
    this.#numbers[HEIGHT] = MIN_HEIGHT_MS;
    this.#numbers[ERROR] = MAX_ERROR;
  }

  /** Where it is now: to be told to others with each answer. */
  get coordinate(): Coordinate {
    return [...this.#numbers];
  }

  /**
   * A peer answered.
   *
   * @param coordinate - where it said to be, from outside
   * @returns whether the measurement counted: `false` for what cannot be true
   */
  measured(peer: NodeId, roundTripMs: number, coordinate: unknown): boolean {
    if (!isCoordinate(coordinate) || !(roundTripMs >= 0 && roundTripMs <= MAX_ROUND_TRIP_MS)) return false;
    const ms = this.#filter(peer, Math.max(roundTripMs, MIN_ROUND_TRIP_MS));
    this.#move(coordinate, ms);
    this.#adjust(coordinate, ms);
    this.#pullBack();
    this.#keepWithin();
    return true;
  }

  #filter(peer: NodeId, roundTripMs: number): number {
    const last = [...(this.#roundTrips.get(peer)?.last ?? []), roundTripMs].slice(-FILTERED);
    this.#roundTrips.set(peer, { peer, last });
    if (this.#roundTrips.size > MAX_PEERS) this.#roundTrips.delete(this.#roundTrips.first!.peer);
    return [...last].sort((a, b) => a - b)[last.length >> 1]!;
  }

  /** The surer the other one is of its place, compared with this one, the more it counts. */
  #move(other: Coordinate, roundTripMs: number): void {
    const numbers = this.#numbers;
    const apart = rawDistance(numbers, other);
    const error = numbers[ERROR]!;
    const weight = error / Math.max(error + other[ERROR]!, TOUCHING);
    const wrong = Math.abs(apart - roundTripMs) / roundTripMs;
    const share = ERROR_SHARE * weight;
    numbers[ERROR] = Math.min(MAX_ERROR, share * wrong + (1 - share) * error);
    this.#push(other, PLACE_SHARE * weight * (roundTripMs - apart));
  }

  /** Goes so many milliseconds away from another place, or towards it. */
  #push(from: Coordinate, ms: number): void {
    const numbers = this.#numbers;
    const space = spaceBetween(numbers, from);
    if (space > TOUCHING) {
      for (let i = 0; i < DIMENSIONS; i++) numbers[i]! += ((numbers[i]! - from[i]!) / space) * ms;
      numbers[HEIGHT] = Math.max(MIN_HEIGHT_MS, numbers[HEIGHT]! + ((numbers[HEIGHT]! + from[HEIGHT]!) * ms) / space);
    } else {
      const away = Array.from({ length: DIMENSIONS }, () => this.#random() - 0.5);
      const length = Math.sqrt(away.reduce((sum, each) => sum + each * each, TOUCHING));
      for (let i = 0; i < DIMENSIONS; i++) numbers[i]! += (away[i]! / length) * ms;
    }
  }

  /** What the map gets wrong on average is shared between the two ends. */
  #adjust(other: Coordinate, roundTripMs: number): void {
    this.#wrong[this.#measurements++ % WINDOW] = roundTripMs - rawDistance(this.#numbers, other);
    this.#numbers[ADJUSTMENT] = this.#wrong.reduce((sum, each) => sum + each, 0) / (2 * WINDOW);
  }

  #pullBack(): void {
    const numbers = this.#numbers;
    let squares = 0;
    for (let i = 0; i < DIMENSIONS; i++) squares += numbers[i]! ** 2;
    const keep = 1 - Math.min(0.5, Math.sqrt(squares) / GRAVITY_MS ** 2);
    for (let i = 0; i < DIMENSIONS; i++) numbers[i]! *= keep;
  }

  /** Whatever others claim, what this one says can be believed. */
  #keepWithin(): void {
    const numbers = this.#numbers;
    for (let i = 0; i < ERROR; i++) numbers[i] = Math.min(MAX_MS, Math.max(-MAX_MS, numbers[i]!));
  }
}
