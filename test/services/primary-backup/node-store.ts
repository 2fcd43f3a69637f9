import { QuorateError } from '../../../src/entries/core.ts';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { PrimaryBackupNode, type PrimaryBackupNodeOptions } from '../../../src/entries/primary-backup.ts';

/** One member's link to a store, with fault injection. */
export class StoreLink {
  /** `refused`: requests fail. `silent`: requests hang. `answersLost`: writes succeed, but their responses are lost. */
  fault: 'refused' | 'silent' | 'answersLost' | null = null;
  /** Every request waits for this promise before it is sent. */
  delay: Promise<void> | null = null;
  /** The wrapped store to pass to the member. */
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

/** Opens a node for the shared replicated-log tests. Nodes that share a clock share a store. */
export function openOnStore<Result>(
  options: Omit<PrimaryBackupNodeOptions<Result>, 'store' | 'key'>,
): Promise<PrimaryBackupNode<Result>> {
  return PrimaryBackupNode.open(withStore(options));
}

/** Adds the cluster's shared store to a node's options. */
export function withStore<Options extends Pick<PrimaryBackupNodeOptions, 'clock' | 'transport'>>(options: Options) {
  const cluster = options.clock ?? options.transport;
  if (!stores.has(cluster)) stores.set(cluster, memoryStore());
  return { ...options, store: stores.get(cluster)!, key: 'primary' };
}
