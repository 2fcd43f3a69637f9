/** Subscribes to PostgreSQL's LISTEN/NOTIFY through a pool of `pg` or `postgres`. */

/**
 * Listens on a PostgreSQL channel, and resolves with a function that stops listening. `onEnd` reports a lost
 * connection, so messages may have been missed. If `isRestored`, the driver is already listening again.
 */
export type Listen = (
  channel: string,
  onMessage: (text: string) => void,
  onEnd: (isRestored?: boolean) => void,
) => Promise<() => Promise<unknown>>;

interface PgClient {
  connect(): Promise<unknown>;
  query(text: string): Promise<unknown>;
  end(): Promise<unknown>;
  on(event: string, listener: (message: { readonly payload: string }) => void): unknown;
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
 * Returns a {@link Listen} function if the pool's driver supports it. It connects outside the pool, so a pool of size 1
 * still works.
 */
export function listenerOf(pool: Pool): Listen | undefined {
  const { Client } = pool;
  if (typeof pool.listen === 'function') {
    return async (channel, onMessage, onEnd) => {
      let starts = 0; // the driver reconnects automatically
      const listening = await pool.listen!(channel, onMessage, () => starts++ > 0 && onEnd(true));
      return () => listening.unlisten();
    };
  }
  if (typeof Client !== 'function') return undefined;
  return async (channel, onMessage, onEnd) => {
    const client = new Client(pool.options);
    client.on('error', () => onEnd());
    client.on('notification', ({ payload }) => onMessage(payload));
    try {
      await client.connect();
      await client.query(`LISTEN "${channel}"`);
    } catch (error) {
      client.end().catch(() => {}); // the client may never have connected
      throw error;
    }
    return () => client.end();
  };
}
