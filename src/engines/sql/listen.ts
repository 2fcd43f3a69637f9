/** Subscribes to PostgreSQL's LISTEN/NOTIFY through a pool of `pg` or `postgres`. */
import { systemClock } from '../../core/system.ts';
import { CLOSE_MS } from '../../core/waiting/work.ts';
import { poolStateOf } from './pools.ts';
import { SharedListener, type Listen, type ListeningConnection } from './shared-listen.ts';

export type { Listen };

interface PgNotification {
  readonly channel: string;
  readonly payload: string;
}

interface PgClient {
  readonly connection?: { readonly stream?: { destroy(): void } };
  connect(): Promise<unknown>;
  query(text: string): Promise<unknown>;
  end(): Promise<unknown>;
  on(event: string, listener: (message: PgNotification) => void): unknown;
}

/** The pool members needed for LISTEN: `listen` for the `postgres` package, or `Client` and `options` for `pg`. */
interface Pool {
  listen?(
    channel: string,
    onMessage: (text: string) => void,
    onListen: () => void,
  ): Promise<{ unlisten(): Promise<unknown> }>;
  readonly Client?: new (options: unknown) => PgClient;
  readonly options?: unknown;
}

/**
 * Returns a {@link Listen} function if the pool's driver supports it. All channels of a pool share one connection
 * outside the pool, so a pool of size 1 still works.
 */
export function listenerOf(pool: Pool, clock = systemClock): Listen | undefined {
  const state = poolStateOf(pool);
  if (state.listener !== undefined) return state.listener.listen;
  const { Client } = pool;
  if (typeof pool.listen === 'function') {
    return async (channel, onMessage, onEnd) => {
      let starts = 0; // the driver reconnects automatically
      const listening = await pool.listen!(channel, onMessage, () => starts++ > 0 && onEnd(true));
      return () => listening.unlisten();
    };
  }
  if (typeof Client !== 'function') return undefined;
  state.listener = new SharedListener(() => listenWithPg(new Client(pool.options)), clock);
  return state.listener.listen;
}

function listenWithPg(client: PgClient): ListeningConnection {
  const listeners = new Set<{ channel: string; onMessage(text: string): void; onEnd(): void }>();
  client.on('error', () => listeners.forEach((listener) => listener.onEnd()));
  client.on('notification', ({ channel, payload }) => {
    for (const listener of listeners) if (listener.channel === channel) listener.onMessage(payload);
  });
  // The driver has deprecated concurrent statements on one client.
  let lastStatement = Promise.resolve(client.connect());
  const run = (text: string): Promise<unknown> => (lastStatement = lastStatement.then(() => client.query(text)));
  return {
    async listen(channel, onMessage, onEnd) {
      const listener = { channel, onMessage, onEnd };
      listeners.add(listener);
      await run(`LISTEN "${channel}"`);
      return async () => {
        listeners.delete(listener);
        if (![...listeners].some((other) => other.channel === channel)) await run(`UNLISTEN "${channel}"`);
      };
    },
    async close() {
      // The driver waits for a silent server without a limit, and its socket keeps the process alive.
      const cancel = systemClock.after(CLOSE_MS, () => client.connection?.stream?.destroy());
      await client.end().finally(cancel);
    },
  };
}
