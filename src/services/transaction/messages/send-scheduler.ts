/** Decides which messages a relay sends next, within its concurrency limit. */
import type { StoredMessage } from './message-table.js';

/** Messages in memory that are sent one after another. */
export interface MessageGroup {
  readonly key: string;
  readonly messages: StoredMessage[];
  /**
   * The number of the table read that found these messages. Later reads skip this group's key, so the key may have more
   * messages.
   */
  readonly read: number;
  /** Whether the group is likely to fail: it has failed before, or its receiver does not answer. */
  isSuspect: boolean;
}

/**
 * Schedules groups for sending. Suspect groups get at most half of the slots, so that their timeouts do not delay
 * healthy groups.
 */
export class SendScheduler {
  readonly #concurrency: number;
  readonly #maxSuspects: number;
  readonly #healthy: MessageGroup[] = [];
  readonly #suspects: MessageGroup[] = [];
  readonly #sending = new Set<MessageGroup>();
  #lastWasSuspect = false;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
    this.#maxSuspects = Math.max(Math.floor(concurrency / 2), 1);
  }

  /** Whether the queue of healthy groups (`fresh`) and the queue of suspect groups (`retries`) can accept more. */
  get capacity(): { readonly fresh: boolean; readonly retries: boolean } {
    return { fresh: this.#healthy.length < this.#concurrency, retries: this.#suspects.length < this.#maxSuspects };
  }

  /** Whether healthy groups are waiting for a slot. */
  get hasHealthyBacklog(): boolean {
    return this.#healthy.length > 0;
  }

  add(group: MessageGroup): void {
    (group.isSuspect ? this.#suspects : this.#healthy).push(group);
  }

  /** Removes and returns the queued suspect groups. */
  takeSuspects(): readonly MessageGroup[] {
    return this.#suspects.splice(0);
  }

  /** Assigns a slot to the next group, alternating between healthy and suspect groups. */
  next(): MessageGroup | undefined {
    if (this.#sending.size >= this.#concurrency) return undefined;
    const mayBeSuspect =
      !(this.#lastWasSuspect && this.hasHealthyBacklog) && this.#suspects.length > 0 && this.#hasSuspectSlot();
    const group = (mayBeSuspect ? this.#suspects : this.#healthy).shift();
    if (group === undefined) return undefined;
    this.#lastWasSuspect = mayBeSuspect;
    this.#sending.add(group);
    return group;
  }

  /** Marks a group in flight as suspect. @returns false if suspects already use all their slots */
  markSuspect(group: MessageGroup): boolean {
    return (group.isSuspect ||= this.#hasSuspectSlot());
  }

  /** Frees a group's slot. */
  end(group: MessageGroup): void {
    this.#sending.delete(group);
  }

  #hasSuspectSlot(): boolean {
    return [...this.#sending].filter(({ isSuspect }) => isSuspect).length < this.#maxSuspects;
  }
}
