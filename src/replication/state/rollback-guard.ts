/**
 * Keeps a state's data from being downgraded by accident. A state's `revert` function converts its data to an older
 * version, and should run only when the operator really is rolling the application back.
 */
import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';

/** The dependencies of a {@link RollbackGuard}. */
export interface RollbackGuardOptions {
  readonly clock: Clock;
  /** Resolves when this member has applied all committed entries. */
  readonly catchUp: () => Promise<unknown>;
  /** Whether most voters have announced an older version than that of the data. */
  readonly isWanted: () => boolean;
  readonly voters?: () => readonly NodeId[];
  /** Asks the other members, and resolves with those that still run the version that they announced. */
  readonly poll: () => Promise<readonly NodeId[]>;
  /** Called when {@link RollbackGuard.isRefused} or {@link RollbackGuard.confirmed} may have changed. */
  readonly changed: () => void;
}

/** How long the replies to a poll stay valid, in milliseconds from the start of the poll. */
const POLL_VALID_MS = 3000;

/**
 * Decides whether a member without the option `revertTo` may run `revert`, which discards data. That is allowed only if
 * a majority of voters was downgraded while this member was running, and a recent poll confirms their versions.
 *
 * An older majority alone is no proof of a rollback. This member may be the first to be upgraded, or a membership
 * change may have left the older members in the majority.
 */
export class RollbackGuard {
  readonly #options: RollbackGuardOptions;
  #hasCaughtUp = false;
  /** Whether this member was running before a majority of the current voters wanted an older version. */
  #ranBeforeDowngrade = false;
  /** The sorted ids of the voters at the last check, joined for comparison. */
  #voters = '';
  #lastPoll: { readonly members: readonly NodeId[]; readonly until: number } | null = null;
  #isChecking = false;

  constructor(options: RollbackGuardOptions) {
    this.#options = options;
  }

  /**
   * Whether `revert` is refused, because the majority has wanted an older version ever since this member started or the
   * voters last changed.
   */
  get isRefused(): boolean {
    return this.#hasCaughtUp && !this.#ranBeforeDowngrade;
  }

  /**
   * The members that confirmed their announced version in a recent poll. Only they count towards the majority for a
   * `revert`.
   */
  get confirmed(): readonly NodeId[] {
    return this.#lastPoll !== null && this.#options.clock.now() < this.#lastPoll.until ? this.#lastPoll.members : [];
  }

  /** Re-evaluates the decision. Call it periodically, and when the leader or a program changes. */
  async check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    if (await this.#evaluate().catch(() => false)) this.#options.changed(); // without a leader, the next check retries
    this.#isChecking = false;
  }

  /** Returns whether the decision may have changed. */
  async #evaluate(): Promise<boolean> {
    const { clock, catchUp, isWanted, poll } = this.#options;
    const wasRefused = this.isRefused;
    if (!this.#hasCaughtUp) await catchUp();
    this.#hasCaughtUp = true;
    const voters = [...(this.#options.voters?.() ?? [])].sort().join(' ');
    if (voters !== this.#voters) this.#ranBeforeDowngrade = false;
    this.#voters = voters;
    this.#ranBeforeDowngrade ||= !isWanted();
    if (this.isRefused || !isWanted()) return this.isRefused !== wasRefused;
    const until = clock.now() + POLL_VALID_MS;
    this.#lastPoll = { members: await poll(), until };
    return true;
  }
}
