import type { Clock } from '../../base/core/clock.js';
import { pickOptions } from '../../base/core/options.js';
import type { EngineTlsOptions } from '../../io/client/tls.js';
import type { StoreOptions } from './background.js';
import { createStore, STORE_KEYS } from './create-store.js';
import type { StoreEngine } from './engine.js';
import type { CoordinationStore } from './store.js';

/** Options shared by the stores that connect to an external server, such as etcd or Redis. */
export interface ServerStoreOptions extends StoreOptions {
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** The clock for sessions, backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue none: the server's address decides whether TLS is used
   */
  readonly tls?: boolean | EngineTlsOptions;
}

/** The keys of {@link ServerStoreOptions}. */
export const SERVER_KEYS = 'callTimeoutMs clock tls onError log random';

/** Returns a store for an engine once its first request has succeeded. Closes the engine if that request fails. */
export async function startStore(
  engine: StoreEngine,
  options: StoreOptions,
  firstRequest: () => Promise<unknown>,
): Promise<CoordinationStore> {
  try {
    const store = createStore(engine, pickOptions(options, STORE_KEYS));
    await firstRequest();
    return store;
  } catch (error) {
    await engine.close();
    throw error;
  }
}
