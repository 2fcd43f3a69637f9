import type { Socket } from 'node:net';
import type { Cancel } from '../../../base/core/clock.js';
import { ClosedError, InvalidOptionError, OverloadedError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reporter, warner, type Report, type WarnOnce } from '../../../base/core/report.js';
import { deferred, onAbort, onDeadline, waitAtMost, type Deferred } from '../../../base/waiting/index.js';
import type { ServerPool } from '../../http/server-pool.js';
import { ANY_TIME, NAME, parseName, poolOf, settingsOf, type Settings, type TcpProxyOptions } from './options.js';
import { isGone, reset } from './sockets.js';
import { Tunnel } from './tunnel.js';

/** All connections of a TCP proxy: admits, drains and closes them. */
export class Tunnels {
  readonly settings: Settings;
  readonly #warnOnce: WarnOnce;
  readonly report: Report<[client: Socket]>;
  readonly pool: ServerPool<Socket>;
  readonly #open = new Set<Tunnel>();
  /** The time limits of the drains in progress, each with its server. */
  readonly #drainTimers = new Map<Cancel, string>();
  readonly #unwatch: Cancel | undefined;
  #allEnded: Deferred | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: TcpProxyOptions) {
    this.settings = settingsOf(options);
    this.#warnOnce = warner(options);
    this.report = reporter(options, 'the TCP proxy dropped a connection', (client: Socket) => ({
      client: client.remoteAddress,
    }));
    this.pool = poolOf(options);
    const { signal } = options;
    this.#unwatch = signal && onAbort(signal, () => void this.close());
    if (signal?.aborted) void this.close();
  }

  accept(client: Socket): void {
    if (typeof (client as Partial<Socket> | undefined)?.setKeepAlive !== 'function')
      throw new InvalidOptionError('client', client, 'a socket; pass the proxy to createServer of node:net');
    client.on('error', () => {}); // clients may leave as they like; the tunnel acts on 'close'
    const { maxConnections } = this.settings;
    if (isGone(client)) return void client.destroy();
    if (this.#closed !== undefined) return this.#refuse(client, new ClosedError(NAME));
    if (this.#open.size >= maxConnections)
      return this.#refuse(client, new OverloadedError(NAME, `${maxConnections} connections (maxConnections)`));
    const tunnel = new Tunnel(client, this);
    this.#open.add(tunnel);
    if (this.pool.firstList === undefined) tunnel.start();
    else void this.pool.firstList.then(() => tunnel.start());
  }

  #refuse(client: Socket, error: Error): void {
    this.report(error, client);
    reset(client);
  }

  ended(tunnel: Tunnel): void {
    this.#open.delete(tunnel);
    if (this.#open.size === 0) this.#allEnded?.resolve();
  }

  async drain(server: string, options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptionKeys('drain', checkOptions('options', options, 'an object with timeoutMs'), 'timeoutMs', this.#warnOnce);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? Infinity, ANY_TIME);
    const name = parseName('server', server);
    const tunnels = (): Tunnel[] => [...this.#open].filter((tunnel) => tunnel.server?.url === name);
    const cancel = onDeadline(this.pool.clock, timeoutMs, () => tunnels().forEach((tunnel) => tunnel.destroy()));
    this.#drainTimers.set(cancel, name);
    try {
      // If a server left the list and came back, the pool does not know its older connections.
      await Promise.all([this.pool.drain(name), ...tunnels().map((tunnel) => tunnel.server!.whenIdle())]);
    } finally {
      cancel();
      this.#drainTimers.delete(cancel);
    }
  }

  resume(server: string): void {
    const name = parseName('server', server);
    this.pool.resume(name);
    for (const [cancel, drained] of this.#drainTimers) if (drained === name) cancel();
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#unwatch?.();
    this.#allEnded = deferred();
    const limit = { clock: this.pool.clock, timeoutMs: this.settings.closeTimeoutMs };
    if (this.#open.size > 0) await waitAtMost(limit, this.#allEnded.promise);
    for (const tunnel of this.#open) tunnel.destroy();
    await this.pool.close();
  }
}
