import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { NodeSide } from './node-side.ts';
import type { NodeStatus, ControlCommand, WebSocketSettings } from './settings.ts';

const PAGE = '<!doctype html><title>quorate</title>';

/**
 * Serves an empty page on a free loopback port (a secure context, so Web Crypto is available), and runs the nodes that
 * the page dials.
 */
export class Site {
  readonly settings: WebSocketSettings;
  readonly #server: Server;
  readonly #nodes: NodeSide;

  private constructor(server: Server, origin: string, nodes: NodeSide) {
    this.#server = server;
    this.#nodes = nodes;
    this.settings = { origin, address: nodes.address, addressWithoutPages: nodes.addressWithoutPages };
    server.on('request', (request, response) => void this.#answer(request, response));
  }

  static async open(): Promise<Site> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return new Site(server, origin, await NodeSide.open(origin));
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await Promise.all([closed, this.#nodes.close()]);
  }

  async #answer({ method, url }: IncomingMessage, response: ServerResponse): Promise<void> {
    if (method === 'GET') {
      response.writeHead(200, { 'content-type': 'text/html' }).end(PAGE);
      return;
    }
    try {
      const status = await this.#execute(url!.slice(1) as ControlCommand);
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(status));
    } catch (error) {
      response.writeHead(500).end(String(error));
    }
  }

  async #execute(command: ControlCommand): Promise<NodeStatus> {
    if (command === 'cut') this.#nodes.cut();
    if (command === 'restart') await this.#nodes.restart();
    return this.#nodes.status();
  }
}
