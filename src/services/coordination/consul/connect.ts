import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Fetch } from '../requests/fetch.ts';
import { checkHttpOptions } from '../requests/settings.ts';
import { openAndStartStore, SERVER_KEYS, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { CAPS, ConsulEngine } from './engine.ts';
import { isLiteral } from './keys.ts';
import { PROBE_KEY } from './reader.ts';

/** Options of {@link connectConsul}. */
export interface ConsulOptions extends ServerStoreOptions {
  /** The URLs of Consul agents. The store uses one agent at a time. @defaultValue `'http://127.0.0.1:8500'` */
  readonly endpoints?: string | readonly string[];
  /** The ACL token. @defaultValue none */
  readonly token?: string;
  /** The prefix of all keys in Consul. Stores with different prefixes share no data. @defaultValue `''` */
  readonly prefix?: string;
  /**
   * Whether the prefix is encoded like keys, so that `shop.example/` becomes `shop.2eexample/`. With `false` it is
   * stored unchanged, so that an ACL policy for the prefix matches. All processes of a store must use the same value.
   *
   * @defaultValue `true`
   */
  readonly encodePrefix?: boolean;
  /**
   * The smallest allowed `ttlMs`, in milliseconds. If a TTL is below the servers' `session_ttl_min`, the session gets
   * that minimum instead.
   *
   * @defaultValue 10,000, as in Consul
   */
  readonly minTtlMs?: number;
  /**
   * The function that sends requests. Cannot be combined with certificates in `tls`.
   *
   * @defaultValue `fetch` of the platform
   */
  readonly fetch?: Fetch;
}

/**
 * Opens a store on Consul, through its HTTP API.
 *
 * - Up to 32 watches and lock waiters use blocking queries, which hold a connection each and see changes immediately. A
 *   cancelled query counts for another minute, as it does on the agent. The rest are polled, 64 per request. A polling
 *   round takes 0.2 s, plus 0.05 s per request.
 * - A change under a watched prefix transfers all its entries twice.
 * - Consul cannot limit a listing: `list` with a `limit` transfers all names under the prefix.
 * - A store runs up to 16 calls and 8 deletions concurrently, and queues up to 10,000 of each. `callTimeoutMs` starts
 *   when a call leaves the queue. Renewals are never queued.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export async function connectConsul(options: ConsulOptions = {}): Promise<CoordinationStore> {
  const { token = '', encodePrefix = true } = options;
  checkOptionKeys(
    'connectConsul',
    options,
    `endpoints token prefix encodePrefix minTtlMs fetch lazyConnect ${SERVER_KEYS}`,
  );
  if (/[^ -~]/.test(token.trim())) throw new InvalidOptionError('token', 'not printable ASCII', 'one line of ASCII');
  const settings = checkHttpOptions(options, '127.0.0.1:8500');
  if (!encodePrefix && !isLiteral(settings.prefix))
    throw new InvalidOptionError(
      'prefix',
      settings.prefix,
      'a path without a leading slash, //, . or .. when encodePrefix is false',
    );
  const minTtlMs = checkNumber('minTtlMs', options.minTtlMs ?? 10_000, { min: 1 });
  const outline = { name: 'Consul', caps: CAPS, clock: settings.clock, minTtlMs, methods: ConsulEngine.prototype };
  return openAndStartStore(outline, options, async () => {
    const engine = new ConsulEngine({ ...settings, token, encodePrefix, minTtlMs });
    return [engine, () => engine.get(PROBE_KEY)];
  });
}
