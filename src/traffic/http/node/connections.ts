import type { ConnectionOptions } from 'node:tls';
import type { Clock } from '../../../base/core/clock.js';
import { Deadlines } from '../../../base/waiting/index.js';
import type { Server } from '../server.js';
import { Connection, type ConnectionOwner, type Target } from './connection.js';

/** A second less than Node.js, Apache and others keep connections open that nobody uses. */
const IDLE_MS = 4000;

/** The most connections that wait for another request, at one server. */
const MAX_IDLE = 1000;

/** The connections that nobody uses, of all servers, and when each is closed. */
interface Idle {
  readonly until: Map<Connection, number>;
  readonly deadlines: Deadlines<Connection>;
}

/** The connections to all servers. One that has done its work waits for another request for a while. */
export class Connections {
  readonly #clock: Clock;
  readonly #tls: ConnectionOptions;
  readonly #servers = new WeakMap<Server, ServerConnections>();
  readonly #idle: Idle;

  constructor(clock: Clock, tls: ConnectionOptions = {}) {
    this.#clock = clock;
    this.#tls = tls;
    const until = new Map<Connection, number>();
    const deadlines = new Deadlines<Connection>({
      clock,
      count: () => until.size,
      isOpen: (connection, deadline) => until.get(connection) === deadline,
      expire: (connection) => connection.abandon(),
    });
    this.#idle = { until, deadlines };
  }

  /** A connection to a server: the one that was used last, or a new one. */
  take(server: Server): Connection {
    let connections = this.#servers.get(server);
    if (connections === undefined) {
      connections = new ServerConnections(targetOf(server.url, this.#tls), this.#clock, this.#idle);
      this.#servers.set(server, connections);
    }
    return connections.take();
  }

  /** A new connection to a server, for what lasts. */
  open({ url }: Server): Connection {
    const owner = { released: (connection: Connection) => connection.abandon(), closed: () => {} };
    return new Connection(targetOf(url, this.#tls), owner, () => this.#clock.now());
  }

  /** Closes the connections that nobody uses. */
  closeIdle(): void {
    this.#idle.deadlines.close();
    for (const connection of this.#idle.until.keys()) connection.abandon();
  }
}

class ServerConnections implements ConnectionOwner {
  readonly #target: Target;
  readonly #now: () => number;
  readonly #all: Idle;
  /** The one that was used last is taken first, so that those which are too many end. */
  readonly #idle: Connection[] = [];

  constructor(target: Target, clock: Clock, all: Idle) {
    this.#target = target;
    this.#now = () => clock.now();
    this.#all = all;
  }

  take(): Connection {
    for (let connection = this.#idle.pop(); connection !== undefined; connection = this.#idle.pop()) {
      this.#all.until.delete(connection);
      if (connection.openUntil === Infinity || this.#now() < connection.openUntil) return connection;
      connection.abandon();
    }
    return new Connection(this.#target, this, this.#now);
  }

  released(connection: Connection): void {
    if (this.#idle.length >= MAX_IDLE) return connection.abandon();
    this.#idle.push(connection);
    const deadline = this.#now() + IDLE_MS;
    this.#all.until.set(connection, deadline);
    this.#all.deadlines.add(connection, deadline);
  }

  closed(connection: Connection): void {
    const place = this.#idle.lastIndexOf(connection);
    if (place === -1) return;
    this.#idle.splice(place, 1);
    this.#all.until.delete(connection);
  }
}

/** Where a URL leads. */
export function targetOf(url: string, tls: ConnectionOptions = {}): Target {
  const { protocol, hostname, port } = new URL(url);
  const isSecure = protocol === 'https:';
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port) || (isSecure ? 443 : 80),
    tls: isSecure ? tls : undefined,
  };
}
