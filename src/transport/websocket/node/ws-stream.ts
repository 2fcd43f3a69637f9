import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';
import type { ByteStream, ByteStreamListener, PeerCertificate, StreamRefusal } from '../../stream/byte-stream.ts';
import { peerCertificate, refusalByTls } from '../../tcp/certificate.ts';
import { DialSteps } from '../../tcp/dial-steps.ts';
import { keepAlive } from '../../tcp/socket-stream.ts';
import { sendInParts } from '../message.ts';

/** The largest WebSocket control frame. A proxy may send such frames, so they do not show that the peer is alive. */
const MAX_CONTROL_BYTES = 131;

/** Options of {@link WsStream}. */
export interface WsStreamOptions {
  /** The remote address, for logs and error messages. */
  readonly remote: string;
  readonly host: string;
  /** The idle time before TCP keep-alive probes start; 0 disables them. */
  readonly keepAliveMs: number;
  /** Whether the other side must show a certificate. */
  readonly certified: boolean;
}

/** A WebSocket of the package `ws` as a {@link ByteStream}. */
export class WsStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  readonly steps = new DialSteps();
  readonly #ws: WebSocket;
  readonly #options: WsStreamOptions;
  #certificate: PeerCertificate | null = null;
  #socket: Socket | null = null;
  #error: Error | null = null;
  #refusal: StreamRefusal | undefined;

  /** @param socket - the underlying socket; `null` for a dialed WebSocket that is still connecting */
  constructor(ws: WebSocket, socket: Socket | null, options: WsStreamOptions) {
    this.#ws = ws;
    this.#options = options;
    this.remote = options.remote;
    this.host = options.host;
    ws.on('error', (error) => {
      this.#error = error;
      ws.terminate(); // skip the close handshake; `close` still follows
    });
    if (socket === null) ws.once('upgrade', (response) => this.#attachSocket(response.socket));
    else this.#attachSocket(socket);
  }

  get isTls(): boolean {
    return this.#socket instanceof TLSSocket;
  }

  get certificate(): PeerCertificate | null {
    return this.#certificate;
  }

  begin(listener: ByteStreamListener): void {
    const ws = this.#ws;
    this.steps.listener = listener;
    ws.once('open', () => listener.connected());
    if (this.#socket === null) ws.once('open', () => this.#reportPartialData(listener));
    else this.#reportPartialData(listener);
    ws.on('message', (data: Buffer, isBinary: boolean) => {
      if (isBinary) return listener.data(data);
      this.#refusal ??= { reason: 'malformed', detail: 'it sent a message that is not binary' };
      ws.terminate();
    });
    ws.once('close', () => listener.closed(this.#error, this.#refusal ?? refusalOf(this.#error)));
  }

  write(bytes: Uint8Array, written: () => void): void {
    const ws = this.#ws;
    if (ws.readyState !== ws.OPEN) return;
    const sent = (error?: Error | null): void => {
      if (!error) written();
    };
    sendInParts(bytes, (part, last) => (last ? ws.send(part, sent) : ws.send(part)));
  }

  end(): void {
    this.#ws.close(1000);
  }

  destroy(): void {
    this.#ws.terminate();
  }

  /**
   * Tells the listener when part of a WebSocket message arrives. On a slow link, a whole message can take so long that
   * the peer would otherwise be considered dead.
   */
  #reportPartialData(listener: ByteStreamListener): void {
    if (!this.#socket?.listenerCount('data')) return; // a built-in `ws`, as on Bun, does not read from this socket
    let hasDelivered = false;
    this.#ws.on('message', () => (hasDelivered = true));
    this.#socket.on('data', ({ length }: Uint8Array) => {
      if (!hasDelivered && length > MAX_CONTROL_BYTES) listener.partialData?.();
      hasDelivered = false;
    });
  }

  #attachSocket(socket: Socket): void {
    this.#socket = socket;
    const { keepAliveMs, certified: requiresCertificate } = this.#options;
    keepAlive(socket, keepAliveMs);
    if (!requiresCertificate) return;
    // Read it now: `ws` delivers buffered messages after the socket has closed, when the certificate is gone.
    if (socket instanceof TLSSocket) this.#certificate = peerCertificate(socket);
    else this.#certificate = { names: { ids: [], hosts: [] }, problem: 'it came without TLS' };
  }
}

/** Converts a WebSocket or TLS protocol error into a refusal. */
function refusalOf(error: (Error & { readonly code?: string }) | null): StreamRefusal | undefined {
  if (error?.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') {
    return { reason: 'bad-frame-length', detail: 'it sent a message that is too large' };
  }
  if (error?.code?.startsWith('WS_ERR_') === true) return { reason: 'malformed', detail: error.message };
  return refusalByTls(error);
}
