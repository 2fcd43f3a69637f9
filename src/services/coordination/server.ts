import type { Clock } from '../../base/core/clock.js';
import { checkNumber, checkOptions, pickOptions } from '../../base/core/options.js';
import { reporter, type Report } from '../../base/core/report.js';
import { checkClock } from '../../base/core/system.js';
import { whenLasting, type StoreOptions } from './background.js';
import { createStore, STORE_KEYS } from './create-store.js';
import type { StoreEngine } from './engine.js';
import type { CoordinationStore } from './store.js';
import { checkEngineTls, type EngineTls, type EngineTlsOptions } from './tls.js';

/** Options shared by the stores that connect to an external server, such as etcd or Redis. */
export interface ServerStoreOptions extends StoreOptions {
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** The clock for sessions, pauses and time limits. @defaultValue `systemClock` */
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

/** {@link ServerStoreOptions}, checked and complete. */
export interface ServerSettings {
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  /** `null`: as the address says. */
  readonly tls: EngineTls | null;
  readonly random?: (() => number) | undefined;
  /** Gets what the driver says outside of calls. Reports once a minute at most. */
  readonly report: Report;
}

/** @throws InvalidOptionError */
export function checkServerOptions(options: ServerStoreOptions): ServerSettings {
  const { callTimeoutMs = 5000, random } = checkOptions('options', options);
  const clock = checkClock(options.clock);
  const report = whenLasting(clock, reporter(options, 'a connection to the store failed'), 0);
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 });
  return { clock, callTimeoutMs, tls: checkEngineTls(options.tls), random, report };
}

/** Makes a store of an engine once its first request has succeeded. Otherwise closes the engine. */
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
