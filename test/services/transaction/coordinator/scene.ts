import { seededRandom } from '../../../../src/entries/core.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import {
  MemoryTransactionStore,
  openCoordinator,
  type AnySaga,
  type Coordinator,
  type CoordinatorOptions,
  type TransactionStore,
} from '../../../../src/entries/transaction.js';

/** Coordinators on virtual time that share a store. */
export class Scene {
  readonly clock = new VirtualClock();
  readonly store: TransactionStore = new MemoryTransactionStore({ clock: this.clock });
  /** What steps did, in their order. */
  readonly log: string[] = [];
  readonly problems: string[] = [];

  open(transactions: readonly AnySaga[], options: Partial<CoordinatorOptions> = {}): Coordinator {
    const { clock, store } = this;
    const random = seededRandom(1);
    const onProblem = ({ message }: { readonly message: string }) => void this.problems.push(message);
    return openCoordinator({ store, transactions, clock, random, onProblem, ...options });
  }

  /** Opens a coordinator, and lets its process end without a word after so many writes. */
  openDying(transactions: readonly AnySaga[], writes: number, options: Partial<CoordinatorOptions> = {}): Coordinator {
    return this.open(transactions, { store: dyingStore(this.store, writes), ...options });
  }

  /** Notes that something was done. */
  readonly note = (what: string) => (): string => {
    this.log.push(what);
    return what;
  };

  /** Lets time pass until a promise settles. */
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
 * A store as a process sees it that ends after so many writes.
 *
 * @param isAnswered - whether it ends only when it wants to write again, and not before the answer to the last write
 */
export function dyingStore(store: TransactionStore, writes: number, isAnswered = false): TransactionStore {
  let left = writes;
  const never = () => new Promise<never>(() => {});
  const last = async <Result>(write: () => Promise<Result>): Promise<Result> => {
    if (left <= 0) return never();
    left--;
    const result = await write();
    return left <= 0 && !isAnswered ? never() : result;
  };
  return {
    create: (transaction) => last(() => store.create(transaction)),
    update: (id, token, change) => last(() => store.update(id, token, change)),
    get: (id) => (left > 0 ? store.get(id) : never()),
    claim: (options) => (left > 0 ? store.claim(options) : never()),
    renew: (owner, ids, leaseMs) => (left > 0 ? store.renew(owner, ids, leaseMs) : never()),
    count: () => (left > 0 ? store.count() : never()),
    list: (options) => (left > 0 ? store.list(options) : never()),
    clean: (olderThanMs, limit) => (left > 0 ? store.clean(olderThanMs, limit) : never()),
  };
}
