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

/** The maximum weight of one measurement in the error and in the position, as in Serf and the Vivaldi paper. */
const ERROR_SHARE = 0.25;
const PLACE_SHARE = 0.25;

/** The number of recent residuals that are averaged into the adjustment. */
const WINDOW = 20;

/** The median of this many round trips per peer is used, so that one late answer does not move the position. */
const FILTERED = 3;

/** The maximum number of peers whose round trips are remembered. */
const MAX_PEERS = 1024;

/**
 * A position this far from the origin is pulled back by 1 ms per measurement. Without gravity, all coordinates drift.
 */
const GRAVITY_MS = 500;

/** Round-trip times outside this range are measurement errors or mismatched answers. */
const MIN_ROUND_TRIP_MS = 0.01;
const MAX_ROUND_TRIP_MS = 10_000;

/** Positions closer than this count as identical, with no direction between them. */
const TOUCHING = 1e-6;

/** The last round trips to a peer, in milliseconds. */
interface RoundTrips {
  readonly peer: NodeId;
  readonly last: readonly number[];
}

/**
 * The network coordinate of this process, by Vivaldi (Dabek, Cox, Kaashoek & Morris 2004) with heights, adjustments
 * (Lee et al. 2010), a latency filter and gravity (Ledlie, Gardner & Seltzer 2007). Each measurement acts on the
 * position like a spring whose rest length is the round-trip time.
 *
 * Uses no clock and no network. A measurement takes about a microsecond.
 */
export class NetworkPosition {
  readonly #random: () => number;
  readonly #numbers: number[];
  readonly #wrong = new Float64Array(WINDOW);
  readonly #roundTrips = new LinkedMap<NodeId, RoundTrips>();
  #measurements = 0;

  /** @param random - uniform in [0, 1); picks a direction when a peer has the same position */
  constructor(random: () => number) {
    this.#random = random;
    this.#numbers = Array<number>(ERROR + 1).fill(0);
    this.#numbers[HEIGHT] = MIN_HEIGHT_MS;
    this.#numbers[ERROR] = MAX_ERROR;
  }

  /** A copy of the current coordinate, to send with each answer to a ping. */
  get coordinate(): Coordinate {
    return [...this.#numbers];
  }

  /**
   * Updates the position from a measured round trip.
   *
   * @param coordinate - the coordinate that the peer reported; untrusted
   * @returns `false` if the measurement was implausible and was ignored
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

  /** The Vivaldi update. The lower the peer's error relative to the local error, the more the measurement weighs. */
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

  /** Moves `ms` away from another position, or towards it if `ms` is negative. */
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

  /** Sets the adjustment to half the mean residual, since both ends of a round trip add their adjustment. */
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

  /** Keeps the local coordinate valid, whatever peers report. */
  #keepWithin(): void {
    const numbers = this.#numbers;
    for (let i = 0; i < ERROR; i++) numbers[i] = Math.min(MAX_MS, Math.max(-MAX_MS, numbers[i]!));
  }
}
