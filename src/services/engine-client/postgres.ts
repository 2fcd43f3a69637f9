import type { Clock } from '../../core/clock.ts';
import { checkNumber, pickOptions } from '../../core/options.ts';
import { waitAtMost, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import { checkServerOptions } from '../../engines/client/settings.ts';
import type { EngineTlsOptions } from '../../engines/client/tls.ts';
import { checkUrl } from '../../engines/client/url.ts';
import { Database } from '../../engines/sql/database.ts';
import { drainStatements } from '../../engines/sql/pool-share.ts';
import { poolStateOf, connectOnce, registerPool, type Connect } from '../../engines/sql/pools.ts';
import { loadPostgres, PostgresClient } from '../../engines/sql/postgres-client.ts';
import { readPostgresUrl } from '../../engines/sql/postgres-url.ts';
import { SharedListener } from '../../engines/sql/shared-listen.ts';
import type { Connections } from '../../engines/sql/table-access.ts';
import type { LinkOptions } from './link.ts';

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
export async function openWithPool<Engine extends { createTables(): Promise<void> }>(
  call: string,
  options: PoolOptions,
  create: (connections: Connections) => Engine,
): Promise<Engine> {
  const { url, schema } = readPostgresUrl(checkUrl(options.url, ['postgres', 'postgresql']));
  const max = checkNumber('maxConnections', options.maxConnections ?? 4, { min: 1 });
  const settings = checkServerOptions(pickOptions(options, 'clock tls onError log random'));
  const driver = await loadPostgres(call);
  const open = (size: number): PostgresClient => new PostgresClient(driver, { ...settings, url, prepares: true }, size);
  const connections = { ...openConnections(open, max, settings.clock), schema, log: options.log };
  return Lifetime.closeOnFailure(connections, async () => {
    const engine = create(connections);
    await withTimeout({ clock: settings.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'postgres' }, () =>
      engine.createTables(),
    );
    return engine;
  });
}

/**
 * Opens a pool of `max` connections. Engines may hold at most `share` of them at once. One extra connection listens
 * for notifications. The returned `forUser` is the application's handle on the same pool.
 */
export function openConnections(
  open: (size: number) => PostgresClient,
  max: number,
  clock: Clock,
  share = max,
): Connections & { readonly close: () => Promise<void> } {
  const client = open(max);
  const connect: Connect = () => client.reserve();
  const forUser: Connect = () => client.reserve(true);
  const connectExtra = (infersTypes = false): ReturnType<Connect> => {
    const extra = open(1);
    return connectOnce({ end: () => extra.close() }, () => () => extra.reserve(infersTypes));
  };
  // An overflow connection outside the pool is needed only if application code shares the pool, and so can exhaust it.
  const knownPool = { size: max, share, connect, connectExtra: share < max ? connectExtra : undefined };
  const userPool = {
    ...knownPool,
    connect: forUser,
    connectExtra: knownPool.connectExtra && (() => connectExtra(true)),
  };
  const database = registerPool(client, new Database({ dialect: 'postgres', connect, clock }), knownPool);
  const lifetime = new Lifetime('the pool');
  const listener = new SharedListener(() => {
    lifetime.requireOpen();
    return open(1);
  }, clock);
  const userHandle = {};
  for (const pool of [client, userHandle]) poolStateOf(pool).listener = listener;
  return {
    database,
    forUser: registerPool(userHandle, database.through(forUser), userPool),
    listen: listener.listen,
    async close() {
      await waitAtMost({ clock, timeoutMs: CLOSE_MS }, drainStatements(database));
      await lifetime.close(() => Promise.all([client.close(), listener.close()]));
    },
  };
}
