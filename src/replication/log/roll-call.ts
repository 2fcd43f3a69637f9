import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { watchLimit } from '../../base/waiting/index.js';
import type { RoundsOf } from './round-trips.js';

interface Call {
  /** The heartbeat rounds that were sent since the probe began. */
  readonly rounds: Set<number>;
  readonly answered: (from: NodeId) => void;
}

/** Options of a {@link LivenessProbe}. */
export interface RollCallOptions<Message> {
  readonly clock: Clock;
  readonly roundsOf: RoundsOf<Message>;
  /** How long to wait for replies. */
  readonly electionTimeoutMs: number;
  /** Triggers a heartbeat now, if possible. Otherwise the probe uses the next regular heartbeat. */
  readonly hurry: (signal: AbortSignal) => void;
}

/**
 * Lets a leader find the live members: the members that answer a heartbeat sent after the probe began. The time of last
 * contact is not enough, because a member may have crashed since, and a new leader has had no contact yet.
 */
export class RollCalls<Message> {
  readonly #options: RollCallOptions<Message>;
  readonly #calls = new Set<Call>();

  constructor(options: RollCallOptions<Message>) {
    this.#options = options;
  }

  sent(message: Message): void {
    if (this.#calls.size === 0) return;
    const round = this.#options.roundsOf.asked(message);
    if (round > 0) for (const { rounds } of this.#calls) rounds.add(round);
  }

  received(from: NodeId, message: Message): void {
    if (this.#calls.size === 0) return;
    const round = this.#options.roundsOf.answered(message);
    for (const { rounds, answered } of this.#calls) if (rounds.has(round)) answered(from);
  }

  /**
   * Resolves with the members that replied: as soon as `isEnough` returns true, after an election timeout, or when the
   * signal aborts.
   */
  async take(isEnough: (alive: readonly NodeId[]) => boolean, signal: AbortSignal): Promise<NodeId[]> {
    const { clock, electionTimeoutMs: timeoutMs, hurry } = this.#options;
    const alive: NodeId[] = [];
    const over = new AbortController();
    let end!: () => void;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const answered = (from: NodeId): void => {
      if (alive.includes(from)) return;
      alive.push(from);
      if (isEnough(alive)) end();
    };
    const call = { rounds: new Set<number>(), answered };
    const unwatch = watchLimit({ clock, timeoutMs, signal }, end, end);
    this.#calls.add(call);
    hurry(over.signal);
    await ended;
    this.#calls.delete(call);
    unwatch();
    over.abort();
    return alive;
  }
}
