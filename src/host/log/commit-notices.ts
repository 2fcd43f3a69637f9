/**
 * Reduces the number of messages that a busy leader sends, by briefly holding back commit index updates that the next
 * append would carry anyway.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import { soon } from '../../core/waiting/index.ts';

/** How long a commit notice, a message that only announces a new commit index, may be delayed, in milliseconds. */
const MAX_DELAY_MS = 2;

/**
 * The leader counts as busy, and starts to delay notices, once this many consecutive notices were made redundant by an
 * append within `MAX_DELAY_MS`.
 */
const BUSY_AFTER_NOTICES = 16;

/**
 * How a message carries the commit index: a `notice` carries nothing else and needs no reply; an `append` piggybacks
 * it.
 */
export type CommitRole = 'notice' | 'append' | null;

/** Classifies a leader's append message. A message with neither entries nor a heartbeat round is a notice. */
export function commitRoleOf(message: { readonly entries: readonly unknown[]; readonly round: number }): CommitRole {
  return message.entries.length === 0 && message.round === 0 ? 'notice' : 'append';
}

/** Options of {@link CommitNotices}. */
export interface CommitNoticesOptions<Message> {
  readonly clock: Clock;
  readonly roleOf: (message: Message) => CommitRole;
  /** Sends a delayed notice. */
  readonly send: (to: NodeId, message: Message) => void;
}

/**
 * Delays commit notices (messages that carry only a new commit index) while a leader is busy, and drops a notice if an
 * append supersedes it. Otherwise notices are a third of the messages to each follower, and are sent before the
 * responses to clients. This is safe, because the protocols tolerate delayed and lost messages.
 *
 * If the clock does not advance, as with a virtual clock, notices are delayed for only one turn of the event loop,
 * because the timer would never fire.
 */
export class CommitNotices<Message> {
  readonly #options: CommitNoticesOptions<Message>;
  readonly #delayedNotices = new Map<NodeId, Message>();
  /** The time of the first notice since the last append; `null` if there is no such notice. */
  #noticeAt: number | null = null;
  #supersededCount = 0;
  /** When the current delay began. */
  #delayedSince = 0;
  #cancelTimer: Cancel | null = null;

  constructor(options: CommitNoticesOptions<Message>) {
    this.#options = options;
  }

  /** Called before each message is sent. Returns whether the message is held back. */
  tryDelay(to: NodeId, message: Message): boolean {
    const role = this.#options.roleOf(message);
    if (role === 'notice') return this.#delayNotice(to, message);
    if (role === 'append') this.#supersede(to);
    else this.#release(to); // messages keep their order
    return false;
  }

  /** Sends all delayed notices. */
  flush(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    for (const to of this.#delayedNotices.keys()) this.#release(to);
  }

  #delayNotice(to: NodeId, message: Message): boolean {
    const { clock } = this.#options;
    const now = clock.now();
    this.#resetIfIdle(now);
    this.#noticeAt ??= now;
    if (this.#supersededCount < BUSY_AFTER_NOTICES) {
      this.#delayedNotices.delete(to);
      return false;
    }
    if (this.#delayedNotices.size === 0) {
      this.#delayedSince = now;
      if (clock.now() === now) soon(clock, this.#flushIfClockPaused);
    }
    this.#delayedNotices.set(to, message);
    this.#cancelTimer ??= clock.after(MAX_DELAY_MS, this.#onTimer);
    return true;
  }

  #supersede(to: NodeId): void {
    this.#delayedNotices.delete(to);
    if (this.#noticeAt === null) return;
    this.#supersededCount++;
    this.#resetIfIdle(this.#options.clock.now());
    this.#noticeAt = null;
  }

  #resetIfIdle(now: number): void {
    if (now - (this.#noticeAt ?? now) >= MAX_DELAY_MS) this.#supersededCount = 0;
  }

  #release(to: NodeId): void {
    const notice = this.#delayedNotices.get(to);
    if (notice === undefined) return;
    this.#delayedNotices.delete(to);
    this.#options.send(to, notice);
  }

  readonly #flushIfClockPaused = (): void => {
    if (this.#options.clock.now() === this.#delayedSince) this.flush();
  };

  /**
   * Sends the delayed notices if their delay is over, and otherwise restarts the timer. The timer may fire early,
   * because it may have been set for earlier notices that were since dropped.
   */
  readonly #onTimer = (): void => {
    const { clock } = this.#options;
    const leftMs = this.#delayedSince + MAX_DELAY_MS - clock.now();
    if (this.#delayedNotices.size > 0 && leftMs > 0) this.#cancelTimer = clock.after(leftMs, this.#onTimer);
    else this.flush();
  };
}
