/** The reverse proxy's keep-alive connections to its upstream servers. */
import { Agent, type ClientRequest } from 'node:http';
import { isIP, type Socket, type TcpSocketConnectOpts } from 'node:net';
import { connect as connectSecurely, type ConnectionOptions } from 'node:tls';
import type { Clock } from '../../../core/clock.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { Deadlines, onDeadline, Lifetime } from '../../../core/waiting/index.ts';
import type { PooledServer } from '../server.ts';
import { asStream, ResetTolerantSocket } from './reset-tolerant-socket.ts';

/** The maximum number of idle keep-alive connections per server. */
const MAX_IDLE = 1000;

/**
 * Idle connections close this long before the server's announced timeout, so that a request does not race with the
 * server's close.
 */
const MARGIN_MS = 1000;

/** The settings for opening and pooling connections to servers. */
export interface AgentSettings {
  readonly clock: Clock;
  readonly tls: ConnectionOptions | undefined;
  readonly connectTimeoutMs: number;
  readonly idleTimeoutMs: number;
  readonly maxHeaderBytes: number;
}

/** One HTTP agent per server, with a shared timer for idle connections. */
export class Agents {
  readonly settings: AgentSettings;
  readonly #agents = new WeakMap<PooledServer, ServerAgent>();
  /** The idle deadline of each connection; `Infinity` while it is in use. */
  readonly #idleUntil = new Map<Socket, number>();
  readonly #deadlines: Deadlines<Socket>;
  readonly #lifetime = new Lifetime('the connection pool');

  constructor(settings: AgentSettings) {
    this.settings = settings;
    this.#deadlines = new Deadlines({
      clock: settings.clock,
      count: () => this.#idleUntil.size,
      isOpen: (socket, deadline) => this.#idleUntil.get(socket) === deadline,
      expire: (socket) => socket.destroy(),
    });
  }

  of(server: PooledServer): ServerAgent {
    return this.#agents.getOrInsertComputed(server, ({ url }) => new ServerAgent(url, this));
  }

  /** Schedules an idle connection to close after `ms`. Returns `false` if it must not be pooled at all. */
  markIdle(socket: Socket, ms: number): boolean {
    if (ms <= 0 || this.#lifetime.isClosed) return false;
    const deadline = this.settings.clock.now() + ms;
    this.#idleUntil.set(socket, deadline);
    this.#deadlines.add(socket, deadline);
    return true;
  }

  isIdle(socket: Socket): boolean {
    return (this.#idleUntil.get(socket) ?? Infinity) !== Infinity;
  }

  markBusy(socket: Socket): void {
    this.#idleUntil.set(socket, Infinity);
  }

  /** Stops tracking a closed connection. */
  untrack(socket: Socket): void {
    this.#idleUntil.delete(socket);
  }

  /** Closes the idle connections and stops pooling. */
  close(): void {
    void this.#lifetime.close();
    this.#deadlines.close();
    for (const socket of this.#idleUntil.keys()) if (this.isIdle(socket)) socket.destroy();
  }
}

/** The connections to one server. */
export class ServerAgent extends Agent {
  readonly address: ServerAddress;
  readonly settings: AgentSettings;
  /** The socket event that signals that a new connection is ready for a request. */
  readonly readyEvent: 'connect' | 'secureConnect';
  /** The `Keep-Alive` header of the server's last response. */
  keepAliveHint: string | undefined;
  readonly #agents: Agents;

  constructor(url: string, agents: Agents) {
    super({ keepAlive: true, maxFreeSockets: MAX_IDLE });
    this.address = addressOf(url);
    this.settings = agents.settings;
    this.readyEvent = url.startsWith('https:') ? 'secureConnect' : 'connect';
    this.#agents = agents;
  }

  /** Node.js pools sockets by this name. This agent connects to only one server, so a constant is enough. */
  override getName(): string {
    return 'server';
  }

  override createConnection(): Socket {
    const { clock, connectTimeoutMs } = this.settings;
    const socket = this.#connect();
    const cancelTimeout = onDeadline(clock, connectTimeoutMs, () =>
      socket.destroy(new TimeoutError('the attempt to connect', connectTimeoutMs, { outcome: 'failed' })),
    );
    socket.once(this.readyEvent, cancelTimeout).once('close', () => {
      cancelTimeout();
      this.#agents.untrack(socket);
    });
    socket.on('data', () => {
      if (this.#agents.isIdle(socket)) socket.destroy(); // stray data would be parsed as the next response
    });
    // Header values are Latin-1. For a request with `Expect`, Node.js writes them in the socket's default encoding, so
    // UTF-8 would corrupt them.
    return socket.setDefaultEncoding('latin1');
  }

  #connect(): Socket {
    const { host, port } = this.address;
    const socket = new ResetTolerantSocket().setNoDelay();
    if (this.readyEvent === 'connect') return socket.connect({ host, port });
    // Verify the certificate against the server's own host name, not against the `Host` header, which the client
    // controls.
    const name = isIP(host) === 0 && { servername: host };
    const options = { host, port, ...name, ALPNProtocols: ['http/1.1'], ...this.settings.tls };
    const stream = asStream(socket.connect(options as TcpSocketConnectOpts));
    try {
      return connectSecurely({ ...options, socket: stream });
    } catch (error) {
      stream.destroy(); // nothing listens for its errors, so they would crash the process
      throw error;
    }
  }

  override keepSocketAlive(socket: Socket): boolean {
    const seconds = this.keepAliveHint && /\btimeout=(\d+)/i.exec(this.keepAliveHint)?.[1];
    const announcedMs = seconds ? Number(seconds) * 1000 - MARGIN_MS : Infinity;
    return this.#agents.markIdle(socket, Math.min(this.settings.idleTimeoutMs, announcedMs));
  }

  override reuseSocket(socket: Socket, request: ClientRequest): void {
    this.#agents.markBusy(socket);
    super.reuseSocket(socket, request);
  }
}

/** A server's host and port. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** Returns a URL's host and port, using the protocol's default port if there is none. */
export function addressOf(url: string): ServerAddress {
  const { protocol, hostname, port } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}
