import type { Socket } from 'node:net';
import type { Cancel } from '../../../core/clock.ts';
import { ClosedError, OverloadedError } from '../../../core/errors.ts';
import { type Report, Reporter } from '../../../core/report.ts';
import { onAbort, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import type { ServerPool } from '../../http/server-pool.ts';
import { PROXY_NAME, createPool, resolveSettings, type TcpProxySettings, type TcpProxyOptions } from './options.ts';
import { hasDisconnected, reset } from './sockets.ts';
import { Tunnel } from './tunnel.ts';

/** All connections of a TCP proxy: admits, drains and closes them. */
export class Tunnels {
  readonly settings: TcpProxySettings;
  readonly report: Report<[client: Socket]>;
  readonly pool: ServerPool<Socket>;
  readonly #open = new Set<Tunnel>();
  readonly #unwatch: Cancel | undefined;
  #allEnded: PromiseWithResolvers<void> | undefined;
  readonly #lifetime = new Lifetime(PROXY_NAME);

  constructor(options: TcpProxyOptions) {
    this.settings = resolveSettings(options);
    this.report = new Reporter<[Socket]>(options).failures('the TCP proxy dropped a connection', (client: Socket) => ({
      client: client.remoteAddress,
    }));
    this.pool = createPool(options);
    const { signal } = options;
    this.#unwatch = signal && onAbort(signal, () => void this.close());
    if (signal?.aborted) void this.close();
  }

  /**
   * Opens a tunnel for a new client, unless the proxy is closed or full. The tunnel starts once the pool has its first
   * list of servers.
   */
  accept(client: Socket): void {
    client.on('error', () => {}); // client errors are routine; the tunnel cleans up on 'close'
    const { maxConnections } = this.settings;
    if (hasDisconnected(client)) return void client.destroy();
    if (this.#lifetime.isClosed) return this.#refuse(client, new ClosedError(PROXY_NAME));
    if (this.#open.size >= maxConnections)
      return this.#refuse(client, new OverloadedError(PROXY_NAME, `${maxConnections} connections (maxConnections)`));
    const tunnel = new Tunnel(client, this);
    this.#open.add(tunnel);
    if (this.pool.firstList === undefined) tunnel.start();
    else void this.pool.firstList.then(() => tunnel.start());
  }

  #refuse(client: Socket, error: Error): void {
    this.report(error, client);
    reset(client);
  }

  untrack(tunnel: Tunnel): void {
    this.#open.delete(tunnel);
    if (this.#open.size === 0) this.#allEnded?.resolve();
  }

  async drain(server: string, options: { readonly timeoutMs?: number } = {}): Promise<void> {
    await this.pool.drain(server, options);
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    this.#unwatch?.();
    this.#allEnded = Promise.withResolvers<void>();
    const limit = { clock: this.pool.clock, timeoutMs: this.settings.closeTimeoutMs };
    if (this.#open.size > 0) await waitAtMost(limit, this.#allEnded.promise);
    for (const tunnel of this.#open) tunnel.destroy();
    await this.pool.close();
  }
}
