import { QuorateError } from '../../../src/entries/core.js';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.js';
import { PrimaryBackupNode, type PrimaryBackupNodeOptions } from '../../../src/entries/primary-backup.js';

/** The way of one member to a store, which can be cut. */
export class StoreLink {
  /** `refused`: requests fail. `silent`: they get no answer. `answersLost`: writes take place, and get no answer. */
  fault: 'refused' | 'silent' | 'answersLost' | null = null;
  /** Each request waits for this first. */
  delay: Promise<void> | null = null;
  /** What the member is given. */
  readonly store: CoordinationStore;

  constructor(store: CoordinationStore) {
    const linked: Pick<CoordinationStore, 'engine' | 'caps' | 'get' | 'put'> = {
      engine: store.engine,
      caps: { ...store.caps },
      get: (key, options) => this.#send(false, () => store.get(key, options)),
      put: (key, value, options) => this.#send(true, () => store.put(key, value, options)),
    };
    this.store = linked as CoordinationStore;
  }

  async #send<Answer>(isWrite: boolean, request: () => Promise<Answer>): Promise<Answer> {
    if (this.delay !== null) await this.delay;
    const { fault } = this;
    if (fault === 'refused') throw new QuorateError('unavailable', 'the store is down');
    if (fault === 'silent') return new Promise(() => {});
    const answer = await request();
    return fault === 'answersLost' && isWrite ? new Promise(() => {}) : answer;
  }
}

const stores = new WeakMap<object, CoordinationStore>();

/** Opens a node for the tests that all logs share. Nodes with one clock have one store. */
export function openOnStore<Result>(
  options: Omit<PrimaryBackupNodeOptions<Result>, 'store' | 'key'>,
): Promise<PrimaryBackupNode<Result>> {
  return PrimaryBackupNode.open(withStore(options));
}

/** Adds that store to the options of a node. */
export function withStore<Options extends Pick<PrimaryBackupNodeOptions, 'clock' | 'transport'>>(options: Options) {
  const cluster = options.clock ?? options.transport;
  if (!stores.has(cluster)) stores.set(cluster, memoryStore());
  return { ...options, store: stores.get(cluster)!, key: 'primary' };
}
