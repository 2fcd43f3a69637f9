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
    const coordinator = openCoordinator({ store, clock, random, onProblem, ...options });
    if (transactions.length > 0) coordinator.work(transactions);
    return coordinator;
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

const METHODS = 'create get claim renew update suspend woken restart overdueNames endedAmong browse count list clean';

/** Copies the methods of a store into an object, so that a test can replace some. `around` makes each call. */
export function wrapStore(store: TransactionStore, around = (call: () => unknown) => call()): TransactionStore {
  const methods = store as unknown as Record<string, (...given: unknown[]) => unknown>;
  const wrap = (name: string) => [name, (...given: unknown[]) => around(() => methods[name]!(...given))];
  return Object.fromEntries(METHODS.split(' ').map(wrap)) as TransactionStore;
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
    ...wrapStore(store, (call) => (left > 0 ? call() : never())),
    create: (...given) => countWrite(() => store.create(...given)),
    update: (...given) => countWrite(() => store.update(...given)),
    suspend: (...given) => countWrite(() => store.suspend(...given)),
    restart: (...given) => countWrite(() => store.restart(...given)),
  };
}
