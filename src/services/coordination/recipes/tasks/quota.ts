import { OverloadedError } from '../../../../core/errors.ts';
import { unlessAborted } from '../../../../core/waiting/index.ts';
import { retryCall } from '../../waits.ts';
import type { TaskTable } from './table.ts';

/** How many tasks a process adds before it first counts the queue. */
const ADDS_BEFORE_FIRST_COUNT = 100;

/** How long a full queue rejects tasks before it is counted again. */
const RECOUNT_MS = 5000;

/** Limits a queue to about `maxTasks`. Counts the queue periodically, and more often as it fills up. */
export class TaskQuota {
  readonly #table: TaskTable;
  readonly #maxTasks: number;
  /** How many tasks this process adds before it counts the queue again. */
  #addsUntilRecount: number;
  #fullUntil = -Infinity;
  /** The count in progress, which concurrent calls share. */
  #pendingCount: Promise<void> | null = null;
  /** One promise for each call that has reserved a slot and may not have written its task yet. */
  readonly #pendingAdds = new Set<Promise<void>>();

  constructor(table: TaskTable, maxTasks: number) {
    this.#table = table;
    this.#maxTasks = maxTasks;
    this.#addsUntilRecount = Math.min(ADDS_BEFORE_FIRST_COUNT, maxTasks);
  }

  /**
   * Reserves a slot for one task.
   *
   * @param writeSettled - resolves once the write has succeeded or failed
   * @throws OverloadedError
   */
  async reserve(signal: AbortSignal, writeSettled: Promise<void>): Promise<void> {
    const { store } = this.#table;
    const count = (): Promise<void> =>
      (this.#pendingCount ??= this.#count().finally(() => (this.#pendingCount = null)));
    while (this.#addsUntilRecount <= 0) {
      if (store.clock.now() < this.#fullUntil) throw new OverloadedError('the queue of tasks', this.#maxTasks);
      await retryCall(store, signal, () => unlessAborted(count(), signal));
    }
    this.#addsUntilRecount--;
    this.#pendingAdds.add(writeSettled);
    void writeSettled.then(() => this.#pendingAdds.delete(writeSettled));
  }

  async #count(): Promise<void> {
    // Wait for pending writes, or the count would miss them and overestimate the free slots.
    await Promise.all(this.#pendingAdds);
    const freeSlots = this.#maxTasks - (await this.#table.count(this.#maxTasks));
    // Use only a tenth of the free slots before counting again, because other processes add tasks too.
    this.#addsUntilRecount = Math.ceil(freeSlots / 10);
    if (freeSlots <= 0) this.#fullUntil = this.#table.store.clock.now() + RECOUNT_MS;
  }
}
