import type { Clock } from '../../../core/clock.ts';
import { OverloadedError, QuorateError } from '../../../core/errors.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { callOf, type BranchContext } from '../branch.ts';

/** The limits of one `HeldBranches` instance. Pools are compared by object identity. */
interface SlotPool {
  readonly maxOpen: number;
  readonly maxHoldMs: number;
  readonly lockTimeoutMs: number;
}

interface SlotRequest {
  readonly pool: SlotPool;
  readonly transaction: string;
  /** Resolves when the slot is granted. */
  readonly granted: PromiseWithResolvers<void>;
}

const instances = new WeakMap<Clock, HeldSlots>();

/**
 * Limits how many held branches (open database transactions) exist at once: each needs one of `maxOpen` slots. One
 * instance covers all databases, because a transaction holds a slot in one while it waits for a slot in another.
 */
export class HeldSlots {
  readonly #clock: Clock;
  readonly #grantedRequests = new Set<SlotRequest>();
  readonly #waiting = new Set<SlotRequest>();

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the shared instance for a clock: one per process or simulation. */
  static of(clock: Clock): HeldSlots {
    return instances.getOrInsertComputed(clock, () => new HeldSlots(clock));
  }

  /**
   * Takes a slot. If none is free, the call waits if it is a saga step's first attempt, or if its transaction already
   * holds another slot. Other calls throw.
   *
   * @returns a function that frees the slot; at once if a slot is free, so that a repeated `run` finds the branch
   * @throws OverloadedError; QuorateError with code `lock-timeout` in a deadlock; the reason of the signal
   */
  take(pool: SlotPool, context: BranchContext): (() => void) | Promise<() => void> {
    const request = { pool, transaction: context.transaction, granted: Promise.withResolvers<void>() };
    const releaseSlot = (): void => {
      this.#waiting.delete(request);
      this.#grantedRequests.delete(request);
      this.#grantFreeSlots();
    };
    const mayWait = callOf(context).isFirst === true || this.#hasSlot(request);
    const mustQueue = mayWait && [...this.#waiting].some((other) => other.pool === pool);
    if (!mustQueue && this.#holdersOf(pool).length < pool.maxOpen) this.#grantedRequests.add(request);
    else if (mayWait) this.#waiting.add(request);
    else throw new OverloadedError('HeldBranches', pool.maxOpen);
    this.#grantFreeSlots();
    return this.#grantedRequests.has(request) ? releaseSlot : this.#wait(request, context.signal, releaseSlot);
  }

  async #wait(request: SlotRequest, signal: AbortSignal, releaseSlot: () => void): Promise<() => void> {
    const { pool, granted: grant } = request;
    const timeoutMs = this.#hasSlot(request) ? pool.maxHoldMs : pool.lockTimeoutMs;
    try {
      await waitAtMost({ clock: this.#clock, timeoutMs, signal }, grant.promise);
      if (!this.#grantedRequests.has(request)) throw new OverloadedError('HeldBranches', pool.maxOpen);
      return releaseSlot;
    } catch (error) {
      releaseSlot();
      throw error;
    }
  }

  /**
   * Grants free slots. Transactions that already hold a slot go first, and the last slot is reserved for them, which
   * prevents most deadlocks.
   */
  #grantFreeSlots(): void {
    for (const request of [...this.#waitingHolders, ...this.#waiting]) {
      const { pool, granted: grant } = request;
      const limit = this.#hasSlot(request) ? pool.maxOpen : Math.max(pool.maxOpen - 1, 1);
      if (this.#holdersOf(pool).length >= limit || !this.#waiting.delete(request)) continue;
      this.#grantedRequests.add(request);
      grant.resolve();
    }
    const victim = this.#findDeadlocked(this.#waitingHolders).at(-1);
    if (victim === undefined) return;
    this.#waiting.delete(victim);
    const message = `transaction ${victim.transaction} is in a deadlock over the ${victim.pool.maxOpen} slots of HeldBranches; begin another transaction, or raise maxOpen`;
    victim.granted.reject(new QuorateError('lock-timeout', message));
  }

  /** The requests that wait only for each other's slots. */
  #findDeadlocked(requests: SlotRequest[]): SlotRequest[] {
    const isWaiting = (holder: SlotRequest): boolean =>
      requests.some((request) => request.transaction === holder.transaction);
    const blocked = requests.filter(({ pool }) => {
      const holders = this.#holdersOf(pool);
      return holders.length >= pool.maxOpen && holders.every(isWaiting);
    });
    return blocked.length === requests.length ? blocked : this.#findDeadlocked(blocked);
  }

  /** The waiting requests of transactions that have a slot. */
  get #waitingHolders(): SlotRequest[] {
    return [...this.#waiting].filter((request) => this.#hasSlot(request));
  }

  #hasSlot({ transaction }: SlotRequest): boolean {
    return [...this.#grantedRequests].some((holder) => holder.transaction === transaction);
  }

  #holdersOf(pool: SlotPool): SlotRequest[] {
    return [...this.#grantedRequests].filter((holder) => holder.pool === pool);
  }
}
