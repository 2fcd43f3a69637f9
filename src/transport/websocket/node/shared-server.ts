/**
 * Lets WebSocket transports listen on an HTTP server that the user owns, each on its own path, without disturbing the
 * server's other traffic.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { sharedSymbol } from '../../../core/copies.ts';
import { QuorateError } from '../../../core/errors.ts';

/** Accepts or refuses a WebSocket upgrade request. */
export type UpgradeHandler = (request: IncomingMessage, head: Buffer) => void;

/** The key of a server's {@link SharedServer}, which all transports on that server use. */
const SHARED_SERVER: unique symbol = /* @__PURE__ */ sharedSymbol('sharedServer') as never;

/**
 * Routes the upgrade requests for one path of a user's server to `handler`. Requests for unregistered paths are left to
 * other `upgrade` listeners; if there are none, one of the transports answers them.
 *
 * @returns a function that unregisters the handler
 * @throws QuorateError with code `address-in-use` if another transport has that path
 */
export function handleUpgrades(server: Server | SecureServer, path: string, handler: UpgradeHandler): () => void {
  const owner: typeof server & { readonly [SHARED_SERVER]?: SharedServer } = server;
  if (!Object.hasOwn(server, SHARED_SERVER))
    Object.defineProperty(server, SHARED_SERVER, { value: new SharedServer(server) });
  return owner[SHARED_SERVER]!.add(path, handler);
}

/** The hook with which a server decides whether to upgrade a request. `@types/node` declares it only as an option. */
interface UpgradeHook {
  shouldUpgradeCallback: (request: IncomingMessage) => boolean;
}

class SharedServer {
  readonly #server: (Server | SecureServer) & UpgradeHook;
  readonly #handlers = new Map<string, UpgradeHandler>();
  #previousHook: UpgradeHook['shouldUpgradeCallback'] | undefined;

  constructor(server: Server | SecureServer) {
    this.#server = server as typeof server & UpgradeHook;
  }

  add(path: string, handler: UpgradeHandler): () => void {
    if (this.#handlers.has(path)) {
      const remedy = 'close that transport first, or choose another listen.path';
      throw new QuorateError('address-in-use', `a transport listens on ${path} of this server already; ${remedy}`);
    }
    if (this.#handlers.size === 0) this.#listen();
    this.#handlers.set(path, handler);
    return () => {
      if (this.#handlers.get(path) !== handler) return;
      this.#handlers.delete(path);
      if (this.#handlers.size === 0) this.#stop();
    };
  }

  #listen(): void {
    this.#server.on('upgrade', this.#upgrade);
    this.#previousHook = this.#server.shouldUpgradeCallback;
    this.#server.shouldUpgradeCallback = this.#shouldUpgrade;
  }

  #stop(): void {
    this.#server.off('upgrade', this.#upgrade);
    if (this.#server.shouldUpgradeCallback === this.#shouldUpgrade)
      this.#server.shouldUpgradeCallback = this.#previousHook!;
  }

  /**
   * Declines upgrades to protocols other than WebSocket, unless the user has an `upgrade` listener too. Some clients
   * always offer `h2c`, and the server then answers them as plain HTTP.
   */
  readonly #shouldUpgrade = (request: IncomingMessage): boolean =>
    (isWebSocket(request) || this.#server.listenerCount('upgrade') > 1) &&
    this.#previousHook!.call(this.#server, request);

  /**
   * Routes an upgrade request to the handler for its path. Ignores the stream argument in favor of `request.socket`,
   * because Node.js passes a different stream while the request body is incomplete.
   */
  readonly #upgrade = (request: IncomingMessage, _stream: Duplex, head: Buffer): void => {
    const handler = this.#handlers.get(pathOf(request));
    if (isWebSocket(request) && handler !== undefined) handler(request, head);
    else if (this.#server.listenerCount('upgrade') === 1) [...this.#handlers.values()][0]!(request, head);
  };
}

function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

/** The path that a request is for. */
export function pathOf({ url = '/' }: IncomingMessage): string {
  return url.split('?', 1)[0]!;
}
