import { newestCount } from '../../../clock/context.ts';
import { callListeners } from '../../../core/call-listener.ts';
import type { Clock } from '../../../core/clock.ts';
import { soon } from '../../../core/waiting/index.ts';
import type { Replica } from '../types/type.ts';
import type { MergeChange } from './changed-keys.ts';

/** The `onChange` and `onRemoteChange` listeners of a replica. */
export class ChangeListeners {
  readonly #listeners = new Set<() => void>();
  readonly #remoteListeners = new Set<(change: MergeChange) => void>();
  readonly #replica: Replica;
  readonly #clock: Clock;
  /**
   * True during the follow-up notification of `notifyOfWrite`. A write that a listener makes then schedules no further
   * follow-up, which would loop forever.
   */
  #isInFollowUp = false;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  add(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  addRemote(listener: (change: MergeChange) => void): () => void {
    this.#remoteListeners.add(listener);
    return () => this.#remoteListeners.delete(listener);
  }

  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /** The remote listeners go first, so that the others find their caches invalidated. */
  notifyOfRemoteChange(change: MergeChange): void {
    for (const listener of [...this.#remoteListeners]) callListeners(() => listener(change));
    this.notify();
  }

  /**
   * Called for the first local write of a batch (a delta). Notifies the listeners at once. Later writes of the batch do
   * not call this method, so it also schedules a follow-up notification, which is skipped if there were no such writes.
   */
  notifyOfWrite(): void {
    if (this.#listeners.size === 0) return;
    const { store, actor } = this.#replica;
    const notifiedWriteCount = newestCount(store.context, actor);
    this.notify();
    if (this.#isInFollowUp) return;
    soon(this.#clock, () => {
      if (newestCount(store.context, actor) === notifiedWriteCount) return;
      this.#isInFollowUp = true;
      try {
        this.notify();
      } finally {
        this.#isInFollowUp = false;
      }
    });
  }
}
