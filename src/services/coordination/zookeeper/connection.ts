import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { ClosedError, isQuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { onAbort, withAnySignal } from '../../../base/waiting/index.js';
import type { EngineTls } from '../../../io/client/tls.js';
import type { User } from '../checks.js';
import { adaptDriver } from './driver.js';
import { AUTH_FAILED, errorOf, SESSION_EXPIRED, UNEXPECTED, wrongServerError } from './errors.js';
import type { Client, Done, ZooKeeperPackage } from './load.js';

/** What a {@link Connection} is made with. */
export interface ConnectionOptions {
  readonly library: ZooKeeperPackage;
  /** With commas between them. */
  readonly servers: string;
  readonly user: User | null;
  readonly tls: EngineTls | null;
  readonly ttlMs: number;
  /** Whether locks depend on the session: then it lives by the requests of its owner alone, and its loss is `session-lost`. */
  readonly isOwner: boolean;
  /** Gets what fails outside of calls. */
  readonly report: Report;
}

/** A session at ZooKeeper, with the connection that carries it at the time. */
export class Connection {
  readonly #client: Client;
  readonly #library: ZooKeeperPackage;
  readonly #isOwner: boolean;
  readonly #over = new AbortController();
  #refusal: Error | undefined;

  constructor({ library, servers, user, tls, ttlMs, isOwner, report }: ConnectionOptions) {
    const client = library.createClient(servers, { sessionTimeout: ttlMs, spinDelay: 200 }); // it takes a random part
    this.#client = client;
    this.#library = library;
    this.#isOwner = isOwner;
    client.setMaxListeners(0); // each call that waits for a connection is one
    if (user !== null) client.addAuthInfo('digest', Buffer.from(`${user.name}:${user.password}`));
    if (isOwner) client.connectionManager.onSocketTimeout = () => {}; // it would send pings
    adaptDriver(client.connectionManager, {
      tls,
      report,
      isConnected: () => this.#isConnected,
      onRefused: (error) => void (this.#refusal = error),
      onWrongServer: () => this.#end(wrongServerError(servers)),
    });
    client.on('state', (state: object) => {
      if (state === library.State.SYNC_CONNECTED) this.#refusal = undefined;
      if (state === library.State.EXPIRED) this.#end(errorOf(SESSION_EXPIRED, isOwner));
      if (state === library.State.AUTH_FAILED) this.#end(errorOf(AUTH_FAILED, isOwner));
    });
    client.connect();
  }

  /** Aborts when the session is over, with the error that says why. */
  get over(): AbortSignal {
    return this.#over.signal;
  }

  /** Why the last attempt to connect has failed, while there is no connection. */
  get refusal(): Error | undefined {
    return this.#refusal;
  }

  /** Calls a function each time when the connection was lost or is there again. */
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
   * Sends a request as soon as there is a connection. Resolves with `null` when the nodes are not as the request expects them.
   *
   * @throws QuorateError; the reason of the signal
   */
  async ask<Results extends unknown[]>(
    signal: AbortSignal,
    send: (client: Client, done: Done<Results>) => void,
  ): Promise<Results | null> {
    await this.connected(signal);
    const unwatch = onAbort(signal, () => {
      // The package notices no connection that is silent. A new one may lead to a server that answers.
      if (isQuorateError(signal.reason, 'timeout')) this.#client.connectionManager.socket?.destroy();
    });
    return new Promise((resolve, reject) => {
      send(this.#client, (error, ...results) => {
        unwatch();
        if (error === null || error === undefined) resolve(results);
        else if (UNEXPECTED.includes(error.code)) resolve(null);
        else reject(errorOf(error.code, this.#isOwner, error));
      });
    });
  }

  /** Waits for a connection. What is sent without one would wait in the package, and perhaps happen long after the call has ended. */
  async connected(signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      this.over.throwIfAborted();
      if (this.#isConnected) return;
      const untilChanged = (either: AbortSignal): Promise<unknown> => once(this.#client, 'state', { signal: either });
      await withAnySignal([signal, this.over], untilChanged).catch(() => {});
    }
  }

  /** Gives up a session that finds no server: one that has lost data refuses for ever those that have seen more than it has. */
  abandon(): void {
    if (this.#isConnected || /^0*$/.test(this.id)) return; // one that never began is refused by none
    this.#end(errorOf(SESSION_EXPIRED, this.#isOwner));
  }

  /** The package notices a little later that a connection has ended. */
  get #isConnected(): boolean {
    const { socket } = this.#client.connectionManager;
    return this.#client.getState() === this.#library.State.SYNC_CONNECTED && socket?.destroyed !== true;
  }

  /** Ends the session, and resolves when ZooKeeper has done so. */
  async close(signal: AbortSignal): Promise<void> {
    if (this.over.aborted) return;
    const closed = this.#isConnected ? once(this.#client, 'state', { signal }) : null;
    this.#client.close();
    try {
      await closed;
    } finally {
      this.#end(new ClosedError('the session'));
    }
  }

  #end(reason: unknown): void {
    if (this.over.aborted) return;
    this.#over.abort(reason);
    this.#client.close(); // otherwise the package connects again
    this.#client.connectionManager.socket?.destroy();
  }
}
