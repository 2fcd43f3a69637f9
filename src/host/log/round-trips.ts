/**
 * Latency metrics for a leader's heartbeats. The leader numbers each round of heartbeats, and followers echo that
 * number in their replies.
 */
import type { Clock } from '../../core/clock.ts';
import { doubling, Histogram, type HistogramStatus } from '../../core/histogram.ts';
import type { NodeId } from '../../core/node-id.ts';

/**
 * The number of recent rounds whose send times are kept. A leader that serves many reads has several rounds in flight.
 */
const TRACKED_ROUNDS = 64;

/** The bucket bounds of the latency histograms, from 0.1 ms to 3.3 s. */
export const LATENCY_BUCKETS_SECONDS = /* @__PURE__ */ doubling(0.0001, 16);

/** A number for a round of heartbeats that is unique across terms; 0 for no round. */
export function roundNumber(term: number, round: number): number {
  return round === 0 ? 0 : term * 2 ** 26 + (round % 2 ** 26);
}

/** Returns the {@link roundNumber} of a heartbeat (`asked`) or of its reply (`answered`); 0 for other messages. */
export interface RoundExtractors<Message> {
  readonly asked: (message: Message) => number;
  readonly answered: (message: Message) => number;
}

/** Measures the round-trip time of a leader's heartbeats to each member. */
export class RoundTrips<Message> {
  readonly #clock: Clock;
  readonly #roundsOf: RoundExtractors<Message>;
  /** Ring buffers of the latest rounds and their send times, indexed by round number. */
  readonly #rounds = new Float64Array(TRACKED_ROUNDS);
  readonly #sentAt = new Float64Array(TRACKED_ROUNDS);
  /** A histogram for each member that was sent a heartbeat. */
  readonly #histograms = new Map<NodeId, Histogram>();

  constructor(clock: Clock, roundsOf: RoundExtractors<Message>) {
    this.#clock = clock;
    this.#roundsOf = roundsOf;
  }

  sent(to: NodeId, message: Message): void {
    const round = this.#roundsOf.asked(message);
    if (round === 0) return;
    const slot = round % TRACKED_ROUNDS;
    if (this.#rounds[slot] !== round) {
      this.#rounds[slot] = round;
      this.#sentAt[slot] = this.#clock.now();
    }
    if (!this.#histograms.has(to)) this.#histograms.set(to, new Histogram(LATENCY_BUCKETS_SECONDS));
  }

  received(from: NodeId, message: Message): void {
    const round = this.#roundsOf.answered(message);
    if (round === 0) return;
    const slot = round % TRACKED_ROUNDS;
    if (this.#rounds[slot] === round) this.#histograms.get(from)?.add((this.#clock.now() - this.#sentAt[slot]!) / 1000);
  }

  /** The round-trip times in seconds, by member. Drops the histograms of removed members. */
  status(members: readonly NodeId[]): Readonly<Record<NodeId, HistogramStatus>> {
    for (const id of this.#histograms.keys()) if (!members.includes(id)) this.#histograms.delete(id);
    return Object.fromEntries(Array.from(this.#histograms, ([id, histogram]) => [id, histogram.status()]));
  }
}
