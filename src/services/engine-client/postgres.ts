import type postgres from 'postgres';
import { isQuorateError } from '../../base/core/errors.js';
import { notLoaded } from '../../base/core/optional-package.js';
import { checkNumber, pickOptions } from '../../base/core/options.js';
import { onAbort, withLimit } from '../../base/waiting/index.js';
import { checkServerOptions, type ServerSettings } from '../../io/client/settings.js';
import type { EngineTlsOptions } from '../../io/client/tls.js';
import { checkUrl } from '../../io/client/url.js';
import type { Connections } from '../../io/sql/access.js';
import { Database, type SqlConnection } from '../../io/sql/database.js';
import { listenerOf } from '../../io/sql/listen.js';
import { openPool, TEXT } from '../coordination/postgres/connections.js';
import type { LinkOptions } from './link.js';

interface PoolOptions extends LinkOptions {
  readonly url: string;
  readonly tls?: boolean | EngineTlsOptions;
  readonly maxConnections?: number;
}

/**
 * Opens a pool by the package `postgres`, and creates the tables of what `make` puts on it.
 *
 * @param call - the public function, for messages
 */
export async function onOwnPool<Made extends { createTables(): Promise<void> }>(
  call: string,
  options: PoolOptions,
  make: (connections: Connections) => Made,
): Promise<Made> {
  const url = checkUrl(options.url, ['postgres', 'postgresql']);
  const max = checkNumber('maxConnections', options.maxConnections ?? 4, { min: 1 });
  const settings = checkServerOptions(pickOptions(options, 'clock tls onError log random'));
  const connections = ownConnections(await loadPostgres(call), { ...settings, url }, max);
  try {
    const made = make(connections);
    await withLimit({ clock: settings.clock, timeoutMs: options.timeoutMs ?? 30_000, what: 'postgres' }, () =>
      made.createTables(),
    );
    return made;
  } catch (error) {
    await connections.close!();
    throw error;
  }
}

async function loadPostgres(call: string): Promise<typeof postgres> {
  try {
    return (await import('postgres')).default;
  } catch (cause) {
    throw notLoaded('postgres', call, cause);
  }
}

/** A pool that is replaced when its server stops answering or becomes a standby. */
function ownConnections(
  driver: typeof postgres,
  settings: ServerSettings & { readonly url: string },
  max: number,
): Connections {
  const { clock, callTimeoutMs, report } = settings;
  let [replacements, isOpen] = [0, true];
  const open = (): postgres.Sql => openPool(driver, settings, replacements++, { max, onnotice: () => {} });
  let pool = open();
  let endListening = (): void => {};
  const replace = (old: postgres.Sql): void => {
    if (old !== pool || !isOpen) return;
    pool = open();
    endListening();
    old.end({ timeout: callTimeoutMs / 1000 }).catch(report);
  };
  const connect = async (): Promise<SqlConnection> => {
    const from = pool;
    const connection = await from.reserve();
    return {
      query: (text, values) =>
        connection.unsafe(
          text,
          values.map((value) => from.typed(value as string, TEXT)),
        ),
      release(isBroken) {
        connection.release();
        if (isBroken) replace(from);
      },
    };
  };
  return {
    database: new Database({ dialect: 'postgres', connect, clock }),
    listen: (channel, onMessage, onEnd) => listenerOf(pool)!(channel, onMessage, (endListening = onEnd)),
    follow(signal) {
      const used = pool;
      return onAbort(signal, () => isQuorateError(signal.reason, 'timeout') && replace(used));
    },
    async close() {
      isOpen = false;
      await pool.end({ timeout: 0 }).catch(report);
    },
  };
}
