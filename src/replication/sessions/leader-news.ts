import type { Cancel, Clock } from '../../base/core/clock.js';
import { OverloadedError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { deferred, unlessAborted, type Deferred } from '../../base/waiting/index.js';
import type { ReplicatedLog } from '../log/replicated-log.js';

/** Members whose transport announces this feature answer a {@link LeaderQuestion}. */
export const LEADER_NEWS = 'leader-news';

/** A long poll, which a member answers once the leader differs from the one named here. */
export interface LeaderQuestion {
  readonly $leader: NodeId | null;
}

/** With `null`, the member has nothing to tell yet: ask again. */
export interface LeaderAnswer {
  readonly leader: NodeId | null;
}

/** The longest wait of a poll, in milliseconds, so that the polls of dead clients end. */
export const QUESTION_MS = 30_000;

/** Whether a request from outside is a {@link LeaderQuestion}. */
export function isLeaderQuestion(body: unknown): body is LeaderQuestion {
  const { $leader } = Object(body) as Partial<Record<'$leader', unknown>>;
  return $leader === null || typeof $leader === 'string';
}

/**
 * Tells clients of a new leader. It names one only after a linearizable read, so a member that is out of date sends nobody to a former
 * leader. All questions share one read and one timer.
 */
export class LeaderNews {
  readonly #log: Pick<ReplicatedLog, 'read' | 'status'>;
  readonly #clock: Clock;
  readonly #mostWaiting: number;
  #waiting = 0;
  /** Resolves with `true` when the leader changes, and with `false` when the questions have waited long enough. */
  #change: Deferred<boolean> | null = null;
  #cancelTimer: Cancel = () => {};
  #read: Promise<void> | null = null;

  /** @param mostWaiting - must leave room for other requests */
  constructor(log: Pick<ReplicatedLog, 'read' | 'status'>, clock: Clock, mostWaiting: number) {
    this.#log = log;
    this.#clock = clock;
    this.#mostWaiting = mostWaiting;
  }

  /** @throws OverloadedError; what `read` of the log throws; the reason of the signal */
  async answer({ $leader: known }: LeaderQuestion, signal?: AbortSignal): Promise<LeaderAnswer> {
    for (;;) {
      const { leader } = this.#log.status();
      if (leader === null || leader === known) {
        if (!(await this.#changes(signal))) return { leader: null };
        continue;
      }
      await (this.#read ??= this.#log.read().finally(() => (this.#read = null)));
      if (this.#log.status().leader === leader) return { leader };
    }
  }

  async #changes(signal: AbortSignal | undefined): Promise<boolean> {
    if (this.#waiting >= this.#mostWaiting) throw new OverloadedError('pending leader lookups', this.#mostWaiting);
    if (this.#change === null) this.#cancelTimer = this.#clock.after(QUESTION_MS, () => this.#release(false));
    this.#waiting++;
    try {
      return await unlessAborted((this.#change ??= deferred<boolean>()).promise, signal);
    } finally {
      if (--this.#waiting === 0) this.#release(false);
    }
  }

  /** To be called when the leader changes. */
  leaderChanged(): void {
    this.#release(true);
  }

  #release(hasChanged: boolean): void {
    this.#cancelTimer();
    this.#change?.resolve(hasChanged);
    this.#change = null;
  }
}
