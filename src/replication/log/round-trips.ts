import type { Clock } from '../../base/core/clock.js';
import { doubling, Histogram, type HistogramStatus } from '../../base/core/histogram.js';
import type { NodeId } from '../../base/core/node-id.js';

/** Rounds whose answers can still be timed. A leader that serves many reads begins the next ones before the answers are there. */
const KEPT_ROUNDS = 64;

/** From 0.1 ms to 3.3 s. */
export const LIMITS_SECONDS = /* @__PURE__ */ doubling(0.0001, 16);

/** A number for a round of heartbeats that is unique across terms; 0 for no round. */
export function roundNumber(term: number, round: number): number {
  return round === 0 ? 0 : term * 2 ** 26 + (round % 2 ** 26);
}

/** Which round of heartbeats a message begins or answers, by {@link roundNumber}. */
export interface RoundsOf<Message> {
  readonly asked: (message: Message) => number;
  readonly answered: (message: Message) => number;
}

/** Measures on a leader how long heartbeats and their answers take, by member. */
export class RoundTrips<Message> {
  readonly #clock: Clock;
  readonly #roundsOf: RoundsOf<Message>;
  /** The rounds that were sent last, each at the place of its number, and when. */
  readonly #rounds = new Float64Array(KEPT_ROUNDS);
  readonly #sentAt = new Float64Array(KEPT_ROUNDS);
  /** Of members that were asked. */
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

  /** In seconds, by member. Those that were removed are left out. */
  status(members: readonly NodeId[]): Readonly<Record<NodeId, HistogramStatus>> {
    for (const id of this.#times.keys()) if (!members.includes(id)) this.#times.delete(id);
    return Object.fromEntries(Array.from(this.#times, ([id, times]) => [id, times.status()]));
  }
}
