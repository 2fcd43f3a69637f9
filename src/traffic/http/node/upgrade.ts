import { STATUS_CODES, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { MalformedError } from '../../../base/core/errors.js';
import type { RequestResult } from '../../balancer/balancer.js';
import { FAILED } from '../../balancer/layers/attempts.js';
import type { Turn } from '../server.js';
import type { ConnectionUser } from './connection.js';
import { Proxied } from './proxied.js';
import { requestBody } from './request-head.js';
import type { ResponseHead } from './response-head.js';
import type { ProxyHost } from './reverse-proxy.js';
import { checkHead, withSetCookies } from './write-response-head.js';

/** The most that is read of a client before its server agrees. Few clients send anything by then. */
const MAX_EARLY_BYTES = 65_536;

const ONLY_GET =
  'only a GET without a body can change to another protocol; set shouldUpgradeCallback of the server to pass on others as plain requests';

/**
 * A request that goes on with another protocol, such as a WebSocket: once the server agrees, bytes pass both ways until one side leaves.
 * The server counts as busy for as long.
 */
export class Upgrade extends Proxied implements ConnectionUser {
  readonly canRepeat = true;
  readonly #socket: Duplex;
  /** What the client has sent before the server agrees. It is read, since only who reads notices that a client leaves. */
  readonly #early: Buffer[];
  #earlyBytes = 0;
  #isAnswered = false;
  #isOver = false;

  constructor(request: IncomingMessage, socket: Duplex, first: Buffer, parts: ProxyHost) {
    super(request, parts);
    this.#socket = socket;
    this.#early = [first];
    socket.on('data', this.#keep).on('end', this.#clientLeft);
  }

  readonly #keep = (data: Buffer): void => {
    this.#early.push(data);
    this.#earlyBytes += data.length;
    if (this.#earlyBytes >= MAX_EARLY_BYTES) this.#socket.pause();
  };

  readonly #clientLeft = (): void => {
    this.#socket.destroy();
  };

  /** Sends the request to a server; without one the client is told so. */
  begin(): void {
    try {
      this.#begin();
    } catch (error) {
      this.#refuse(error);
    }
  }

  #begin(): void {
    if (this.request.method !== 'GET' || (requestBody(this.request) ?? 0) !== 0) throw new MalformedError(ONLY_GET);
    this.sendFirst();
    this.#socket.on('close', () => this.#over({ aborted: !this.#isAnswered }));
  }

  protected send(turn: Turn): void {
    const { upgrade = '' } = this.headers;
    // Requests in a tunnel of HTTP/2 would pass unchecked.
    const head = this.headFor(turn, undefined, /\bh2c\b/i.test(upgrade) ? undefined : upgrade);
    this.turn = turn;
    this.connection = this.parts.connections.open(turn.server);
    this.awaitAnswer();
    this.connection.begin(this.method, head, this);
  }

  onUpgrade(head: ResponseHead, first: Buffer): void {
    const client = this.#socket.off('data', this.#keep).off('end', this.#clientLeft);
    this.#writeHead(head, `Connection: Upgrade\r\nUpgrade: ${head.upgrade ?? ''}\r\n`);
    const server = this.connection!.detach();
    client.write(first);
    for (const data of this.#early.splice(0)) server.write(data);
    client.pipe(server).pipe(client);
    server.on('close', () => (server.readableEnded ? this.#serverLeft() : client.destroy()));
  }

  /** The server has said all, and closed. The client may still have to read it. */
  #serverLeft(): void {
    const client = this.#socket;
    if (client.destroyed || client.writableFinished) return void client.destroy();
    this.connection = undefined;
    this.awaitRest();
    client.on('finish', this.#clientLeft).resume();
  }

  /** The server does not want to change: its answer is passed on, and is the last one of the connection. */
  onHead(head: ResponseHead): void {
    this.#dropRest();
    this.#writeHead(head, 'Connection: close\r\n');
    this.awaitRest();
  }

  onData(data: Buffer): void {
    this.awaitRest();
    this.connection!.pass(data, this.#socket);
  }

  onEnd(last: Buffer | string | undefined): void {
    this.due = Infinity;
    this.#socket.end(last, 'latin1');
  }

  onInformation(): void {}

  onWritable(): void {}

  onFailure(error: Error): void {
    if (this.#isAnswered) {
      this.#over(FAILED);
      this.#socket.destroy();
    } else if (!this.sendAgain(error)) this.#refuse(this.attempts.error());
  }

  #refuse(error: unknown): void {
    this.due = Infinity;
    this.#dropRest();
    this.parts.refused(this.request, this.#socket, error);
  }

  /** What else the client sends is for nobody. */
  #dropRest(): void {
    this.#socket.off('data', this.#keep).resume();
  }

  protected giveUp(error: Error): void {
    const connection = this.connection;
    if (connection === undefined || connection.isPaused)
      this.#clientLeft(); // it is the client that is slow
    else connection.destroy(error);
  }

  #writeHead({ status, message, fields }: ResponseHead, own: string): void {
    this.due = Infinity;
    const session = this.session;
    const all = session ? withSetCookies(fields, (cookies) => session.respond(cookies, this.turn!.server.url)) : fields;
    let head = `HTTP/1.1 ${status} ${message || (STATUS_CODES[status] ?? '')}\r\n`;
    checkHead(message, all);
    for (let i = 0; i < all.length; i += 2) head += `${all[i]}: ${all[i + 1]}\r\n`;
    this.#isAnswered = true;
    this.#socket.write(`${head}${own}\r\n`, 'latin1');
  }

  #over(result: RequestResult): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.due = Infinity;
    this.connection?.abandon();
    this.turn!.done(result);
  }
}
