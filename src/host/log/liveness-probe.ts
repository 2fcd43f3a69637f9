import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import { watchTimeout } from '../../core/waiting/index.ts';
import type { RoundExtractors } from './round-trips.ts';

interface PendingProbe {
  /** The heartbeat rounds that were sent since the probe began. */
  readonly rounds: Set<number>;
  readonly onReply: (from: NodeId) => void;
}

/** Options of a {@link LivenessProbe}. */
export interface LivenessProbeOptions<Message> {
  readonly clock: Clock;
  /** Extracts the round number from a heartbeat (`asked`) and from its reply (`answered`). */
  readonly roundsOf: RoundExtractors<Message>;
  /** How long to wait for replies. */
  readonly electionTimeoutMs: number;
  /** Triggers a heartbeat now, if possible. Otherwise the probe uses the next regular heartbeat. */
  readonly triggerHeartbeat: (signal: AbortSignal) => void;
}

/**
 * Lets a leader find the live members: the members that answer a heartbeat sent after the probe began. The time of last
 * contact is not enough, because a member may have crashed since, and a new leader has had no contact yet.
 */
export class LivenessProbe<Message> {
  readonly #options: LivenessProbeOptions<Message>;
  readonly #probes = new Set<PendingProbe>();

  constructor(options: LivenessProbeOptions<Message>) {
    this.#options = options;
  }

  sent(message: Message): void {
    if (this.#probes.size === 0) return;
    const round = this.#options.roundsOf.asked(message);
    if (round > 0) for (const { rounds } of this.#probes) rounds.add(round);
  }

  received(from: NodeId, message: Message): void {
    if (this.#probes.size === 0) return;
    const round = this.#options.roundsOf.answered(message);
    for (const { rounds, onReply } of this.#probes) if (rounds.has(round)) onReply(from);
  }

  /**
   * Resolves with the members that replied: as soon as `isEnough` returns true, after an election timeout, or when the
   * signal aborts.
   */
  async run(isEnough: (alive: readonly NodeId[]) => boolean, signal: AbortSignal): Promise<NodeId[]> {
    const { clock, electionTimeoutMs: timeoutMs, triggerHeartbeat } = this.#options;
    const alive: NodeId[] = [];
    const controller = new AbortController();
    const finished = Promise.withResolvers<void>();
    const finish = (): void => finished.resolve();
    const onReply = (from: NodeId): void => {
      if (alive.includes(from)) return;
      alive.push(from);
      if (isEnough(alive)) finish();
    };
    const probe = { rounds: new Set<number>(), onReply };
    const unwatch = watchTimeout({ clock, timeoutMs, signal }, finish, finish);
    this.#probes.add(probe);
    triggerHeartbeat(controller.signal);
    await finished.promise;
    this.#probes.delete(probe);
    unwatch();
    controller.abort();
    return alive;
  }
}
