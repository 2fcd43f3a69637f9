import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { HttpRequest, RequestResult } from '../../balancer/index.js';
import type { CookiePick, CookieSessions } from '../../balancer/layers.js';
import { isShortage, MalformedError, QuorateError } from '../../core/index.js';
import { Attempts, type Repeatable } from '../attempts.js';
import type { ServerPool } from '../server-pool.js';
import type { Turn } from '../server.js';
import { Timed, type TimeLimit } from '../time-limit.js';
import type { Client } from './client.js';
import type { Connection, ConnectionUser } from './connection.js';
import type { Connections } from './connections.js';
import { requestBody, requestHead, type RequestBody } from './request-head.js';
import type { ResponseHead } from './response-head.js';
import { trailerLines, trailerPairs } from './trailers.js';
import { writeEarlyHints, writeResponseHead } from './write-response-head.js';

/** What a time limit can end. */
export abstract class Expiring extends Timed {
  abstract giveUp(error: Error): void;
}

/** What all exchanges of a proxy share. */
export interface ExchangeParts {
  readonly pool: ServerPool;
  /** Keeps clients at their servers by a cookie. */
  readonly sessions: CookieSessions<HttpRequest> | undefined;
  readonly connections: Connections;
  /** How long an answer may take to begin, and then each part of it to come. */
  readonly answers: TimeLimit<Expiring>;
  readonly bodies: TimeLimit<Expiring>;
  readonly clientOf: (request: IncomingMessage) => Client;
  readonly preserveHost: boolean;
  readonly forwarded: boolean;
  /** Whether clients are asked to leave. */
  isClosing: boolean;
  /** Answers for the servers, of which none has. */
  failed(request: IncomingMessage, response: ServerResponse, error: unknown): void;
  /** The same for a request to change to another protocol. */
  refused(request: IncomingMessage, socket: Duplex, error: unknown): void;
  /** An exchange is over, however it went. */
  ended(): void;
}

/** A request that has come, and can be sent to a server. */
interface Sendable extends HttpRequest {
  /** @param session - what becomes of the cookies, where these name the server */
  sendTo(turn: Turn, session: CookiePick | undefined): void;
}

/** Picks a server for a request, and has it sent there. The server is free again when that throws. */
export function sendFirst({ pool, sessions }: ExchangeParts, request: Sendable): void {
  let session: CookiePick | undefined;
  pool.budget.deposit();
  const turn =
    sessions === undefined
      ? pool.pick(request)
      : pool.turn({ pick: () => (session = sessions.pick(request)) }, request);
  try {
    request.sendTo(turn, session);
  } catch (error) {
    turn.done({ aborted: true });
    throw error;
  }
}

/** Bodies up to this size are written together with the head, as a text, which costs less than two pieces. */
const SMALL_BYTES = 4096;

/** A request of a client, and the answer of a server to it. */
export class Exchange extends Expiring implements ConnectionUser, Repeatable {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly #parts: ExchangeParts;
  readonly #body: RequestBody;
  /** What becomes of the cookies, where these name the server. */
  #session: CookiePick | undefined;
  #turn: Turn | undefined;
  #connection: Connection | undefined;
  #attempts: Attempts | undefined;
  /** When there is no time left for an answer to begin; known from the first attempt on. */
  #until: number | undefined = undefined;
  /** Whether some of the body was read, which is gone then. */
  #isBodyBegun = false;
  #isOver = false;

  /** @throws MalformedError; QuorateError when the program has read the body */
  constructor(request: IncomingMessage, response: ServerResponse, parts: ExchangeParts) {
    super();
    this.request = request;
    this.response = response;
    this.#parts = parts;
    this.#body = requestBody(request);
    if (this.#body === undefined || this.#body === 0) return;
    if (request.readableDidRead || request.readableEnded)
      throw new QuorateError(
        'invalid-option',
        'the body of the request was read already; call the proxy before any body parser',
      );
    request.pause(); // until there is a connection, also when the program listens to it
  }

  get url(): string {
    return this.request.url!;
  }

  get method(): string {
    return this.request.method!;
  }

  get headers(): IncomingMessage['headers'] {
    return this.request.headers;
  }

  get canRepeat(): boolean {
    return !this.#isBodyBegun;
  }

  /** Sends the request to a server. @throws NoServerError and others, when there is none; MalformedError */
  begin(): void {
    sendFirst(this.#parts, this);
    this.response.on('close', () => this.#clientLeft());
  }

  sendTo(turn: Turn, session: CookiePick | undefined): void {
    this.#session = session;
    this.#send(turn);
  }

  #send(turn: Turn): void {
    const { pool, connections, answers, clientOf, preserveHost, forwarded } = this.#parts;
    const head = requestHead(this.request, this.#body, {
      client: clientOf(this.request),
      host: turn.server.host,
      preserveHost,
      forwarded,
      cookie: this.#session?.forward,
    });
    const connection = connections.take(turn.server);
    this.#turn = turn;
    this.#connection = connection;
    const now = pool.clock.now();
    this.#until ??= now + pool.timeoutMs;
    answers.begin(this, pool.attemptMs(this, this.#attempts?.leftMs), now);
    connection.begin(this.method, head, this);
    if (this.#body === undefined || this.#body === 0) connection.sent();
    else if (connection.isConnected) this.#sendBody();
  }

  /** The body is read once there is a connection: until then another server can be asked. */
  #sendBody(): void {
    this.#isBodyBegun = true;
    this.#connection!.beginBody();
    this.request.on('data', (data: Buffer) => this.#bodyRead(data));
    this.request.on('end', () => this.#bodyEnded());
    this.request.resume();
  }

  #bodyRead(data: Buffer): void {
    const connection = this.#connection;
    if (connection === undefined) return; // the answer came before the end of the request; the rest is read and dropped
    const { socket } = connection;
    (this.response.headersSent ? this.#parts.bodies : this.#parts.answers).begin(this);
    if (this.#body === 'chunked') {
      socket.cork();
      socket.write(`${data.length.toString(16)}\r\n`, 'latin1');
      socket.write(data);
      socket.write('\r\n', 'latin1');
      socket.uncork();
    } else socket.write(data);
    if (socket.writableNeedDrain) this.request.pause();
  }

  #bodyEnded(): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    if (this.#body === 'chunked')
      connection.socket.write(`0\r\n${trailerLines(this.request.rawTrailers)}\r\n`, 'latin1');
    connection.sent();
  }

  onWritable(): void {
    if (this.#body === undefined || this.#body === 0) return;
    if (this.#isBodyBegun) this.request.resume();
    else this.#sendBody();
  }

  onInformation(head: ResponseHead): void {
    if (head.status === 103) writeEarlyHints(this.response, head); // a 100 was sent by Node.js when the request came
  }

  onUpgrade(): void {
    this.#connection!.destroy(new MalformedError('the server changes to another protocol, which nobody asked for'));
  }

  onHead(head: ResponseHead): void {
    const turn = this.#turn!;
    const { status } = head;
    if (status >= 502 && status <= 504) {
      this.#attempts ??= new Attempts(this.#parts.pool, this, this.#until!);
      const next = this.#attempts.afterAnswer(turn, status);
      if (next !== undefined) {
        this.#connection!.abandon();
        turn.done({ failed: true });
        return this.#send(next);
      }
    }
    writeResponseHead(this.response, head, {
      isLast: this.#parts.isClosing,
      setCookies: this.#session && ((fields) => this.#session!.respond(fields, turn.server.url)),
    });
    this.#parts.bodies.begin(this);
  }

  onData(data: Buffer): void {
    this.#parts.bodies.begin(this);
    this.#connection!.pass(data, this.response);
  }

  onEnd(last: Buffer | string | undefined, trailers: readonly string[]): void {
    const { response } = this;
    this.#over({ failed: response.statusCode >= 500 });
    if (trailers.length > 0) response.addTrailers(trailerPairs(trailers));
    if (last === undefined || last === '') response.end();
    else if (typeof last === 'string') response.end(last, 'latin1');
    else if (last.length <= SMALL_BYTES) response.end(last.toString('latin1'), 'latin1');
    else response.end(last);
  }

  onFailure(error: Error): void {
    const turn = this.#turn!;
    if (this.response.headersSent) {
      this.#over({ failed: true });
      this.response.destroy(); // so that nobody takes a part for the whole
      return;
    }
    turn.done(isShortage(error) ? { aborted: true } : { failed: true });
    this.#attempts ??= new Attempts(this.#parts.pool, this, this.#until!);
    const next = this.#attempts.afterError(turn, error);
    if (next !== undefined) return this.#send(next);
    this.#over({ failed: true });
    this.#parts.failed(this.request, this.response, this.#attempts.error());
  }

  /** Ends what takes too long. */
  giveUp(error: Error): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    if (connection.isPaused || connection.lacksBody) this.#turn!.done({ aborted: true }); // it is the client that is slow
    connection.destroy(error);
  }

  #clientLeft(): void {
    if (this.#isOver) return;
    const connection = this.#connection;
    this.#over({ aborted: true });
    connection?.abandon();
  }

  #over(result: RequestResult): void {
    this.#isOver = true;
    this.#connection = undefined;
    this.#parts.answers.end(this);
    this.#turn!.done(result);
    if (this.#body !== undefined) this.request.resume(); // what is left of it is dropped
    this.#parts.ended();
  }
}
