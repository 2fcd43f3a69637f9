import type { IncomingMessage, Server } from 'node:http';
import { Server as SecureServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { QuorateError } from '../../../../base/core/errors.js';

/** Takes a request to upgrade to WebSocket, or refuses it. */
export type TakeUpgrade = (request: IncomingMessage, head: Buffer) => void;

/** The servers that were given to transports, for all transports of this process. */
const shared = new WeakMap<Server | SecureServer, SharedServer>();

/**
 * Hands over the requests on one path of a server that serves other things, too. Those for paths that nobody takes go to one of the
 * transports there, so that they are answered; other programs that listen to upgrades come before that.
 *
 * @returns a function that ends it
 * @throws QuorateError with code `address-in-use` when another transport has that path
 */
export function takeUpgrades(server: Server | SecureServer, path: string, take: TakeUpgrade): () => void {
  const known = shared.get(server) ?? new SharedServer(server);
  shared.set(server, known);
  return known.add(path, take);
}

/** Later versions of Node ask whether a request becomes an upgrade. */
interface AskingServer {
  shouldUpgradeCallback?: (request: IncomingMessage) => boolean;
}

class SharedServer {
  readonly #server: (Server | SecureServer) & AskingServer;
  readonly #takers = new Map<string, TakeUpgrade>();
  #former: AskingServer['shouldUpgradeCallback'];

  constructor(server: Server | SecureServer) {
    this.#server = server;
  }

  add(path: string, take: TakeUpgrade): () => void {
    if (this.#takers.has(path)) {
      const remedy = 'close that transport first, or choose another listen.path';
      throw new QuorateError('address-in-use', `a transport listens on ${path} of this server already; ${remedy}`);
    }
    if (this.#takers.size === 0) this.#listen();
    this.#takers.set(path, take);
    return () => {
      if (this.#takers.get(path) !== take) return;
      this.#takers.delete(path);
      if (this.#takers.size === 0) this.#stop();
    };
  }

  #listen(): void {
    this.#server.on('upgrade', this.#upgrade);
    this.#former = this.#server.shouldUpgradeCallback;
    if (this.#former !== undefined) this.#server.shouldUpgradeCallback = this.#shouldUpgrade;
  }

  #stop(): void {
    this.#server.off('upgrade', this.#upgrade);
    if (this.#server.shouldUpgradeCallback === this.#shouldUpgrade) this.#server.shouldUpgradeCallback = this.#former!;
  }

  readonly #shouldUpgrade = (request: IncomingMessage): boolean =>
    (isWebSocket(request) || this.#server.listenerCount('upgrade') > 1) && this.#former!.call(this.#server, request);

  /**
   * Uses the socket of the request: what comes with the event is another stream in later versions of Node while the body
   * of the request is not complete.
   */
  readonly #upgrade = (request: IncomingMessage, _stream: Duplex, head: Buffer): void => {
    const taker = this.#takers.get(pathOf(request));
    if (isWebSocket(request) && taker !== undefined) taker(request, head);
    else if (this.#server.listenerCount('upgrade') > 1) return;
    else if (isWebSocket(request)) [...this.#takers.values()][0]!(request, head);
    else serveWithoutUpgrade(this.#server, request, head);
  };
}

/**
 * Has the server see a request again without the wish to upgrade, as some clients send with each one (`h2c`). A server may ignore it
 * (RFC 9110, section 7.8), and Node does while nobody listens to upgrades. For versions of Node that do not ask before.
 */
function serveWithoutUpgrade(server: Server | SecureServer, request: IncomingMessage, head: Buffer): void {
  const { method, url, httpVersion, rawHeaders, socket } = request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    if (!/^(upgrade|http2-settings)$/i.test(rawHeaders[at]!)) lines.push(`${rawHeaders[at]}: ${rawHeaders[at + 1]}`);
  }
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit(server instanceof SecureServer ? 'secureConnection' : 'connection', socket);
}

function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

/** The path that a request is for. */
export function pathOf({ url = '/' }: IncomingMessage): string {
  return url.split('?', 1)[0]!;
}
