import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { watchLimit } from '../../base/waiting/index.js';
import type { RoundsOf } from './round-trips.js';

interface Call {
  /** The rounds of heartbeats that were sent since it began. */
  readonly rounds: Set<number>;
  readonly answered: (from: NodeId) => void;
}

/** What {@link RollCalls} are made with. */
export interface RollCallOptions<Message> {
  readonly clock: Clock;
  readonly roundsOf: RoundsOf<Message>;
  /** How long answers are waited for. */
  readonly electionTimeoutMs: number;
  /** Has a heartbeat sent now, if that can be done. Else the next regular one counts. */
  readonly hurry: (signal: AbortSignal) => void;
}

/**
 * Finds out on a leader who is alive: who answers a heartbeat that is sent after the question. When a member was last heard says
 * too little, since it may have been killed since, and a new leader has heard nobody.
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

  /** Resolves with those who have answered: as soon as they are enough, after an election timeout, or when the signal aborts. */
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
