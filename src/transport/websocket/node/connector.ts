import type { NodeId } from '../../../core/node-id.ts';
import type { ByteStream } from '../../stream/byte-stream.ts';
import { attemptTimeoutOption } from '../../tcp/dial-steps.ts';
import type { SecureConnector } from '../../tcp/secure-node.ts';
import { sharedLookup } from '../../tcp/shared-lookup.ts';
import type { CheckedTls } from '../../tcp/tls-options.ts';
import { checkUrl } from '../address.ts';
import { dialPlatform } from '../platform-stream.ts';
import type { Acceptor } from './acceptor.ts';
import { WS_OPTIONS, type Ws } from './load-ws.ts';
import { checkSecureUrl, type CheckedWebSocketOptions } from './options.ts';
import { WsStream } from './ws-stream.ts';

/** Skips the host name check: addresses change, so the handshake checks the certificate against the node id. */
const SKIP_HOSTNAME_CHECK = { rejectUnauthorized: true, checkServerIdentity: () => undefined };

/** Dials with the `ws` package, and accepts connections through an {@link Acceptor}. */
export class WebSocketConnector implements SecureConnector {
  readonly address: string | null;
  readonly #options: CheckedWebSocketOptions;
  readonly #ws: Ws;
  readonly #acceptor: Acceptor | null;
  readonly #lookup = sharedLookup();
  #tls: CheckedTls | null;

  /** @param acceptor - must already be listening; `null` for a client */
  constructor(options: CheckedWebSocketOptions, ws: Ws, acceptor: Acceptor | null) {
    this.#options = options;
    this.#ws = ws;
    this.#acceptor = acceptor;
    this.#tls = options.tls;
    this.address = acceptor?.address ?? null;
  }

  checkAddress(option: string, address: unknown): string {
    return this.#tls === null ? checkUrl(option, address) : checkSecureUrl(option, address);
  }

  renew(tls: CheckedTls): void {
    this.#tls = tls;
    this.#acceptor?.renew(tls);
  }

  dial(url: string, _id: NodeId, timeoutMs: number): ByteStream {
    const { WebSocket, keepAliveMs } = this.#options;
    const tls = this.#tls;
    if (WebSocket !== null) return dialPlatform(WebSocket, url);
    const secured = tls === null ? {} : { ...tls.context, ...SKIP_HOSTNAME_CHECK };
    const ws = new this.#ws.WebSocket(url, {
      ...WS_OPTIONS,
      ...attemptTimeoutOption(timeoutMs),
      ...secured,
      lookup: this.#lookup,
      finishRequest: (request) =>
        request.once('socket', (socket) => stream.steps.watch(socket, request.host, 'the WebSocket upgrade')).end(),
    });
    const stream = new WsStream(ws, null, { remote: url, host: url, keepAliveMs, certified: tls !== null });
    return stream;
  }

  listen(accept: (stream: ByteStream) => void, failed: (error: Error) => void): void {
    this.#acceptor?.listen(accept, failed);
  }

  async close(): Promise<void> {
    this.#lookup.close();
    await this.#acceptor?.close();
  }
}
