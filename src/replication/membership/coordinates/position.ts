/**
 * Maintains this process's Vivaldi coordinate: a point in a virtual space in which distances estimate round-trip times.
 */
import { LinkedMap } from '../../../core/collections/linked-map.ts';
import type { NodeId } from '../../../core/node-id.ts';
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
  euclideanDistance,
  type Coordinate,
} from './coordinate.ts';

/** The maximum weight of one measurement in the error estimate, as in Serf and the Vivaldi paper. */
const ERROR_WEIGHT = 0.25;
/** The maximum weight of one measurement in the position, as in Serf and the Vivaldi paper. */
const POSITION_WEIGHT = 0.25;

/** How many recent residuals (measured minus estimated round-trip time) are averaged to correct the estimates. */
const ADJUSTMENT_WINDOW = 20;

/** The median of this many round trips per peer is used, so that one late answer does not move the position. */
const FILTER_SIZE = 3;

/** The maximum number of peers whose round trips are remembered. */
const MAX_PEERS = 1024;

/**
 * A position this far from the origin is pulled back by 1 ms per measurement. Without gravity, all coordinates drift.
 */
const GRAVITY_MS = 500;

/** Shorter round-trip times are measurement errors, and are raised to this value. */
const MIN_ROUND_TRIP_MS = 0.01;
/** Longer round-trip times are ignored, as measurement errors or mismatched answers. */
const MAX_ROUND_TRIP_MS = 10_000;

/** Positions closer than this count as identical, with no direction between them. */
const EPSILON = 1e-6;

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
  readonly #components: number[];
  readonly #residuals = new Float64Array(ADJUSTMENT_WINDOW);
  readonly #roundTrips = new LinkedMap<NodeId, RoundTrips>();
  #measurements = 0;

  /** @param random - uniform in [0, 1); picks a direction when a peer has the same position */
  constructor(random: () => number) {
    this.#random = random;
    this.#components = Array<number>(ERROR + 1).fill(0);
    this.#components[HEIGHT] = MIN_HEIGHT_MS;
    this.#components[ERROR] = MAX_ERROR;
  }

  /** A copy of the current coordinate, to send with each answer to a ping. */
  get coordinate(): Coordinate {
    return [...this.#components];
  }

  /**
   * Updates the position from a measured round trip.
   *
   * @param coordinate - the coordinate that the peer reported; untrusted
   * @returns `false` if the measurement was implausible and was ignored
   */
  observe(peer: NodeId, roundTripMs: number, coordinate: unknown): boolean {
    if (!isCoordinate(coordinate) || !(roundTripMs >= 0 && roundTripMs <= MAX_ROUND_TRIP_MS)) return false;
    const ms = this.#filter(peer, Math.max(roundTripMs, MIN_ROUND_TRIP_MS));
    this.#move(coordinate, ms);
    this.#adjust(coordinate, ms);
    this.#applyGravity();
    this.#clamp();
    return true;
  }

  #filter(peer: NodeId, roundTripMs: number): number {
    const last = [...(this.#roundTrips.get(peer)?.last ?? []), roundTripMs].slice(-FILTER_SIZE);
    this.#roundTrips.set(peer, { peer, last });
    if (this.#roundTrips.size > MAX_PEERS) this.#roundTrips.delete(this.#roundTrips.first!.peer);
    return [...last].sort((a, b) => a - b)[last.length >> 1]!;
  }

  /** The Vivaldi update. The lower the peer's error relative to the local error, the more the measurement weighs. */
  #move(other: Coordinate, roundTripMs: number): void {
    const components = this.#components;
    const estimate = rawDistance(components, other);
    const error = components[ERROR]!;
    const weight = error / Math.max(error + other[ERROR]!, EPSILON);
    const relativeError = Math.abs(estimate - roundTripMs) / roundTripMs;
    const share = ERROR_WEIGHT * weight;
    components[ERROR] = Math.min(MAX_ERROR, share * relativeError + (1 - share) * error);
    this.#moveAwayFrom(other, POSITION_WEIGHT * weight * (roundTripMs - estimate));
  }

  /** Moves `ms` away from another position, or towards it if `ms` is negative. */
  #moveAwayFrom(from: Coordinate, ms: number): void {
    const components = this.#components;
    const separation = euclideanDistance(components, from);
    if (separation > EPSILON) {
      for (let i = 0; i < DIMENSIONS; i++) components[i]! += ((components[i]! - from[i]!) / separation) * ms;
      components[HEIGHT] = Math.max(
        MIN_HEIGHT_MS,
        components[HEIGHT]! + ((components[HEIGHT]! + from[HEIGHT]!) * ms) / separation,
      );
    } else {
      const direction = Array.from({ length: DIMENSIONS }, () => this.#random() - 0.5);
      const length = Math.sqrt(direction.reduce((sum, each) => sum + each * each, EPSILON));
      for (let i = 0; i < DIMENSIONS; i++) components[i]! += (direction[i]! / length) * ms;
    }
  }

  /** Sets the adjustment to half the mean residual, since both ends of a round trip add their adjustment. */
  #adjust(other: Coordinate, roundTripMs: number): void {
    this.#residuals[this.#measurements++ % ADJUSTMENT_WINDOW] = roundTripMs - rawDistance(this.#components, other);
    this.#components[ADJUSTMENT] = this.#residuals.reduce((sum, each) => sum + each, 0) / (2 * ADJUSTMENT_WINDOW);
  }

  #applyGravity(): void {
    const components = this.#components;
    let squares = 0;
    for (let i = 0; i < DIMENSIONS; i++) squares += components[i]! ** 2;
    const scale = 1 - Math.min(0.5, Math.sqrt(squares) / GRAVITY_MS ** 2);
    for (let i = 0; i < DIMENSIONS; i++) components[i]! *= scale;
  }

  /** Keeps the local coordinate valid, whatever peers report. */
  #clamp(): void {
    const components = this.#components;
    for (let i = 0; i < ERROR; i++) components[i] = Math.min(MAX_MS, Math.max(-MAX_MS, components[i]!));
  }
}
