/**
 * Lets clients learn of a leader change at once, by long-polling a member instead of waiting for a request to time out.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { OverloadedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { unlessAborted } from '../../core/waiting/index.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';

/** A long poll, which a member answers once the leader differs from `$leader`. */
export interface LeaderPoll {
  readonly $leader: NodeId | null;
}

/**
 * The response to a {@link LeaderPoll}. `null` means that no new leader is known yet, and the client should poll again.
 */
export interface LeaderPollReply {
  readonly leader: NodeId | null;
}

/** The maximum duration of a poll, in milliseconds, so that the polls of dead clients expire. */
export const LEADER_POLL_MS = 30_000;

/** Whether an untrusted request is a {@link LeaderPoll}. */
export function isLeaderPoll(body: unknown): body is LeaderPoll {
  const { $leader } = Object(body) as Partial<Record<'$leader', unknown>>;
  return $leader === null || typeof $leader === 'string';
}

/**
 * Answers the clients' long polls for a new leader. Names a leader only after a linearizable read, so that a stale
 * member never redirects clients to a former leader. All polls share one read and one timer.
 */
export class LeaderNotifier {
  readonly #log: Pick<ReplicatedLog, 'read' | 'status'>;
  readonly #clock: Clock;
  readonly #maxWaiting: number;
  #waiting = 0;
  /** Resolves with `true` when the leader changes, and with `false` when the polls time out. */
  #leaderChange: PromiseWithResolvers<boolean> | null = null;
  #cancelTimer: Cancel = () => {};
  #pendingRead: Promise<void> | null = null;

  /**
   * Creates the notifier of one member.
   * @param maxWaiting - the maximum number of waiting polls; must leave capacity for other requests
   */
  constructor(log: Pick<ReplicatedLog, 'read' | 'status'>, clock: Clock, maxWaiting: number) {
    this.#log = log;
    this.#clock = clock;
    this.#maxWaiting = maxWaiting;
  }

  /**
   * Resolves with the leader once it differs from the client's, or with `null` after the timeout.
   * @throws OverloadedError, any error of the log's `read`, or the signal's reason
   */
  async answer({ $leader: known }: LeaderPoll, signal?: AbortSignal): Promise<LeaderPollReply> {
    for (;;) {
      const { leader } = this.#log.status();
      if (leader === null || leader === known) {
        if (!(await this.#waitForChange(signal))) return { leader: null };
        continue;
      }
      await (this.#pendingRead ??= this.#log.read().finally(() => (this.#pendingRead = null)));
      if (this.#log.status().leader === leader) return { leader };
    }
  }

  async #waitForChange(signal: AbortSignal | undefined): Promise<boolean> {
    if (this.#waiting >= this.#maxWaiting) throw new OverloadedError('pending leader lookups', this.#maxWaiting);
    if (this.#leaderChange === null) this.#cancelTimer = this.#clock.after(LEADER_POLL_MS, () => this.#release(false));
    this.#waiting++;
    try {
      return await unlessAborted((this.#leaderChange ??= Promise.withResolvers<boolean>()).promise, signal);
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
    this.#leaderChange?.resolve(hasChanged);
    this.#leaderChange = null;
  }
}
