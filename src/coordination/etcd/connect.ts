import {
  checkClock,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  type Clock,
} from '../../core/index.js';
import type { StoreOptions } from '../background.js';
import { checkUser } from '../checks.js';
import { startStore, STORE_KEYS } from '../create-store.js';
import { checkEndpoints } from '../requests/endpoints.js';
import { checkFetch, type Fetch } from '../requests/fetch.js';
import type { CoordinationStore } from '../store.js';
import { EtcdClient } from './client.js';
import { EtcdEngine } from './engine.js';
import { Keys } from './keys.js';

/** Options of {@link connectEtcd}. */
export interface EtcdOptions extends StoreOptions {
  /**
   * The URLs of the servers, such as `https://10.0.0.1:2379`. One of them is used at a time.
   *
   * @defaultValue `'http://127.0.0.1:2379'`
   */
  readonly endpoints?: string | readonly string[];
  /** The user, where etcd has authentication. @defaultValue none */
  readonly username?: string;
  readonly password?: string;
  /** What all keys in etcd begin with. Stores with different prefixes have nothing in common. @defaultValue `''` */
  readonly prefix?: string;
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** What sends requests: one of your own can bring certificates along. @defaultValue `fetch` of the platform */
  readonly fetch?: Fetch;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Opens a store on etcd 3.4 or newer, by its JSON gateway.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export async function connectEtcd(options: EtcdOptions = {}): Promise<CoordinationStore> {
  const { endpoints = EXAMPLE, prefix = '', callTimeoutMs = 5000 } = checkOptions('options', options);
  checkOptionKeys('connectEtcd', options, `endpoints username password prefix fetch callTimeoutMs clock ${STORE_KEYS}`);
  if (typeof prefix !== 'string') throw new InvalidOptionError('prefix', prefix, 'a text');
  const clock = checkClock(options.clock);
  const client = new EtcdClient({
    endpoints: checkEndpoints(endpoints, EXAMPLE),
    user: checkUser(options),
    fetch: checkFetch(options.fetch),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 }),
    clock,
  });
  const engine = new EtcdEngine(client, new Keys(prefix), clock, options.random);
  return startStore(engine, options, () => engine.list('', undefined, 1));
}

const EXAMPLE = 'http://127.0.0.1:2379';
