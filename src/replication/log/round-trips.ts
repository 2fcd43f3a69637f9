import type { Clock } from '../../base/core/clock.js';
import { doubling, Histogram, type HistogramStatus } from '../../base/core/histogram.js';
import type { NodeId } from '../../base/core/node-id.js';

/**
 * The number of recent rounds whose send times are kept. A leader that serves many reads has several rounds in flight.
 */
const KEPT_ROUNDS = 64;

/** The bucket bounds of the latency histograms, from 0.1 ms to 3.3 s. */
export const LIMITS_SECONDS = /* @__PURE__ */ doubling(0.0001, 16);

/** A number for a round of heartbeats that is unique across terms; 0 for no round. */
export function roundNumber(term: number, round: number): number {
  return round === 0 ? 0 : term * 2 ** 26 + (round % 2 ** 26);
}

/** Returns the {@link roundNumber} of a heartbeat (`asked`) or of its reply (`answered`); 0 for other messages. */
export interface RoundsOf<Message> {
  readonly asked: (message: Message) => number;
  readonly answered: (message: Message) => number;
}

/** Measures the round-trip time of a leader's heartbeats to each member. */
export class RoundTrips<Message> {
  readonly #clock: Clock;
  readonly #roundsOf: RoundsOf<Message>;
  /** Ring buffers of the latest rounds and their send times, indexed by round number. */
  readonly #rounds = new Float64Array(KEPT_ROUNDS);
  readonly #sentAt = new Float64Array(KEPT_ROUNDS);
  /** A histogram for each member that was sent a heartbeat. */
  readonly #times = new Map<NodeId, Histogram>();

  constructor(clock: Clock, roundsOf: RoundsOf<Message>) {
    this.#clock = clock;
    this.#roundsOf = roundsOf;
  }

  sent(to: NodeId, message: Message): void {
    const round = this.#roundsOf.asked(message);
    if (round === 0) return;
    const place = round % KEPT_ROUNDS;
    if (this.#rounds[place] !== round) {
      this.#rounds[place] = round;
      this.#sentAt[place] = this.#clock.now();
    }
    if (!this.#times.has(to)) this.#times.set(to, new Histogram(LIMITS_SECONDS));
  }

  received(from: NodeId, message: Message): void {
    const round = this.#roundsOf.answered(message);
    if (round === 0) return;
    const place = round % KEPT_ROUNDS;
    if (this.#rounds[place] === round) this.#times.get(from)?.add((this.#clock.now() - this.#sentAt[place]!) / 1000);
  }

  /** The round-trip times in seconds, by member. Drops the histograms of removed members. */
  status(members: readonly NodeId[]): Readonly<Record<NodeId, HistogramStatus>> {
    for (const id of this.#times.keys()) if (!members.includes(id)) this.#times.delete(id);
    return Object.fromEntries(Array.from(this.#times, ([id, times]) => [id, times.status()]));
  }
}
