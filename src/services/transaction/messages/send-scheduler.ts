/** Decides which messages a relay sends next, within its concurrency limit. */
import { FairQueue } from './fair-queue.ts';
import type { StoredMessage } from './message-table.ts';

/** Messages in memory that are sent one after another. */
export interface MessageGroup {
  readonly key: string;
  /** The group's class for fair queuing, such as its destination host. */
  readonly lane?: string | undefined;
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
  readonly #healthy = new FairQueue<MessageGroup>();
  readonly #suspects = new FairQueue<MessageGroup>();
  /** The groups in flight, each with the queue that it came from. */
  readonly #inFlightGroups = new Map<MessageGroup, FairQueue<MessageGroup>>();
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
    return this.#suspects.remove(() => true);
  }

  /** The lanes in which healthy groups are waiting for a slot. */
  get waitingLanes(): readonly string[] {
    return this.#healthy.lanes;
  }

  /** Removes and returns the queued healthy groups that match. */
  takeHealthy(matches: (group: MessageGroup, positionInLane: number) => boolean): readonly MessageGroup[] {
    return this.#healthy.remove(matches);
  }

  /** Assigns a slot to the next group, alternating between healthy and suspect groups. */
  next(): MessageGroup | undefined {
    if (this.#inFlightGroups.size >= this.#concurrency) return undefined;
    const mayBeSuspect =
      !(this.#lastWasSuspect && this.hasHealthyBacklog) && this.#suspects.length > 0 && this.#hasSuspectSlot();
    const queue = mayBeSuspect ? this.#suspects : this.#healthy;
    const group = queue.shift();
    if (group === undefined) return undefined;
    this.#lastWasSuspect = mayBeSuspect;
    this.#inFlightGroups.set(group, queue);
    return group;
  }

  /** Marks a group in flight as suspect. @returns false if suspects already use all their slots */
  markSuspect(group: MessageGroup): boolean {
    return (group.isSuspect ||= this.#hasSuspectSlot());
  }

  /** Frees a group's slot. */
  end(group: MessageGroup, tookMs = 0): void {
    this.#inFlightGroups.get(group)?.end(group, tookMs);
    this.#inFlightGroups.delete(group);
  }

  #hasSuspectSlot(): boolean {
    return [...this.#inFlightGroups.keys()].filter(({ isSuspect }) => isSuspect).length < this.#maxSuspects;
  }
}
