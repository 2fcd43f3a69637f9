/** The reverse proxy's request to one upstream server, and the events that it reports while the response arrives. */
import { request, type ClientRequest, type IncomingMessage, type InformationEvent } from 'node:http';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { soon } from '../../../core/waiting/index.ts';
import type { ServerAgent } from './agents.ts';
import type { HeaderFields } from './fields.ts';
import type { Flushable } from './outgoing.ts';
import type { RequestHead } from './request.ts';
import { parseResponseHead, type ResponseHead } from './response-head.ts';

/** Receives the events of an {@link UpstreamCall}. `onEnd`, `onFailure` and `onUpgrade` are final. */
export interface CallListener {
  /** The connection is open, so the request can be written. */
  onReady(call: UpstreamCall): void;
  /** The server sent an informational (1xx) response. */
  onInformation?(information: InformationEvent): void;
  /** The response headers have arrived. The listener must call `pipeBody` or `abandon`. */
  onAnswer(head: ResponseHead, response: IncomingMessage): void;
  /** The server switched protocols. `initialData` holds the first bytes of the new protocol. */
  onUpgrade?(head: ResponseHead, response: IncomingMessage, socket: Socket, initialData: Buffer): void;
  /** A chunk of the body was forwarded, and more is expected. */
  onProgress(): void;
  /** The response is complete. `lastChunk` is the part of the body that has not been forwarded yet. */
  onEnd(lastChunk: Buffer | null, trailers: HeaderFields): void;
  /** The call failed before the response was complete. */
  onFailure(error: Error): void;
}

/** Writing this empty buffer flushes pending headers. `flushHeaders` would corrupt non-ASCII bytes. */
export const NO_BYTES = Buffer.alloc(0);

/** One request from the proxy to one server, sent with the `node:http` client. */
export class UpstreamCall {
  readonly outgoing: ClientRequest;
  /** Whether the server may have seen any of the request. Nothing is written until the connection is open. */
  isSent = false;
  /** Whether the response headers exceed `maxHeaderBytes`. The same error is then expected from any other server. */
  isTooLarge = false;
  readonly #agent: ServerAgent;
  readonly #hopFields: HeaderFields;
  #listener: CallListener | undefined;
  #response: IncomingMessage | undefined;

  constructor(agent: ServerAgent, { method, path, fields, hopFields }: RequestHead, listener: CallListener) {
    const { address, settings } = agent;
    this.#agent = agent;
    this.#hopFields = hopFields;
    this.#listener = listener;
    this.outgoing = request({
      agent,
      host: address.host,
      port: address.port,
      method,
      path,
      headers: fields,
      maxHeaderSize: settings.maxHeaderBytes,
      insecureHTTPParser: false, // even if the process runs with --insecure-http-parser
    });
    this.outgoing.maxHeadersCount = 0; // otherwise headers beyond 1,000 are silently dropped
    this.outgoing
      .on('information', (information) => this.#listener?.onInformation?.(information))
      .on('response', (response) => this.#onResponse(response))
      .on('upgrade', (response, socket, initialData) => this.#onUpgrade(response, socket, initialData))
      .on('error', (error) => this.#onDisconnect(error))
      .on('close', () => this.#onDisconnect());
  }

  /**
   * Calls the listener once the request can be written.
   *
   * @param checkForClose - whether to handle pending input before reusing a keep-alive connection, in case the server
   * has closed it
   */
  begin(checkForClose: boolean): void {
    const { outgoing } = this;
    const { readyEvent, settings } = this.#agent;
    if (!outgoing.reusedSocket) outgoing.once('socket', (socket) => socket.once(readyEvent, () => this.#onReady()));
    // Wait two event loop turns, to notice if the server has closed the connection. With `Expect` this is pointless,
    // because Node.js has already sent the headers.
    else if (checkForClose && !this.#hopFields.includes('expect'))
      soon(settings.clock, () => soon(settings.clock, () => this.#onReady()));
    else this.#onReady();
  }

  #onReady(): void {
    if (this.#listener === undefined) return;
    this.isSent = true;
    this.#listener.onReady(this);
  }

  /** Whether the call failed only because the server had already closed the keep-alive connection. */
  get wasStale(): boolean {
    return this.outgoing.reusedSocket && !this.isSent;
  }

  /** Whether the response is paused until the client reads more. */
  get isPaused(): boolean {
    return this.#response?.isPaused() === true;
  }

  /**
   * Whether the call is waiting for more of the request body: the client has not sent all of it, and the part received
   * so far was forwarded to the server.
   */
  get awaitsRequestBody(): boolean {
    return this.isSent && !this.outgoing.writableEnded && this.outgoing.writableLength === 0;
  }

  #onResponse(response: IncomingMessage): void {
    if (!this.isSent || response.statusCode === 101) return this.fail(unsolicitedError());
    const head = parseResponseHead(response);
    if (head.invalidReason !== undefined) return this.fail(new MalformedError(`the answer has ${head.invalidReason}`));
    this.#response = response;
    this.#agent.keepAliveHint = head.keepAlive;
    this.#listener?.onAnswer(head, response);
  }

  #onUpgrade(response: IncomingMessage, socket: Socket, initialData: Buffer): void {
    const listener = this.#listener;
    const head = parseResponseHead(response);
    if (head.invalidReason !== undefined) return this.fail(new MalformedError(`the answer has ${head.invalidReason}`));
    if (listener?.onUpgrade === undefined || !this.isSent || !this.#hopFields.includes('upgrade'))
      return this.fail(unsolicitedError());
    this.#listener = undefined;
    listener.onUpgrade(head, response, socket, initialData);
  }

  /** Streams the response body to the client, no faster than the client reads. */
  pipeBody(client: Writable & Flushable): void {
    const response = this.#response!;
    // By the next tick, the parser has consumed the data that arrived with the headers, which is usually the whole
    // body.
    process.nextTick(() => {
      if (this.#listener === undefined) return;
      const lastChunk = response.complete ? (response.read(response.readableLength) as Buffer | null) : null;
      response.on('end', () => this.#onEnd(lastChunk));
      if (response.complete) return void response.read(); // triggers `end`
      const forward = (data: Buffer): void => {
        this.#listener?.onProgress();
        if (!client.write(data)) response.pause();
        client.flush?.();
      };
      client.on('drain', () => response.resume());
      response.on('data', forward);
      forward(NO_BYTES);
    });
  }

  #onEnd(lastChunk: Buffer | null): void {
    const listener = this.#listener;
    this.#listener = undefined;
    if (!this.outgoing.writableFinished) this.outgoing.destroy(); // the server would wait for the rest of the request
    // Node.js has already returned the connection to the keep-alive pool. A late `finish` event would add it again.
    this.outgoing.removeAllListeners('finish');
    listener?.onEnd(lastChunk, this.#response!.rawTrailers);
  }

  #onDisconnect(error?: NodeJS.ErrnoException): void {
    if (this.#listener === undefined || this.#response?.complete === true) return;
    const { code = '', syscall } = error ?? {};
    this.isTooLarge = code === 'HPE_HEADER_OVERFLOW';
    if (this.isTooLarge) {
      const limit = this.#agent.settings.maxHeaderBytes;
      this.fail(new MalformedError(`the response headers have more than ${limit} bytes; raise maxHeaderBytes`));
    } else if (code.startsWith('HPE_')) {
      this.fail(new MalformedError(`the answer is not valid HTTP/1.1 (${error!.message})`, { cause: error }));
    } else if (error === undefined || (this.isSent && code === 'ECONNRESET' && syscall === undefined)) {
      this.fail(new ConnectionLostError());
    } else this.fail(error);
  }

  /** Closes the connection, and reports the error to the listener. */
  fail(error: Error): void {
    const listener = this.#listener;
    this.abandon();
    listener?.onFailure(error);
  }

  /** Closes the connection, because the response is no longer needed. */
  abandon(): void {
    this.#listener = undefined;
    this.outgoing.destroy();
    this.outgoing.socket?.destroy(); // even if the response has just ended
  }
}

function unsolicitedError(): MalformedError {
  return new MalformedError('the server sent a response or a protocol upgrade that was not requested');
}

/** The connection closed before the response was complete. Code `connection-lost`. */
class ConnectionLostError extends QuorateError {
  static override get name(): string {
    return 'ConnectionLostError';
  }

  constructor() {
    super('connection-lost', 'the connection was closed before the answer was complete', { outcome: 'unknown' });
  }
}
