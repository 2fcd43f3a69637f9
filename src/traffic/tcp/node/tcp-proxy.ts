import type { Socket } from 'node:net';
import type { FixedServers } from '../../http/server-options.ts';
import type { ServerStatus } from '../../http/server.ts';
import type { TcpProxyOptions, TcpServer } from './options.ts';
import { Tunnels } from './tunnels.ts';

/** Options of {@link TcpProxy.drain}. */
export interface TcpDrainOptions {
  /** When to reset the server's remaining connections, in milliseconds from now. @defaultValue `Infinity` */
  readonly timeoutMs?: number;
}

/** What {@link tcpProxy} returns: a listener for `net.createServer`, with methods that control the proxy. */
export interface TcpProxy extends AsyncDisposable {
  /** Forwards a client's connection. */
  (client: Socket): void;
  /** Returns the status of each server. Its `url` is `host:port`, and each connection counts as one request. */
  status(): ServerStatus[];
  /**
   * Replaces the list of servers. Open connections stay, unless you set `autoDrainMs`.
   *
   * @throws InvalidOptionError if an entry is invalid
   */
  setServers(servers: FixedServers<TcpServer>): void;
  /**
   * Stops sending new connections to a server, and resolves when it has none. Set `timeoutMs` if clients never
   * disconnect.
   *
   * @throws InvalidOptionError if the server is neither in the list nor was recently removed from it
   */
  drain(server: string, options?: TcpDrainOptions): Promise<void>;
  /** Sends connections to a drained server again, and cancels the timeout of `drain`. */
  resume(server: string): void;
  /**
   * Refuses new clients, waits up to `closeTimeoutMs` for open connections to end, and resets the rest. Call it after
   * `server.close()`. Safe to call twice.
   */
  close(): Promise<void>;
}

/**
 * Creates a proxy for `node:net` that spreads TCP connections over interchangeable servers, such as MQTT brokers or
 * database replicas. If a connect fails, it tries the next server. After that a connection stays on its server, and
 * breaks with it. For HTTP use `reverseProxy`, which balances each request.
 *
 * Either side may speak first, and after a half-close the other side can still answer. If one side's connection breaks,
 * the proxy resets the other.
 *
 * A standby takes over at the first refused connection. HAProxy instead retries the primary until checks mark it down,
 * which hides a short restart but fails clients in a real outage.
 *
 * Bytes are copied unchanged in both directions, with backpressure.
 *
 * @throws InvalidOptionError
 */
export function tcpProxy(options: TcpProxyOptions): TcpProxy {
  const tunnels = new Tunnels(options);
  return Object.assign((client: Socket) => tunnels.accept(client), {
    status: () => tunnels.pool.status(),
    setServers: (servers: FixedServers<TcpServer>) => tunnels.pool.setServers(servers),
    drain: (server: string, limit?: TcpDrainOptions) => tunnels.drain(server, limit),
    resume: (server: string) => tunnels.pool.resume(server),
    close: () => tunnels.close(),
    [Symbol.asyncDispose]: () => tunnels.close(),
  });
}
