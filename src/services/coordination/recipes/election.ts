import { ClosedError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { withAnySignal } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { reporterOf, WATCH_FAILED } from '../background.js';
import { checkName } from '../checks.js';
import type { CoordinationStore, WatchOptions } from '../store.js';
import { retryWatch, signalOf, type LockOptions } from '../waits.js';
import type { Grant } from './grant.js';
import { QueueLock } from './queue-lock.js';
import { checkOwnerOptions, Queue, type Holder, type OwnerOptions } from './queue.js';

/**
 * Elects one leader among processes. When the leader resigns, dies or is cut off, the next candidate takes over. A
 * former leader may not know yet that it was replaced: send the grant's `token` with each write, and check it with a
 * `Fence` at the resource.
 *
 * One object is one candidate.
 */
export class Election {
  readonly #queue: Queue;
  readonly #lock: QueueLock;
  readonly #report: Report;
  #resignation = new AbortController();
  #leadership: Grant | null = null;

  /**
   * @param options - `owner` is what others see of the leader, such as its address
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options?: OwnerOptions) {
    this.#queue = new Queue(store, `elections/${checkName(name)}/`, checkOwnerOptions('Election', options));
    this.#lock = new QueueLock(this.#queue, { abortsOnRelease: true });
    this.#report = reporterOf(store, options ?? {}, WATCH_FAILED);
  }

  /**
   * Waits until this process is the leader, even through outages of the store. The process leads until the grant's
   * signal aborts.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`; ClosedError after `resign`
   * @throws QuorateError for a failure that waiting cannot fix: the password is wrong, the store is full, or the store
   * has never answered
   */
  async campaign(options: LockOptions = {}): Promise<Grant> {
    const { signal: given } = options;
    const { signal: resigned } = this.#resignation;
    const grant = await withAnySignal([given, resigned], (signal) => this.#lock.lock({ ...options, signal }));
    this.#leadership = grant;
    if (resigned.aborted) void grant.release(); // in the moment in which it was won
    resigned.throwIfAborted();
    return grant;
  }

  /**
   * Gives up the leadership, or cancels a running campaign. The grant's signal aborts at once. Resolves once another
   * process can lead.
   */
  async resign(): Promise<void> {
    this.#resignation.abort(new ClosedError('the campaign'));
    this.#resignation = new AbortController();
    await this.#leadership?.release();
  }

  /**
   * Yields the current leader, then each new one; `null` when there is no leader. A short-lived leader may be skipped.
   * Rejects when the signal aborts or the store closes.
   */
  async *observe(options: CallOptions = {}): AsyncGenerator<Holder | null, never, undefined> {
    const signal = signalOf('observe', options, this.#queue.logging);
    const { store, prefix } = this.#queue;
    let behind: Holder[] = [];
    // New candidates stand behind the known ones, so the next of these leads if it is still there.
    const find = async (): Promise<Holder | null> => {
      const next = behind.at(-1);
      const isThere = next !== undefined && (await store.get(next.key, { signal }))?.revision === next.token;
      if (!isThere) behind = await this.#queue.holders(signal);
      return behind.pop() ?? null;
    };
    for (let last: Holder | null | undefined; ;) {
      const leader = await retryWatch(store, signal, this.#report, find);
      if (last === undefined || leader?.token !== last?.token) yield leader;
      last = leader;
      if (leader === null) await untilAny(store, prefix, { signal, onError: this.#report });
      else await store.untilGone(leader.key, { signal });
    }
  }
}

/** Waits until there is a key with this prefix. */
async function untilAny(store: CoordinationStore, prefix: string, options: WatchOptions): Promise<void> {
  for await (const event of store.watch(prefix, options)) {
    if (event.type === 'put' || (event.type === 'resync' && event.entries.length > 0)) return;
  }
}
