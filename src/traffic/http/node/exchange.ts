import type { IncomingMessage, ServerResponse } from 'node:http';
import { MalformedError, QuorateError } from '../../../base/core/errors.js';
import type { RequestResult } from '../../balancer/balancer.js';
import { ABORTED, ANSWERED, FAILED } from '../../balancer/layers/attempts.js';
import { ERROR_FIELD, isFailure } from '../failed-calls.js';
import type { Turn } from '../server.js';
import type { ConnectionUser } from './connection.js';
import { Proxied } from './proxied.js';
import { requestBody, trailerLines, trailerPairs, type RequestBody } from './request-head.js';
import type { ResponseHead } from './response-head.js';
import type { ProxyHost } from './reverse-proxy.js';
import { writeEarlyHints, writeResponseHead } from './write-response-head.js';

/** Bodies up to this size are written together with the head, as a text, which costs less than two pieces. */
const SMALL_BYTES = 4096;

/** A request of a client, and the answer of a server to it. */
export class Exchange extends Proxied implements ConnectionUser {
  readonly response: ServerResponse;
  readonly #body: RequestBody;
  /** Whether some of the body was read, which is gone then. */
  #isBodyBegun = false;
  #isClientSlow = false;
  #isOver = false;
  /** What the balancer learns when the whole answer has come. */
  #result = ANSWERED;

  /** @throws MalformedError; QuorateError when the program has read the body */
  constructor(request: IncomingMessage, response: ServerResponse, parts: ProxyHost) {
    super(request, parts);
    this.response = response;
    this.#body = requestBody(request);
    if (this.#body === undefined || this.#body === 0) return;
    if (request.readableDidRead || request.readableEnded)
      throw new QuorateError(
        'invalid-option',
        'the body of the request was read already; call the proxy before any body parser',
      );
    request.pause(); // until there is a connection, also when the program listens to it
  }

  get canRepeat(): boolean {
    return !this.#isBodyBegun;
  }

  /** Sends the request to a server. @throws NoServerError and others, when there is none; MalformedError */
  begin(): void {
    this.sendFirst();
    this.response.on('close', () => this.#clientLeft());
  }

  protected send(turn: Turn): void {
    const head = this.headFor(turn, this.#body);
    const connection = this.parts.connections.take(turn.server);
    this.turn = turn;
    this.connection = connection;
    this.awaitAnswer();
    connection.begin(this.method, head, this);
    if (this.#body === undefined || this.#body === 0) connection.sent();
    else if (connection.isConnected) this.#sendBody();
  }

  /** The body is read once there is a connection: until then another server can be asked. */
  #sendBody(): void {
    this.#isBodyBegun = true;
    this.connection!.beginBody();
    this.request.on('data', (data: Buffer) => this.#bodyRead(data));
    this.request.on('end', () => this.#bodyEnded());
    this.request.resume();
  }

  #bodyRead(data: Buffer): void {
    const connection = this.connection;
    if (connection === undefined) return; // the answer came before the end of the request; the rest is read and dropped
    const { socket } = connection;
    if (this.response.headersSent) this.awaitRest();
    else this.awaitAnswer(this.parts.pool.timeoutMs);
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
    const connection = this.connection;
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
    this.connection!.destroy(new MalformedError('the server changes to another protocol, which nobody asked for'));
  }

  onHead(head: ResponseHead): void {
    const turn = this.turn!;
    const { status, fields } = head;
    if (status >= 400) {
      const at = fields.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === ERROR_FIELD);
      const errorField = at === -1 ? undefined : fields[at + 1];
      const result = isFailure(status, errorField) ? FAILED : ANSWERED;
      const next = this.attempts.afterAnswer(turn, status, errorField);
      if (next !== undefined) {
        this.connection!.abandon();
        turn.done(result);
        return this.send(next);
      }
      this.#result = result;
      if (errorField !== undefined) fields[at + 1] = this.attempts.errorField(errorField);
    }
    writeResponseHead(this.response, head, {
      isLast: this.parts.isClosing,
      setCookies: this.session && ((fields) => this.session!.respond(fields, turn.server.url)),
    });
    this.awaitRest();
  }

  onData(data: Buffer): void {
    this.awaitRest();
    this.connection!.pass(data, this.response);
  }

  onEnd(last: Buffer | string | undefined, trailers: readonly string[]): void {
    const { response } = this;
    this.#over(this.#result);
    if (trailers.length > 0) response.addTrailers(trailerPairs(trailers));
    if (last === undefined || last === '') response.end();
    else if (typeof last === 'string') response.end(last, 'latin1');
    else if (last.length <= SMALL_BYTES) response.end(last.toString('latin1'), 'latin1');
    else response.end(last);
  }

  onFailure(error: Error): void {
    if (this.response.headersSent) {
      this.#over(FAILED);
      this.response.destroy(); // so that nobody takes a part for the whole
      if (!this.#isClientSlow) this.parts.report(error, this.request);
    } else if (!this.sendAgain(error)) {
      this.#over(FAILED);
      this.parts.failed(this.request, this.response, this.attempts.error());
    }
  }

  protected giveUp(error: Error): void {
    const { connection } = this;
    if (connection === undefined) return;
    this.#isClientSlow = connection.isPaused || connection.lacksBody;
    if (this.#isClientSlow) this.turn!.done(ABORTED);
    connection.destroy(error);
  }

  #clientLeft(): void {
    if (this.#isOver) return;
    const connection = this.connection;
    this.#over(ABORTED);
    connection?.abandon();
  }

  #over(result: RequestResult): void {
    this.#isOver = true;
    this.connection = undefined;
    this.due = Infinity;
    this.turn!.done(result);
    if (this.#body !== undefined) this.request.resume(); // what is left of it is dropped
    this.parts.ended();
  }
}
