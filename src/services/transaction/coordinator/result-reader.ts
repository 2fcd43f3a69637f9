import type { CoordinatorSettings } from './options.ts';
import type { ResultWaiters } from './waiters.ts';

/** How many transactions one poll reads, and how many of them concurrently. */
const [BATCH_SIZE, MAX_CONCURRENT_READS] = [200, 4];

/** How many ids one call of `endedAmong` checks. */
const CHECK_BATCH_SIZE = 1000;

/**
 * The minimum number of recently ended transactions to remember. A completion notification may arrive just before its
 * caller starts to wait.
 */
const RECENT_ENDS = 1000;

/**
 * Reads the results of awaited transactions that other coordinators run. Those coordinators send a notification when a
 * transaction ends. Notifications can be lost, so a periodic sweep also checks the store.
 */
export class ResultReader {
  readonly #settings: CoordinatorSettings;
  readonly #waiters: ResultWaiters;
  readonly #runs: ReadonlyMap<string, unknown>;
  /** The awaited transactions that have probably ended. */
  readonly #unreadIds = new Set<string>();
  /**
   * The ids of recently ended transactions, in two generations. The older set is dropped when the newer set fills up.
   */
  #recentEnds = [new Set<string>(), new Set<string>()] as const;
  #sweptAt = -Infinity;

  constructor(settings: CoordinatorSettings, waiters: ResultWaiters, runs: ReadonlyMap<string, unknown>) {
    this.#settings = settings;
    this.#waiters = waiters;
    this.#runs = runs;
  }

  /** Records a notification that a transaction has ended. Returns whether its result must now be read. */
  recordEnd(id: string): boolean {
    const [newest] = this.#recentEnds;
    if (newest.add(id).size >= RECENT_ENDS) this.#recentEnds = [new Set(), newest];
    return this.queueIfEnded(id);
  }

  /** Queues a read if the transaction is awaited and is known to have ended. Returns whether a read was queued. */
  queueIfEnded(id: string): boolean {
    const isReady = this.#waiters.has(id) && !this.#runs.has(id) && this.#recentEnds.some((ends) => ends.has(id));
    if (isReady) this.#unreadIds.add(id);
    return isReady;
  }

  /** Makes the next read also look for transactions that ended without a notification. */
  requestSweep(): void {
    this.#sweptAt = -Infinity;
  }

  /** Reads a batch of results, and delivers them. Returns when the next read is due. */
  async read(now: number): Promise<number> {
    const { pollMs } = this.#settings;
    // Throttle the sweep, because notifications and backlogs can make polls very frequent.
    if (now - this.#sweptAt >= pollMs / 2) await this.#sweep(now);
    const ids = [...this.#unreadIds].slice(0, BATCH_SIZE);
    for (const id of ids) this.#unreadIds.delete(id);
    while (ids.length > 0) await Promise.all(ids.splice(0, MAX_CONCURRENT_READS).map((id) => this.#deliver(id)));
    if (this.#unreadIds.size > 0) return now;
    return this.#waiters.size > 0 ? this.#sweptAt + pollMs : Infinity;
  }

  async #sweep(now: number): Promise<void> {
    this.#sweptAt = now;
    const ids = this.#waiters.keys().filter((id) => !this.#runs.has(id));
    while (ids.length > 0)
      for (const id of await this.#settings.store.endedAmong(ids.splice(0, CHECK_BATCH_SIZE))) this.#unreadIds.add(id);
  }

  async #deliver(id: string): Promise<void> {
    const record = this.#waiters.has(id) ? await this.#settings.store.get(id, []) : null;
    if (record !== null) this.#waiters.settle(record);
  }
}
