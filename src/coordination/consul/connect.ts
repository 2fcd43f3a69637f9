import {
  checkClock,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  type Clock,
} from '../../core/index.js';
import type { StoreOptions } from '../background.js';
import { startStore, STORE_KEYS } from '../create-store.js';
import { checkEndpoints } from '../requests/endpoints.js';
import { checkFetch, type Fetch } from '../requests/fetch.js';
import type { CoordinationStore } from '../store.js';
import { ConsulClient } from './client.js';
import { ConsulEngine } from './engine.js';

/** Options of {@link connectConsul}. */
export interface ConsulOptions extends StoreOptions {
  /** The URLs of agents. One of them is used at a time. @defaultValue `'http://127.0.0.1:8500'` */
  readonly endpoints?: string | readonly string[];
  /** The ACL token. @defaultValue none */
  readonly token?: string;
  /** What all keys in Consul begin with. Stores with different prefixes have nothing in common. @defaultValue `''` */
  readonly prefix?: string;
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** The shortest TTL that the servers grant (`session_ttl_min`), in milliseconds. @defaultValue 10,000, as that of Consul */
  readonly minTtlMs?: number;
  /** What sends requests: one of your own can bring certificates along. @defaultValue `fetch` of the platform */
  readonly fetch?: Fetch;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Opens a store on Consul, by its HTTP API.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export async function connectConsul(options: ConsulOptions = {}): Promise<CoordinationStore> {
  const { endpoints = EXAMPLE, token = '', prefix = '', callTimeoutMs = 5000 } = checkOptions('options', options);
  checkOptionKeys('connectConsul', options, `endpoints token prefix minTtlMs fetch callTimeoutMs clock ${STORE_KEYS}`);
  if (typeof prefix !== 'string') throw new InvalidOptionError('prefix', prefix, 'a text');
  if (typeof token !== 'string') throw new InvalidOptionError('token', typeof token, 'an ACL token, a text');
  const clock = checkClock(options.clock);
  const client = new ConsulClient({
    endpoints: checkEndpoints(endpoints, EXAMPLE),
    token,
    fetch: checkFetch(options.fetch),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 }),
    clock,
  });
  const minTtlMs = checkNumber('minTtlMs', options.minTtlMs ?? 10_000, { min: 1 });
  const engine = new ConsulEngine({ client, prefix, minTtlMs, clock });
  return startStore(engine, options, () => engine.get('quorate')); // whether it is there or not, Consul answers
}

const EXAMPLE = 'http://127.0.0.1:8500';
