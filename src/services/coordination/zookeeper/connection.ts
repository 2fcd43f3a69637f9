/** Wraps a client of the `node-zookeeper-client` package in a promise API with abort signals. */
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { ClosedError, isQuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { onAbort, withAnySignal } from '../../../core/waiting/index.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import type { EngineCredentials } from '../checks.ts';
import { adaptDriver } from './driver.ts';
import { AUTH_FAILED, errorFromCode, SESSION_EXPIRED, STATE_MISMATCH_CODES, wrongServerError } from './errors.ts';
import type { Client, Done, ZooKeeperPackage } from './load.ts';

/** Options of {@link Connection}. */
export interface ConnectionOptions {
  readonly library: ZooKeeperPackage;
  /** A comma-separated list of servers. */
  readonly servers: string;
  readonly user: EngineCredentials | null;
  readonly tls: EngineTls | null;
  readonly ttlMs: number;
  /**
   * Whether the session owns locks. If so, only explicit requests keep it alive, not pings, and its expiry is a
   * `session-lost` error.
   */
  readonly isOwner: boolean;
  /** Receives errors that occur outside of calls. */
  readonly report: Report;
}

/** A ZooKeeper session and its current connection. */
export class Connection {
  readonly #client: Client;
  readonly #library: ZooKeeperPackage;
  readonly #isOwner: boolean;
  readonly #ended = new AbortController();
  #connectError: Error | undefined;

  constructor({ library, servers, user, tls, ttlMs, isOwner, report }: ConnectionOptions) {
    // The package adds jitter to this delay.
    const client = library.createClient(servers, { sessionTimeout: ttlMs, spinDelay: 200 });
    this.#client = client;
    this.#library = library;
    this.#isOwner = isOwner;
    client.setMaxListeners(0); // each call that waits for a connection adds a listener
    if (user !== null) client.addAuthInfo('digest', Buffer.from(`${user.name}:${user.password}`));
    if (isOwner) client.connectionManager.onSocketTimeout = () => {}; // disable automatic pings
    adaptDriver(client.connectionManager, {
      tls,
      report,
      isConnected: () => this.#isConnected,
      onRefused: (error) => void (this.#connectError = error),
      onWrongServer: () => this.#end(wrongServerError(servers)),
    });
    client.on('state', (state: object) => {
      if (state === library.State.SYNC_CONNECTED) this.#connectError = undefined;
      if (state === library.State.EXPIRED) this.#end(errorFromCode(SESSION_EXPIRED, isOwner));
      if (state === library.State.AUTH_FAILED) this.#end(errorFromCode(AUTH_FAILED, isOwner));
    });
    client.connect();
  }

  /** Aborts when the session ends, with the cause as its reason. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** The error of the last connection attempt, while disconnected. */
  get connectError(): Error | undefined {
    return this.#connectError;
  }

  /** Calls `listener` on each disconnect and reconnect. */
  onChange(listener: () => void): void {
    this.#client.on('state', listener);
  }

  /** The id of the session. */
  get id(): string {
    return this.#client.getSessionId().toString('hex');
  }

  /** How long the session lives without requests, as ZooKeeper granted it. */
  get ttlMs(): number {
    return this.#client.getSessionTimeout();
  }

  /**
   * Sends a request as soon as there is a connection. Resolves with `null` if the znodes are not in the expected state.
   *
   * @throws QuorateError; the reason of the signal
   */
  async request<Results extends unknown[]>(
    signal: AbortSignal,
    send: (client: Client, done: Done<Results>) => void,
  ): Promise<Results | null> {
    await this.untilConnected(signal);
    const unwatch = onAbort(signal, () => {
      // The package does not detect an unresponsive connection. Reconnecting may reach a working server.
      if (isQuorateError(signal.reason, 'timeout')) this.#client.connectionManager.socket?.destroy();
    });
    return new Promise((resolve, reject) => {
      send(this.#client, (error, ...results) => {
        unwatch();
        if (error === null || error === undefined) resolve(results);
        else if (STATE_MISMATCH_CODES.includes(error.code)) resolve(null);
        else reject(errorFromCode(error.code, this.#isOwner, error));
      });
    });
  }

  /**
   * Waits for a connection. The package would queue a request sent while disconnected, and might run it long after the
   * call has ended.
   */
  async untilConnected(signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      this.ended.throwIfAborted();
      if (this.#isConnected) return;
      const untilChanged = (combined: AbortSignal): Promise<unknown> =>
        once(this.#client, 'state', { signal: combined });
      await withAnySignal([signal, this.ended], untilChanged).catch(() => {});
    }
  }

  /**
   * Abandons a session that cannot reconnect. A server that has lost data permanently rejects clients that have seen
   * newer data.
   */
  abandon(): void {
    // An all-zero id means that the session never started, so the server has no reason to reject it.
    if (this.#isConnected || /^0*$/.test(this.id)) return;
    this.#end(errorFromCode(SESSION_EXPIRED, this.#isOwner));
  }

  /** Also checks the socket, because the package notices a closed connection late. */
  get #isConnected(): boolean {
    const { socket } = this.#client.connectionManager;
    return this.#client.getState() === this.#library.State.SYNC_CONNECTED && socket?.destroyed !== true;
  }

  /** Ends the session, and resolves when ZooKeeper has done so. */
  async close(signal: AbortSignal): Promise<void> {
    if (this.ended.aborted) return;
    const closed = this.#isConnected ? once(this.#client, 'state', { signal }) : null;
    this.#client.close();
    try {
      await closed;
    } finally {
      this.#end(new ClosedError('the session'));
    }
  }

  #end(reason: unknown): void {
    if (this.ended.aborted) return;
    this.#ended.abort(reason);
    this.#client.close(); // otherwise the package reconnects
    this.#client.connectionManager.socket?.destroy();
  }
}
