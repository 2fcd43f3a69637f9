import type { Cancel, Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { soon } from '../../base/waiting/index.js';

/** How long a notice waits at most, in milliseconds. */
const HOLD_MS = 2;

/** Notices are delayed once this many in a row were followed by an append within that time. */
const BUSY_AFTER = 16;

/** What a message says of the commit index: a `notice` says nothing else, and needs no answer; an `append` carries it along. */
export type CommitRole = 'notice' | 'append' | null;

/** The role of a leader's message with entries, which is a heartbeat if it has a round. */
export function commitRoleOf(message: { readonly entries: readonly unknown[]; readonly round: number }): CommitRole {
  return message.entries.length === 0 && message.round === 0 ? 'notice' : 'append';
}

/** What {@link CommitNotices} are made with. */
export interface CommitNoticesOptions<Message> {
  readonly clock: Clock;
  readonly roleOf: (message: Message) => CommitRole;
  /** Sends a notice that waited. */
  readonly send: (to: NodeId, message: Message) => void;
}

/**
 * Lets notices of a new commit index wait while a leader is busy, and drops those that an append overtakes. Without that they are a third of the
 * messages to each follower, and leave before the answers to clients. Networks delay and lose messages too, so no protocol notices a difference.
 *
 * While the clock stands still, as a virtual one does, notices wait for one turn only: a program may await a follower.
 */
export class CommitNotices<Message> {
  readonly #options: CommitNoticesOptions<Message>;
  readonly #held = new Map<NodeId, Message>();
  /** When the last notice came, if no append has followed it yet. */
  #noticeAt: number | null = null;
  #needless = 0;
  /** Since when notices wait, while some do. */
  #heldSince = 0;
  #cancelTimer: Cancel | null = null;

  constructor(options: CommitNoticesOptions<Message>) {
    this.#options = options;
  }

  /** Called before each message is sent. Returns whether the message is held back. */
  holds(to: NodeId, message: Message): boolean {
    const role = this.#options.roleOf(message);
    if (role === 'notice') return this.#holdsNotice(to, message);
    if (role === 'append') this.#overtake(to);
    else this.#release(to); // messages keep their order
    return false;
  }

  /** Sends all that wait. */
  flush(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    for (const to of this.#held.keys()) this.#release(to);
  }

  #holdsNotice(to: NodeId, message: Message): boolean {
    const { clock } = this.#options;
    const now = clock.now();
    this.#forgetIfCalm(now);
    this.#noticeAt ??= now;
    if (this.#needless < BUSY_AFTER) {
      this.#held.delete(to);
      return false;
    }
    if (this.#held.size === 0) {
      this.#heldSince = now;
      soon(clock, this.#flushIfTimeStands);
    }
    this.#held.set(to, message);
    this.#cancelTimer ??= clock.after(HOLD_MS, this.#onTime);
    return true;
  }

  #overtake(to: NodeId): void {
    this.#held.delete(to);
    if (this.#noticeAt === null) return;
    this.#needless++;
    this.#forgetIfCalm(this.#options.clock.now());
    this.#noticeAt = null;
  }

  #forgetIfCalm(now: number): void {
    if (now - (this.#noticeAt ?? now) >= HOLD_MS) this.#needless = 0;
  }

  #release(to: NodeId): void {
    const notice = this.#held.get(to);
    if (notice === undefined) return;
    this.#held.delete(to);
    this.#options.send(to, notice);
  }

  readonly #flushIfTimeStands = (): void => {
    if (this.#options.clock.now() === this.#heldSince) this.flush();
  };

  /** The timer may belong to notices that an append has replaced. Later notices get their full delay. */
  readonly #onTime = (): void => {
    const { clock } = this.#options;
    const leftMs = this.#heldSince + HOLD_MS - clock.now();
    if (this.#held.size > 0 && leftMs > 0) this.#cancelTimer = clock.after(leftMs, this.#onTime);
    else this.flush();
  };
}
