import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import type { Fetch } from '../requests/fetch.js';
import { checkHttpOptions } from '../requests/settings.js';
import { SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.js';
import type { CoordinationStore } from '../store.js';
import { ConsulEngine } from './engine.js';

/** Options of {@link connectConsul}. */
export interface ConsulOptions extends ServerStoreOptions {
  /** The URLs of agents. One of them is used at a time. @defaultValue `'http://127.0.0.1:8500'` */
  readonly endpoints?: string | readonly string[];
  /** The ACL token. @defaultValue none */
  readonly token?: string;
  /** What all keys in Consul begin with. Stores with different prefixes have nothing in common. @defaultValue `''` */
  readonly prefix?: string;
  /** The shortest TTL that the servers grant (`session_ttl_min`), in milliseconds. @defaultValue 10,000, as that of Consul */
  readonly minTtlMs?: number;
  /** What sends requests. Not together with certificates in `tls`. @defaultValue `fetch` of the platform */
  readonly fetch?: Fetch;
}

/**
 * Opens a store on Consul, by its HTTP API.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export async function connectConsul(options: ConsulOptions = {}): Promise<CoordinationStore> {
  const { token = '' } = checkOptions('options', options);
  checkOptionKeys('connectConsul', options, `endpoints token prefix minTtlMs fetch ${SERVER_KEYS}`);
  if (typeof token !== 'string') throw new InvalidOptionError('token', typeof token, 'an ACL token, a text');
  const engine = new ConsulEngine({
    ...checkHttpOptions(options, '127.0.0.1:8500'),
    token,
    minTtlMs: checkNumber('minTtlMs', options.minTtlMs ?? 10_000, { min: 1 }),
  });
  return startStore(engine, options, () => engine.get('quorate')); // whether it is there or not, Consul answers
}
