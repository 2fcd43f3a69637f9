import { ClosedError } from '../../core/index.js';
import type { CallOptions } from '../../host/index.js';
import { withAnySignal } from '../../waiting/index.js';
import { checkName } from '../checks.js';
import type { Grant } from './grant.js';
import { Queue, type Holder, type OwnerOptions } from './queue.js';
import { QueueLock } from './queue-lock.js';
import { persist } from '../retry.js';
import type { CoordinationStore } from '../store.js';
import type { LockOptions } from '../deadline.js';

/**
 * Lets processes choose one of them to lead. When the leader resigns, dies or is cut off, the next one that has campaigned leads. A former
 * leader may not know yet: send the `token` of its grant along with what it decides, and let a `Fence` check it there.
 *
 * One object is one candidate.
 */
export class Election {
  readonly #queue: Queue;
  readonly #lock: QueueLock;
  #resignation = new AbortController();
  #leadership: Grant | null = null;

  /**
   * @param options - `owner` is what others see of the leader, such as its address
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` on an engine without tokens
   */
  constructor(store: CoordinationStore, name: string, options?: OwnerOptions) {
    this.#queue = new Queue(store, `elections/${checkName(name)}/`, options);
    this.#lock = new QueueLock(this.#queue, { abortsOnRelease: true });
  }

  /**
   * Waits until this process leads, also while the store is away. It does as long as the signal of the grant has not aborted.
   *
   * @throws TimeoutError with outcome `failed` when `timeoutMs` are over; ClosedError after `resign`
   * @throws QuorateError for what waiting does not mend: a wrong password, a store that is full or has never answered
   */
  async campaign({ signal: given, ...options }: LockOptions = {}): Promise<Grant> {
    const { signal: resigned } = this.#resignation;
    const grant = await withAnySignal([given, resigned], (signal) => this.#lock.lock({ ...options, signal }));
    this.#leadership = grant;
    if (resigned.aborted) void grant.release(); // in the moment in which it was won
    resigned.throwIfAborted();
    return grant;
  }

  /** Gives up the leadership, whose signal aborts at once, or a campaign that is under way. Resolves once others can lead. */
  async resign(): Promise<void> {
    this.#resignation.abort(new ClosedError('the campaign'));
    this.#resignation = new AbortController();
    await this.#leadership?.release();
  }

  /**
   * Tells who leads: at once, and after each change; `null` for none. A leader of a short time may be left out. Lasts until the signal aborts
   * or the store closes, and rejects then.
   */
  async *observe(options: CallOptions = {}): AsyncGenerator<Holder | null, never, undefined> {
    const { store, prefix } = this.#queue;
    for (let last: Holder | null | undefined; ;) {
      const leader = await persist(store.clock, options.signal, () => this.#queue.first(options));
      if (last === undefined || leader?.token !== last?.token) yield leader;
      last = leader;
      if (leader === null) await untilAny(store, prefix, options);
      else await store.untilGone(leader.key, options);
    }
  }
}

/** Waits until there is a key with this prefix. */
async function untilAny(store: CoordinationStore, prefix: string, options: CallOptions): Promise<void> {
  for await (const event of store.watch(prefix, options)) {
    if (event.type === 'put' || (event.type === 'resync' && event.entries.length > 0)) return;
  }
}
