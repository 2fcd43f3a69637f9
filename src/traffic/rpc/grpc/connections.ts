import type { QuorateError } from '../../../core/errors.ts';
import { backOffMs, Lifetime } from '../../../core/waiting/index.ts';
import { Connection, type ConnectionOptions } from './connection.ts';

/** The state of a client's connection to one server. */
export interface GrpcConnectionStatus {
  readonly address: string;
  /**
   * The state of the connection. It is `idle` until a call needs the server. After a connection fails, it is `failing`
   * until a new connection is ready.
   */
  readonly state: 'idle' | 'connecting' | 'ready' | 'failing';
  /** The last error, if the state is `failing`. */
  readonly error?: QuorateError;
}

interface ServerState {
  /** The connection that accepts new calls. */
  connection?: Connection | undefined;
  /** The last error, the number of consecutive failed connections, and the earliest time to reconnect. */
  failure?: { readonly error: QuorateError; readonly count: number; readonly retryAt: number } | undefined;
}

/**
 * The reconnect backoff. It can be short, because the client reconnects only when a call needs the server, never in the
 * background.
 */
const BACKOFF = { backoffMs: 100, maxBackoffMs: 2000 };

/**
 * The number of consecutive failures at which an error is reported. Reaching it takes several seconds, longer than a
 * normal restart.
 */
const REPORT_AT_FAILURES = 7;

/** A client's connections: one per server, opened on demand, plus any that are draining. */
export class Connections {
  readonly #options: ConnectionOptions;
  readonly #random: () => number;
  readonly #servers = new Map<string, ServerState>();
  readonly #open = new Set<Connection>();
  readonly #lifetime = new Lifetime('the gRPC client');

  constructor(options: ConnectionOptions, random: () => number) {
    this.#options = options;
    this.#random = random;
  }

  get size(): number {
    return this.#open.size;
  }

  /**
   * Returns the connection for a new call. Fails fast while the server is failing, so that the call can try another
   * server.
   *
   * @throws QuorateError with outcome `failed`
   */
  connectionTo(address: string): Connection {
    this.#lifetime.requireOpen();
    const server = this.#servers.getOrInsertComputed(address, () => ({}));
    server.connection?.check();
    if (server.connection?.isReady === true) return server.connection;
    const { failure } = server;
    if (failure === undefined) return (server.connection ??= this.#dial(address, server));
    if (this.#options.clock.now() >= failure.retryAt) server.connection ??= this.#dial(address, server);
    throw failure.error;
  }

  statusOf(address: string): GrpcConnectionStatus {
    const { connection, failure } = this.#servers.get(address) ?? {};
    if (connection?.isReady === true) return { address, state: 'ready' };
    if (failure !== undefined) return { address, state: 'failing', error: failure.error };
    return { address, state: connection === undefined ? 'idle' : 'connecting' };
  }

  /** Drains and removes all servers except `addresses`. */
  retainOnly(addresses: readonly string[]): void {
    const kept = new Set(addresses);
    for (const [address, { connection }] of this.#servers) {
      if (kept.has(address)) continue;
      this.#servers.delete(address);
      connection?.drain('was removed from the list of servers');
    }
  }

  /** Ends all calls. */
  async close(): Promise<void> {
    void this.#lifetime.close();
    this.#servers.clear();
    for (const connection of this.#open) connection.close();
    await Promise.all([...this.#open].map(({ closed }) => closed));
  }

  #dial(address: string, server: ServerState): Connection {
    const connection: Connection = new Connection(address, this.#options, (reason) => {
      if (this.#servers.get(address) === server) this.#onUnavailable(server, connection, reason);
    });
    this.#open.add(connection);
    void connection.closed.then(() => this.#open.delete(connection));
    return connection;
  }

  /**
   * Updates a server's backoff when its connection stops accepting calls. A connection that closes soon after opening
   * counts as a failure, to prevent a reconnect storm.
   */
  #onUnavailable(server: ServerState, { hasAnswered, readyAt }: Connection, error: QuorateError): void {
    const now = this.#options.clock.now();
    const wasHealthy = hasAnswered || now - readyAt > BACKOFF.maxBackoffMs;
    const count = wasHealthy ? 0 : (server.failure?.count ?? 0) + 1;
    server.connection = undefined;
    server.failure = count === 0 ? undefined : { error, count, retryAt: now + backOffMs(BACKOFF, count, this.#random) };
    if (count === REPORT_AT_FAILURES) this.#options.report(error);
  }
}
