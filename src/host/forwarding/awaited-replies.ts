import type { Cancel, Clock } from '../../core/clock.ts';

/**
 * The forwarded proposals that this node has applied, and whose calls wait until the leader has applied them too. That
 * is only backpressure, so they are released once the leader has sent no reply for `silenceMs`.
 */
export class AwaitedReplies<Proposal> {
  readonly #clock: Clock;
  readonly #silenceMs: number;
  /** In the order in which they were applied, which is mostly by ascending term. */
  readonly #waiting = new Map<Proposal, { readonly term: number; readonly settle: () => void }>();
  #silentSince = 0;
  #cancelTimer: Cancel | undefined;

  constructor(clock: Clock, silenceMs: number) {
    this.#clock = clock;
    this.#silenceMs = silenceMs;
  }

  add(proposal: Proposal, term: number, settle: () => void): void {
    if (this.#waiting.size === 0) this.#silentSince = this.#clock.now();
    this.#waiting.set(proposal, { term, settle });
    this.#watchSilence();
  }

  /** Records a reply to any proposal. */
  heardReply(): void {
    if (this.#waiting.size > 0) this.#silentSince = this.#clock.now();
  }

  delete(proposal: Proposal): void {
    if (!this.#waiting.delete(proposal) || this.#waiting.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /** Settles a proposal. Returns `false` if it was not waiting. */
  release(proposal: Proposal): boolean {
    const waiting = this.#waiting.get(proposal);
    this.delete(proposal);
    waiting?.settle();
    return waiting !== undefined;
  }

  /** Like `release`, but first settles the earlier proposals, whose replies may have been lost. */
  releaseUpTo(proposal: Proposal): boolean {
    if (!this.#waiting.has(proposal)) return false;
    for (const earlier of this.#waiting.keys()) if (this.release(earlier) && earlier === proposal) break;
    return true;
  }

  /** Settles the proposals of earlier terms. */
  releaseBefore(term: number): void {
    for (const [proposal, waiting] of this.#waiting) {
      if (waiting.term >= term) return;
      this.release(proposal);
    }
  }

  #watchSilence(): void {
    this.#cancelTimer ??= this.#clock.after(this.#silentSince + this.#silenceMs - this.#clock.now(), () => {
      this.#cancelTimer = undefined;
      if (this.#clock.now() >= this.#silentSince + this.#silenceMs) this.releaseBefore(Infinity);
      else this.#watchSilence();
    });
  }
}
