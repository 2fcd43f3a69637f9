import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';

/** What a {@link Rollback} needs. */
export interface RollbackOptions {
  readonly clock: Clock;
  /** Resolves when this member has applied all that is committed. */
  readonly catchUp: () => Promise<unknown>;
  /** Whether most voters have announced an older version than that of the data. */
  readonly isWanted: () => boolean;
  readonly voters?: () => readonly NodeId[];
  /** Asks the other members, and resolves with those that still run the version that they announced. */
  readonly poll: () => Promise<readonly NodeId[]>;
  /** Called when {@link Rollback.isRefused} or {@link Rollback.confirmed} may have changed. */
  readonly changed: () => void;
}

/** How long the answers of a poll count, from its start, in milliseconds. */
const FRESH_MS = 3000;

/**
 * Decides whether a member without the option `revertTo` may run `revert`, which discards data. It may if the majority went back while
 * this member was running, and confirms that now. A member that starts among older ones is part of a release, not of a rollback.
 * Nor has anybody gone back when the older members become the majority because voters were added or removed.
 */
export class Rollback {
  readonly #options: RollbackOptions;
  #hasCaughtUp = false;
  /** Whether this member has run while no majority of the current voters wanted an older version. */
  #ranBefore = false;
  #voters = '';
  #answers: { readonly members: readonly NodeId[]; readonly until: number } | null = null;
  #isAsking = false;

  constructor(options: RollbackOptions) {
    this.#options = options;
  }

  /** Whether the majority has been older ever since this member started, or the voters changed. */
  get isRefused(): boolean {
    return this.#hasCaughtUp && !this.#ranBefore;
  }

  /** The members whose announcements count for a `revert` now. */
  get confirmed(): readonly NodeId[] {
    return this.#answers !== null && this.#options.clock.now() < this.#answers.until ? this.#answers.members : [];
  }

  /** To be called when the leader or a program changes, and at intervals. */
  async look(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    if (await this.#ask().catch(() => false)) this.#options.changed(); // without a leader, the next look tries again
    this.#isAsking = false;
  }

  /** Returns whether there is news. */
  async #ask(): Promise<boolean> {
    const { clock, catchUp, isWanted, poll } = this.#options;
    const wasRefused = this.isRefused;
    if (!this.#hasCaughtUp) await catchUp();
    this.#hasCaughtUp = true;
    const voters = [...(this.#options.voters?.() ?? [])].sort().join(' ');
    if (voters !== this.#voters) this.#ranBefore = false;
    this.#voters = voters;
    this.#ranBefore ||= !isWanted();
    if (this.isRefused || !isWanted()) return this.isRefused !== wasRefused;
    const until = clock.now() + FRESH_MS;
    this.#answers = { members: await poll(), until };
    return true;
  }
}
