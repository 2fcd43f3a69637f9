import type { Clock } from '../../base/core/clock.js';
import { checkNumber, pickOptions } from '../../base/core/options.js';
import { waitAtMost, withLimit } from '../../base/waiting/index.js';
import { checkServerOptions } from '../../io/client/settings.js';
import type { EngineTlsOptions } from '../../io/client/tls.js';
import { checkUrl } from '../../io/client/url.js';
import type { Connections } from '../../io/sql/access.js';
import { Database } from '../../io/sql/database.js';
import { connectOnce, ofPool, type Connect } from '../../io/sql/pools.js';
import { loadPostgres, PostgresClient } from '../../io/sql/postgres-client.js';
import { readPostgresUrl } from '../../io/sql/postgres-url.js';
import { untilEnded } from '../../io/sql/share.js';
import type { LinkOptions } from './link.js';

/** How long `close` waits for aborted statements to stop on the server. */
const CLOSE_MS = 1000;

interface PoolOptions extends LinkOptions {
  readonly url: string;
  readonly tls?: boolean | EngineTlsOptions;
  readonly maxConnections?: number;
}

/**
 * Opens a `postgres` pool, builds an engine on it with `create`, and creates the engine's tables.
 *
 * @param call - the name of the public function, for error messages
 */
export async function onOwnPool<Made extends { createTables(): Promise<void> }>(
  call: string,
  options: PoolOptions,
  make: (connections: Connections) => Made,
): Promise<Made> {
  const { url, schema } = readPostgresUrl(checkUrl(options.url, ['postgres', 'postgresql']));
  const max = checkNumber('maxConnections', options.maxConnections ?? 4, { min: 1 });
  const settings = checkServerOptions(pickOptions(options, 'clock tls onError log random'));
  const driver = await loadPostgres(call);
  const open = (size: number): PostgresClient => new PostgresClient(driver, { ...settings, url, prepares: true }, size);
  const connections = { ...ownConnections(open, max, settings.clock), schema, log: options.log };
  try {
    const made = make(connections);
    await withLimit({ clock: settings.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'postgres' }, () =>
      made.createTables(),
    );
    return made;
  } catch (error) {
    await connections.close();
    throw error;
  }
}

/**
 * Opens a pool of `max` connections, of which engines may hold `share`. Each LISTEN channel uses one extra connection.
 */
export function ownConnections(
  open: (size: number) => PostgresClient,
  max: number,
  clock: Clock,
  share = max,
): Connections & { readonly close: () => Promise<void> } {
  const client = open(max);
  const connect: Connect = () => client.reserve();
  const forUser: Connect = () => client.reserve(true);
  const connectExtra: Connect = () => {
    const extra = open(1);
    return connectOnce({ end: () => extra.close() }, () => () => extra.reserve());
  };
  // An extra connection is needed only if the user shares the pool, and so can exhaust it.
  const facts = { size: max, share, connect, connectExtra: share < max ? connectExtra : undefined };
  const database = ofPool(client, new Database({ dialect: 'postgres', connect, clock }), facts);
  const listeners = new Map<string, PostgresClient>();
  return {
    database,
    forUser: ofPool({ listen: client.listen }, database.through(forUser), { size: max, share, connect: forUser }),
    async listen(channel, ...given) {
      void listeners.get(channel)?.close(); // the old connection may be unresponsive
      const own = open(1);
      listeners.set(channel, own);
      await own.listen(channel, ...given);
      return () => own.close();
    },
    async close() {
      await waitAtMost({ clock, timeoutMs: CLOSE_MS }, untilEnded(database));
      await Promise.all([client, ...listeners.values()].map((each) => each.close()));
    },
  };
}
