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
import { SmallServer } from '../health/node/small-server.js';

/** An answer, read to its end. */
export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly message: IncomingMessage;
}

/** A proxy that listens on a port of its own, and what a client does to it. */
export class ProxyBench {
  readonly proxy: ReverseProxy;
  readonly port: number;
  /** What `onError` heard. */
  readonly errors: unknown[];

  readonly server: Server;

  private constructor(proxy: ReverseProxy, server: Server, errors: unknown[]) {
    this.proxy = proxy;
    this.server = server;
    this.port = (server.address() as AddressInfo).port;
    this.errors = errors;
  }

  /** @param servers - real ones, or names of what may not listen */
  static async start(
    servers: readonly (SmallServer | string)[],
    options: Partial<ReverseProxyOptions> = {},
    serverOptions: ServerOptions = {},
  ): Promise<ProxyBench> {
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
    return new ProxyBench(proxy, server, errors);
  }

  /** The same with one server that answers so. */
  static async before(answer: RequestListener, options: Partial<ReverseProxyOptions> = {}): Promise<ProxyBench> {
    return await ProxyBench.start([await SmallServer.http(answer)], options);
  }

  /** A request that is not ended yet. */
  open(options: RequestOptions = {}): ClientRequest {
    return send({ host: '127.0.0.1', port: this.port, agent: false, ...options });
  }

  async ask(options: RequestOptions = {}, body?: string | Buffer): Promise<Answer> {
    const request = this.open(options);
    request.end(body);
    return await answerTo(request);
  }

  /** A connection for bytes that no client writes. */
  async raw(text: string): Promise<string> {
    const socket = this.connect();
    socket.write(text, 'latin1');
    return (await socket.toArray()).join('');
  }

  /** Takes no more clients. Resolves when the connections of all have ended. */
  async ended(): Promise<void> {
    this.server.close();
    await once(this.server, 'close');
  }

  /** Resolves when a count has not changed for fifty requests: buffers of the system can make it stand still for a few. */
  async untilStill(count: () => number): Promise<void> {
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

export async function answerTo(request: ClientRequest): Promise<Answer> {
  const [message] = (await once(request, 'response')) as [IncomingMessage];
  const body = Buffer.concat((await message.toArray()) as Buffer[]).toString('latin1');
  return { status: message.statusCode!, headers: message.headers, body, message };
}

/** A server that answers each request with these bytes. */
export function saying(text: string): Promise<SmallServer> {
  return SmallServer.tcp((socket) => void socket.on('data', () => socket.write(text, 'latin1')));
}

/** The bytes of a text in UTF-8, as `node:http` shows them. */
export function utf8(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Has the program do something with each request before the proxy gets it. */
export function prepare(
  bench: ProxyBench,
  step: (request: IncomingMessage, response: ServerResponse) => unknown,
): void {
  bench.server.removeAllListeners('request').on('request', (request: IncomingMessage, response: ServerResponse) => {
    void Promise.resolve(step(request, response)).then(() => bench.proxy(request, response));
  });
}

export async function headOf(bench: ProxyBench): Promise<IncomingMessage> {
  const [message] = (await once(bench.open().end(), 'response')) as [IncomingMessage];
  return message.on('error', () => {});
}
