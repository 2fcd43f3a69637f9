import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { ClosedError, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import { onAbort, withAnySignal } from '../../../base/waiting/index.js';
import type { User } from '../checks.js';
import { SessionLostError, unavailableError } from '../errors.js';
import type { Client, ConnectionManager, Done, Failure, ZooKeeperPackage } from './load.js';

/** What a {@link Connection} is made with. */
export interface ConnectionOptions {
  readonly library: ZooKeeperPackage;
  /** With commas between them. */
  readonly servers: string;
  readonly user: User | null;
  readonly ttlMs: number;
  /** Whether locks depend on the session: then it lives by the requests of its owner alone, and its loss is `session-lost`. */
  readonly isOwner: boolean;
  /** Gets what fails outside of calls. */
  readonly report: Report;
}

/** Codes of ZooKeeper: the nodes are not as a request expects them. */
const UNEXPECTED: readonly unknown[] = [-101, -103, -110]; // no node, bad version, node exists
const NO_PERMISSION = -102;
const SESSION_EXPIRED = -112;
const AUTH_FAILED = -115;

/** How long a server may take to open a session or to find it again, in milliseconds. */
const WELCOME_MS = 2000;

/** Longer answers are not of ZooKeeper: other protocols begin with letters. */
const MAX_ANSWER_BYTES = 0x1000_0000;

/** A session at ZooKeeper, with the connection that carries it at the time. */
export class Connection {
  readonly #client: Client;
  readonly #library: ZooKeeperPackage;
  readonly #isOwner: boolean;
  readonly #over = new AbortController();

  constructor({ library, servers, user, ttlMs, isOwner, report }: ConnectionOptions) {
    const client = library.createClient(servers, { sessionTimeout: ttlMs, spinDelay: 200 }); // it takes a random part
    this.#client = client;
    this.#library = library;
    this.#isOwner = isOwner;
    client.setMaxListeners(0); // each call that waits for a connection is one
    if (user !== null) client.addAuthInfo('digest', Buffer.from(`${user.name}:${user.password}`));
    if (isOwner) client.connectionManager.onSocketTimeout = () => {}; // it would send pings
    guardReading(client.connectionManager, () => this.#end(wrongServerError(servers)), report);
    hurryWelcome(client.connectionManager, () => this.#isConnected);
    client.on('state', (state: object) => {
      if (state === library.State.EXPIRED) this.#end(this.#error(SESSION_EXPIRED));
      if (state === library.State.AUTH_FAILED) this.#end(this.#error(AUTH_FAILED));
    });
    client.connect();
  }

  /** Aborts when the session is over, with the error that says why. */
  get over(): AbortSignal {
    return this.#over.signal;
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
        else reject(this.#error(error.code, error));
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
    this.#end(this.#error(SESSION_EXPIRED));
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

  #error(code: unknown, cause?: Failure): QuorateError {
    if (code === NO_PERMISSION || code === AUTH_FAILED) {
      const remedy = 'check username and password, and who may use the nodes below root';
      return new QuorateError('unauthorized', `ZooKeeper refuses the request; ${remedy}`, { cause });
    }
    if (code === SESSION_EXPIRED && this.#isOwner) return new SessionLostError('ZooKeeper has ended it', { cause });
    const why = code === SESSION_EXPIRED ? 'the connection was lost for long' : reasonOf(cause);
    return unavailableError('ZooKeeper', why, { cause });
  }
}

/** Ends a connection at bytes that are not of ZooKeeper, and at answers that the package does not know: it throws where no caller can catch it. */
function guardReading(manager: ConnectionManager, onWrongServer: () => void, report: Report): void {
  const read = manager.onSocketData;
  manager.onSocketData = function (this: ConnectionManager, data: Buffer): void {
    const begins = this.pendingBuffer === null && data.length >= 4;
    if (begins && data.readUInt32BE(0) > MAX_ANSWER_BYTES) return onWrongServer();
    try {
      read.call(this, data);
    } catch (cause) {
      this.socket?.destroy();
      report(unavailableError('ZooKeeper', `its driver failed at an answer: ${reasonOf(cause)}`, { cause }));
    }
  };
}

/** Ends a connection that gets no session: a server that is just starting takes it and never answers, and the package would wait for ever. */
function hurryWelcome(manager: ConnectionManager, isConnected: () => boolean): void {
  const begin = manager.onSocketConnected;
  manager.onSocketConnected = function (this: ConnectionManager): void {
    const { socket } = this;
    begin.call(this);
    socket?.setTimeout(WELCOME_MS, () => void (isConnected() || socket.destroy()));
  };
}

function wrongServerError(servers: string): QuorateError {
  const remedy = 'check the servers: ZooKeeper takes clients at port 2181 by default, without TLS';
  return new QuorateError('wrong-server', `one of ${servers} is not ZooKeeper; ${remedy}`);
}
