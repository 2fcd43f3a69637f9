import { seededRandom } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  MemoryTransactionStore,
  openCoordinator,
  type AnySaga,
  type Coordinator,
  type CoordinatorOptions,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';

/** A test fixture: coordinators that share a store and a virtual clock. */
export class Scene {
  readonly clock = new VirtualClock();
  readonly store: TransactionStore = new MemoryTransactionStore({ clock: this.clock });
  /** The actions of the steps, in order. */
  readonly log: string[] = [];
  readonly problems: string[] = [];

  open(transactions: readonly AnySaga[], options: Partial<CoordinatorOptions> = {}): Coordinator {
    const { clock, store } = this;
    const random = seededRandom(1);
    const onProblem = ({ message }: { readonly message: string }) => void this.problems.push(message);
    return openCoordinator({ store, transactions, clock, random, onProblem, ...options });
  }

  /** Opens a coordinator whose process crashes after `writes` store writes. */
  openDying(transactions: readonly AnySaga[], writes: number, options: Partial<CoordinatorOptions> = {}): Coordinator {
    return this.open(transactions, { store: dyingStore(this.store, writes), ...options });
  }

  /** Returns a step function that appends `action` to the log. */
  readonly logAction = (action: string) => (): string => {
    this.log.push(action);
    return action;
  };

  /** Advances the clock until the promise settles. */
  async settle<Result>(promise: Promise<Result>, limitMs = 3_600_000): Promise<Result> {
    let isSettled = false;
    const end = () => void (isSettled = true);
    promise.then(end, end);
    for (let ms = 0; !isSettled && ms < limitMs; ms += 100) await this.clock.run(100);
    if (!isSettled) throw new Error(`nothing came within ${limitMs} ms`);
    return promise;
  }
}

/**
 * Wraps a store to simulate a process crash: after `writes` writes, every call hangs.
 *
 * @param isAnswered - whether the process still receives the response to its last write
 */
export function dyingStore(store: TransactionStore, writes: number, isAnswered = false): TransactionStore {
  let left = writes;
  const never = () => new Promise<never>(() => {});
  const countWrite = async <Result>(write: () => Promise<Result>): Promise<Result> => {
    if (left <= 0) return never();
    left--;
    const result = await write();
    return left <= 0 && !isAnswered ? never() : result;
  };
  return {
    create: (transaction) => countWrite(() => store.create(transaction)),
    update: (id, token, change) => countWrite(() => store.update(id, token, change)),
    get: (id) => (left > 0 ? store.get(id) : never()),
    claim: (options) => (left > 0 ? store.claim(options) : never()),
    renew: (owner, ids, leaseMs) => (left > 0 ? store.renew(owner, ids, leaseMs) : never()),
    count: () => (left > 0 ? store.count() : never()),
    list: (options) => (left > 0 ? store.list(options) : never()),
    clean: (olderThanMs, limit) => (left > 0 ? store.clean(olderThanMs, limit) : never()),
  };
}
