import { once } from 'node:events';
import {
  createServer,
  request as send,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { reverseProxy, type ReverseProxy, type ReverseProxyOptions } from 'quorate/http/node';
import { SmallServer } from '../health/node/small-server.ts';

/** A fully read response. */
export interface ProxyResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly message: IncomingMessage;
}

/** A reverse proxy on its own port, with helpers that act as its client. */
export class ProxyFixture {
  readonly proxy: ReverseProxy;
  readonly port: number;
  /** The errors passed to `onError`. */
  readonly errors: unknown[];

  readonly server: Server;

  private constructor(proxy: ReverseProxy, server: Server, errors: unknown[]) {
    this.proxy = proxy;
    this.server = server;
    this.port = (server.address() as AddressInfo).port;
    this.errors = errors;
  }

  /** @param servers - running servers, or addresses on which nothing needs to listen */
  static async start(
    servers: readonly (SmallServer | string)[],
    options: Partial<ReverseProxyOptions> = {},
    serverOptions: ServerOptions = {},
  ): Promise<ProxyFixture> {
    const errors: unknown[] = [];
    const proxy = reverseProxy({
      servers: servers.map((server) => (typeof server === 'string' ? server : server.node)),
      random: () => 0,
      onError: (error) => errors.push(error),
      ...options,
    });
    const server = createServer(serverOptions, proxy).on('upgrade', proxy.upgrade).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(async () => {
      server.close();
      server.closeAllConnections();
      await proxy.close();
    });
    return new ProxyFixture(proxy, server, errors);
  }

  /** Starts a proxy in front of one server with this request listener. */
  static async inFrontOf(answer: RequestListener, options: Partial<ReverseProxyOptions> = {}): Promise<ProxyFixture> {
    return await ProxyFixture.start([await SmallServer.http(answer)], options);
  }

  /** Opens a request without ending it. */
  open(options: RequestOptions = {}): ClientRequest {
    return send({ host: '127.0.0.1', port: this.port, agent: false, ...options });
  }

  async ask(options: RequestOptions = {}, body?: string | Buffer): Promise<ProxyResponse> {
    const request = this.open(options);
    request.end(body);
    return await answerTo(request);
  }

  /** Sends raw bytes, and returns everything received until the connection closes. */
  async raw(text: string): Promise<string> {
    const socket = this.connect();
    socket.write(text, 'latin1');
    return (await socket.toArray()).join('');
  }

  /** Stops accepting clients, and resolves once all connections have closed. */
  async ended(): Promise<void> {
    this.server.close();
    await once(this.server, 'close');
  }

  /** Resolves once `count` has stayed the same for fifty requests. Kernel buffering can stall it for a few. */
  async untilStable(count: () => number): Promise<void> {
    for (let still = 0; still < 50;) {
      const before = count();
      await this.ask({ method: 'HEAD' });
      still = count() === before ? still + 1 : 0;
    }
  }

  connect(): Socket {
    return connect(this.port, '127.0.0.1').setEncoding('latin1');
  }
}

export async function answerTo(request: ClientRequest): Promise<ProxyResponse> {
  const [message] = (await once(request, 'response')) as [IncomingMessage];
  const body = Buffer.concat((await message.toArray()) as Buffer[]).toString('latin1');
  return { status: message.statusCode!, headers: message.headers, body, message };
}

/** A server that answers each request with these bytes. */
export function serveRaw(text: string): Promise<SmallServer> {
  return SmallServer.tcp((socket) => void socket.on('data', () => socket.write(text, 'latin1')));
}

/** A string's UTF-8 bytes decoded as Latin-1, which is how `node:http` exposes headers. */
export function utf8(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Runs `step` on each request before the proxy receives it. */
export function useMiddleware(
  bench: ProxyFixture,
  step: (request: IncomingMessage, response: ServerResponse) => unknown,
): void {
  bench.server.removeAllListeners('request').on('request', (request: IncomingMessage, response: ServerResponse) => {
    void Promise.resolve(step(request, response)).then(() => bench.proxy(request, response));
  });
}

export async function headOf(bench: ProxyFixture): Promise<IncomingMessage> {
  const [message] = (await once(bench.open().end(), 'response')) as [IncomingMessage];
  return message.on('error', () => {});
}
