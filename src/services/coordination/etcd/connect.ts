import { checkOptionKeys } from '../../../core/options.ts';
import { checkUser } from '../checks.ts';
import type { Fetch } from '../requests/fetch.ts';
import { checkHttpOptions } from '../requests/settings.ts';
import { SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { EtcdEngine } from './engine.ts';

/** Options of {@link connectEtcd}. */
export interface EtcdOptions extends ServerStoreOptions {
  /**
   * The URLs of the servers, such as `https://10.0.0.1:2379`. One of them is used at a time.
   *
   * @defaultValue `'http://127.0.0.1:2379'`
   */
  readonly endpoints?: string | readonly string[];
  /** The user name, if etcd has authentication enabled. @defaultValue none */
  readonly username?: string;
  readonly password?: string;
  /** The prefix of all keys in etcd. Stores with different prefixes share no data. @defaultValue `''` */
  readonly prefix?: string;
  /**
   * The function that sends requests. Cannot be combined with certificates in `tls`.
   *
   * @defaultValue `fetch` of the platform
   */
  readonly fetch?: Fetch;
}

/**
 * Opens a store on etcd 3.4 or newer, through its JSON gateway.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export async function connectEtcd(options: EtcdOptions = {}): Promise<CoordinationStore> {
  checkOptionKeys('connectEtcd', options, `endpoints username password prefix fetch lazyConnect ${SERVER_KEYS}`);
  const engine = new EtcdEngine({
    ...checkHttpOptions(options, '127.0.0.1:2379'),
    user: checkUser(options),
  });
  return startStore(engine, options, () => engine.list('', undefined, 1));
}
