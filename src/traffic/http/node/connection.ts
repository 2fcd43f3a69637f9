import { connect, isIP, type Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { connect as connectSecurely, type ConnectionOptions } from 'node:tls';
import { QuorateError } from '../../../base/core/errors.js';
import { readBuffer } from './read-buffer.js';
import type { ResponseHead } from './response-head.js';
import { ResponseParser, type ResponseListener } from './response-parser.js';

/** Where a server listens. */
export interface Target {
  readonly host: string;
  readonly port: number;
  /** Options of TLS; undefined for none. */
  readonly tls: ConnectionOptions | undefined;
}

/** Who has a request under way on a connection. */
export interface ConnectionUser extends ResponseListener {
  /** The connection is there, and can take more. */
  onWritable(): void;
  /** There will be no answer, or not all of it. */
  onFailure(error: Error): void;
}

/** Hears of a connection that can take another request, and of its end. */
export interface ConnectionOwner {
  released(connection: Connection): void;
  closed(connection: Connection): void;
}

/** What is read as a text at once. */
const SHORT_BYTES = 4096;

/** What a write says when the other side has closed: reading ends, too, behind what has come. */
const CLOSED_BY_PEER: ReadonlySet<string | undefined> = new Set(['EPIPE', 'ECONNRESET']);

/**
 * A connection to a server, for one request after another. `node:http` has such connections, too, but a request by them costs twice as
 * much as all the rest of a proxy.
 */
export class Connection implements ResponseListener {
  readonly socket: Socket;
  /** Until when the server keeps it open, as it says, in milliseconds of the clock. */
  openUntil = Infinity;
  readonly #owner: ConnectionOwner;
  readonly #parser = new ResponseParser();
  readonly #now: () => number;
  #user: ConnectionUser | undefined;
  #isConnected = false;
  #isReusable = false;
  /** Whether all of the request was written. */
  #isSent = false;
  #isDetached = false;
  #isPaused = false;
  #hearsWriteErrors = false;
  /** Why the request could not be written to its end, while what the server may have answered is still read. */
  #writeError: Error | undefined;

  constructor({ host, port, tls }: Target, owner: ConnectionOwner, now: () => number) {
    this.#owner = owner;
    this.#now = now;
    const onread = readBuffer({
      glance: (memory, length) => this.#takeShort(memory, length),
      received: (data) => this.#received(data),
    });
    const to = { host, port, noDelay: true, onread };
    const socket = (this.socket =
      tls === undefined
        ? connect(to)
        : connectSecurely({
            ...to,
            ...(isIP(host) === 0 && { servername: host }),
            ALPNProtocols: ['http/1.1'],
            ...tls,
          }));
    socket.on(tls === undefined ? 'connect' : 'secureConnect', () => {
      this.#isConnected = true;
      this.#user?.onWritable();
    });
    socket.on('drain', () => this.#user?.onWritable());
    socket.on('end', () => {
      if (!this.#isDetached && !this.#parser.finish()) this.destroy();
    });
    socket.on('error', (error: Error) => this.destroy(error));
    socket.on('close', () => this.destroy());
  }

  /** Whether it takes what is written at once. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Whether the answer waits for the client to read. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether the server has taken all that there is of the request, and that is not all. */
  get lacksBody(): boolean {
    return this.#isConnected && !this.#isSent && this.socket.writableLength === 0;
  }

  /** Writes a part of the answer to a client, and reads no more while that is behind. */
  pass(data: Buffer, client: Writable): void {
    if (client.write(data) || this.#isPaused) return;
    this.#isPaused = true;
    this.socket.pause();
    client.once('drain', () => this.#resume());
  }

  #resume(): void {
    this.#isPaused = false;
    this.socket.resume();
  }

  /** Begins a request with its head. */
  begin(method: string, head: string, user: ConnectionUser): void {
    this.#user = user;
    this.#isSent = false;
    this.#parser.expect(method, this);
    this.socket.write(head, 'latin1');
  }

  /**
   * A body follows the head. The server may answer early and close, as when it is too large: its answer can be there, and not be read yet,
   * when a write fails.
   */
  beginBody(): void {
    if (this.#hearsWriteErrors) return;
    this.#hearsWriteErrors = true;
    onWriteError(this.socket, (error, fail) => {
      if (this.#user === undefined || !CLOSED_BY_PEER.has(error.code)) fail();
      else this.#writeError = error;
    });
  }

  /** All of the request was written: only then may another one follow. */
  sent(): void {
    this.#isSent = true;
  }

  /** Gives the socket to who goes on with another protocol. */
  detach(): Socket {
    this.#user = undefined;
    this.#isDetached = true;
    this.#owner.closed(this);
    return this.socket;
  }

  /** Closes it. Whoever uses it hears of the error. */
  destroy(error?: Error): void {
    const user = this.#user;
    this.#user = undefined;
    this.#isReusable = false; // also when the rest of an answer that was given up has come already
    this.socket.destroy();
    this.#owner.closed(this);
    user?.onFailure(error ?? this.#writeError ?? new ConnectionLostError());
  }

  /** Nobody waits for the answer any more. */
  abandon(): void {
    this.#user = undefined;
    this.destroy();
  }

  /** Most answers are short and come in one piece: as texts they need no memory of their own. */
  #takeShort(memory: Buffer, length: number): boolean {
    if (length > SHORT_BYTES || !this.#parser.isAtHead) return false;
    try {
      this.#parser.pushText(memory.toString('latin1', 0, length));
    } catch (error) {
      this.destroy(error as Error);
    }
    return true;
  }

  #received(data: Buffer): void {
    if (this.#isDetached) return void this.socket.push(data);
    try {
      this.#parser.push(data);
    } catch (error) {
      this.destroy(error as Error);
    }
  }

  onInformation(head: ResponseHead): void {
    this.#user?.onInformation(head);
  }

  onUpgrade(head: ResponseHead, first: Buffer): void {
    this.#user?.onUpgrade(head, first);
  }

  onHead(head: ResponseHead): void {
    this.#isReusable = head.keepsAlive;
    // A second earlier, since what is sent just then may not arrive in time.
    if (head.keepAliveSeconds !== undefined) this.openUntil = this.#now() + head.keepAliveSeconds * 1000 - 1000;
    this.#user?.onHead(head);
  }

  onData(data: Buffer): void {
    this.#user?.onData(data);
  }

  onEnd(last: Buffer | string | undefined, trailers: readonly string[]): void {
    const user = this.#user;
    this.#user = undefined;
    if (this.#isPaused) this.#resume(); // an answer that has ended reports no drain
    if (this.#isReusable && this.#isSent) this.#owner.released(this);
    else this.destroy();
    user?.onEnd(last, trailers);
  }
}

/** A connection has ended before the answer. Code `connection-lost`. */
class ConnectionLostError extends QuorateError {
  static override get name(): string {
    return 'ConnectionLostError';
  }

  constructor() {
    super('connection-lost', 'the connection was closed before the answer was complete', { outcome: 'unknown' });
  }
}

type Done = (error?: Error | null) => void;

/**
 * Calls a listener when a write fails, before the socket is destroyed for it: a destroyed socket drops what has arrived
 * and was not read. The socket stays open for reading until the listener calls `fail`, or destroys it.
 */
function onWriteError(socket: Socket, listener: (error: NodeJS.ErrnoException, fail: () => void) => void): void {
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  const heard =
    (done: Done): Done =>
    (error) => {
      if (error) listener(error, () => done(error));
      else done();
    };
  socket._write = (chunk, encoding, done) => write(chunk, encoding, heard(done));
  if (writev) socket._writev = (chunks, done) => writev(chunks, heard(done));
}
