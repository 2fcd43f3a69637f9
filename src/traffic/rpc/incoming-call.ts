import { crc32 } from '../../core/crc32.ts';
import { TimeoutError, type QuorateError } from '../../core/errors.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import type { Report } from '../../core/report.ts';
import { Interruptible } from '../../core/waiting/index.ts';
import { RequestError } from '../../host/requests/request.ts';
import { SMALL_BYTES } from './budget.ts';
import type { ArrivedCall, Deliver, ServedStreams } from './call-context.ts';
import { encodeMessage, type MethodCodecs } from './codecs.ts';
import { streamsOutput, type StreamKind } from './contract.ts';
import { notEncodable } from './errors.ts';
import { decodeInput } from './input-decoding.ts';
import { buffersFullError, InputQuota, type MessageMemory } from './memory.ts';
import type { MessageReader } from './message-reader.ts';
import { warnOfDropped, type AnswerMetadata, type Metadata } from './metadata.ts';
import type { RpcServer } from './server.ts';
import { sendEach } from './streams/send-each.ts';

/** The resources that all calls of a gRPC server or an HTTP handler share. */
export interface ServerResources {
  readonly memory: MessageMemory;
  readonly report: Report;
}

/** The error for reading a call's input after its status has been sent. */
export const CALL_ENDED_ERROR = new RequestError('cancelled', 'the call is over', { outcome: 'unknown' });

/**
 * One incoming call over gRPC, Connect or plain HTTP. It reserves memory for large messages, and ends at its deadline
 * or on disconnect even if the handler is still running. Subclasses implement the protocol.
 */
export abstract class IncomingCall implements ArrivedCall, ServedStreams {
  abstract readonly from: string;
  abstract readonly metadata: Metadata;
  /** The object that holds the caller's abort signal, which here is the call itself. */
  readonly caller = this;
  readonly answerMetadata: AnswerMetadata = { headers: {}, trailers: {} };
  timeoutMs = Infinity;
  streams?: ServedStreams;
  sent = 0;
  /** The called method, as `service/method`. */
  path = '';
  /** The connection to which the call's memory is charged. */
  readonly connection: object;
  /** The error that ended the call before its handler finished. */
  endedWith: QuorateError | undefined;
  /** When the call times out, by the server's clock. */
  deadline = Infinity;
  protected readonly server: RpcServer;
  protected readonly quota: InputQuota;
  protected input: MessageReader | undefined;
  protected kind: StreamKind = 'none';
  codecs!: MethodCodecs;
  /** The input of a request without a message. */
  protected missingInput: null | undefined;
  /** The content type of the answer. */
  protected type = '';
  /** Whether the status has been sent, or can no longer be sent. */
  protected isEnded = false;
  /** Defined while a large message is being written. */
  writing: Promise<void> | undefined;
  /** A copy of the headers that a stream has sent. */
  protected sentHeaders: Metadata | undefined;
  /** The values of `setCookie`. Unlike other headers, cookies cannot be joined into one value. */
  protected cookies: string[] | undefined;
  readonly #resources: ServerResources;
  #sending: Interruptible | undefined;
  #controller: AbortController | undefined;
  #isDispatched = false;
  /** The encoded input of a call with no input stream, until it is decoded. */
  #message: Uint8Array | null = null;

  constructor(server: RpcServer, resources: ServerResources, connection?: object) {
    this.server = server;
    this.#resources = resources;
    this.connection = connection ?? this;
    this.quota = new InputQuota(resources.memory, this.connection, (error) => this.end(error));
  }

  /** Whether the response can still be written. */
  protected abstract readonly isOpen: boolean;
  /**
   * Checks the request, and sets `kind`, `codecs`, `type` and `input`. Returns the encoded input, unless it is absent
   * or streamed.
   */
  protected abstract read(): Promise<Uint8Array | null> | null;
  abstract sendHeaders(): void;
  /** Adds the protocol's framing to a message. */
  protected abstract frame(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** Writes a small message, and waits under backpressure. */
  protected abstract writeSmall(bytes: Uint8Array): Promise<void>;
  /** Writes one chunk of a large frame, and waits under backpressure. */
  protected abstract writeChunk(chunk: Uint8Array): Promise<unknown>;
  /** Sends the output, unless it was streamed, and ends the response. */
  protected abstract succeed(output: Uint8Array | undefined): void;
  /** Ends the answer with an error, after the message that is being written. */
  protected abstract sendError(error: unknown): void;
  /** Aborts the response without a status. */
  protected abstract reset(reason: Error): void;

  /** Aborts if the call ends before its handler finishes. Created lazily. */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  /** Reads the request and dispatches it to the server. Resolves when the handler has finished. */
  async answer(): Promise<void> {
    const { server } = this;
    try {
      const reading = this.read()?.then((bytes) => void (this.#message = bytes));
      if (reading !== undefined) await reading;
      if (this.kind !== 'none') this.streams = this;
      // Reserving 0 bytes delays the handler until the backlog of large responses has shrunk.
      else if (this.#resources.memory.sending.isBacklogged(this)) await this.reserveMemory(0);
      this.quota.release();
      if (this.isEnded) return;
      const input = this.#message === null ? this.missingInput : decodeInput(this.codecs.input, this.#message);
      this.#message = null;
      this.timeoutMs = this.deadline - server.clock.now();
      if (this.isTooLate()) return this.expire();
      this.#isDispatched = true;
      await server.answerBy(this.#deliver, this.path, input, this);
    } catch (error) {
      this.quota.release();
      this.refuse(error);
    }
    this.#releaseUnused();
    if (this.sentHeaders !== undefined && this.endedWith === undefined) this.#warnOfLateHeaders(this.sentHeaders);
  }

  #warnOfLateHeaders(sent: Metadata): void {
    const late = Object.entries(this.answerMetadata.headers).find(([name, value]) => sent[name] !== value);
    if (late !== undefined)
      warnOfDropped(this.server.warner, late[0], 'the headers were sent before; set it earlier, or use trailers');
  }

  setCookie(cookie: string): void {
    if (this.sentHeaders === undefined) (this.cookies ??= []).push(cookie.trim());
    else warnOfDropped(this.server.warner, 'set-cookie', 'the headers were sent before; set it earlier');
  }

  /** Whether the deadline has passed, so that the handler must not start. */
  protected isTooLate(): boolean {
    return this.timeoutMs <= 0;
  }

  /** Reserves memory for a response. Returns a promise only if the call must wait for it. */
  reserveMemory(bytes: number): Promise<void> | undefined {
    return this.isEnded ? undefined : this.#resources.memory.sending.reserve(this, bytes);
  }

  #releaseUnused(): void {
    if (this.writing === undefined) this.#resources.memory.sending.release(this);
  }

  /** Ends the call, even if its handler is still running. @param abortReason - the reason for the handler's signal */
  end(reason: QuorateError, abortReason: unknown = reason): void {
    if (this.isEnded && this.writing === undefined) return;
    this.fail(abortReason);
    this.refuse(this.#isDispatched ? withUnknownOutcome(reason) : reason);
    this.abort(reason, abortReason);
    this.#releaseUnused();
  }

  /** Ends the call with a timeout error. */
  expire(timeoutMs = Math.max(0, Math.round(this.timeoutMs))): void {
    this.end(
      new TimeoutError(this.path.slice(0, 128), timeoutMs, { outcome: this.#isDispatched ? 'unknown' : 'failed' }),
    );
  }

  /**
   * Resets a call whose client has stopped reading a large message while other calls need the memory. A reset is the
   * only option, because an error status cannot be sent in the middle of a message.
   */
  stalled(): void {
    if (this.writing === undefined) return; // memory was reserved, but no large message is being written
    const reason = buffersFullError(`a client stopped reading a large answer of ${this.path}`);
    this.end(reason);
    this.reset(reason);
    this.#resources.report(reason);
  }

  protected refuse(error: unknown): void {
    if (this.isEnded) return;
    this.isEnded = true;
    if (!this.#isDispatched) this.server.recordRefusal(this.path, this, error);
    this.sendError(error);
  }

  protected abort(reason: QuorateError, abortReason: unknown): void {
    this.endedWith ??= reason;
    (this.#controller ??= new AbortController()).abort(abortReason);
  }

  fail(reason: unknown): void {
    this.sending.end(reason);
    this.input?.fail(reason);
  }

  protected get sending(): Interruptible {
    return (this.#sending ??= new Interruptible());
  }

  /** A no-op: the request is read on demand, as the handler iterates. */
  accept(): void {}

  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void> {
    try {
      for (let bytes; (bytes = await this.input!.next()) !== undefined;) {
        this.quota.release();
        yield this.decodeItem(bytes);
      }
    } finally {
      this.stopReading();
    }
  }

  protected decodeItem(bytes: Uint8Array): unknown {
    return decodeInput(this.codecs.input, bytes);
  }

  /** Called when the handler stops reading items. */
  protected stopReading(): void {
    this.quota.release();
  }

  sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    const send = async (item: unknown): Promise<void> => {
      await this.sending.wait(() => this.#sendItem(item));
      this.sent++;
    };
    return sendEach(items, this.sending, send, report);
  }

  /**
   * Sends a stream item. If a large item must wait for memory, its bytes are dropped, and it is encoded again
   * afterwards. Many streams may be waiting with the same item, and each would otherwise hold its own encoded copy.
   */
  #sendItem(item: unknown, hasWaited = false): Promise<void> {
    const { sending } = this.#resources.memory;
    const bytes = this.encode(item);
    this.sendHeaders();
    if (!hasWaited && bytes.length <= SMALL_BYTES) return this.writeSmall(bytes);
    const waiting = hasWaited ? undefined : sending.reserve(this, bytes.length);
    if (waiting === undefined) return this.writeLarge(bytes);
    return waiting.then(() => (this.isEnded ? undefined : this.#sendItem(item, true)));
  }

  protected writeLarge(bytes: Uint8Array): Promise<void> {
    this.#resources.memory.sending.take(this, bytes.length);
    return (this.writing = this.#writeChunks(this.frame(bytes)));
  }

  /**
   * Writes a large message in chunks, and records progress after each, so that a slow client is not mistaken for a
   * stalled one. May never settle if the stream closes.
   */
  async #writeChunks(framing: Uint8Array | Promise<Uint8Array>): Promise<void> {
    const { sending } = this.#resources.memory;
    const frame = await framing;
    for (let offset = 0; offset < frame.length && this.isOpen; offset += SMALL_BYTES) {
      await this.writeChunk(frame.subarray(offset, offset + SMALL_BYTES));
      sending.recordProgress(this, SMALL_BYTES);
    }
    this.writing = undefined;
    sending.release(this);
  }

  readonly #deliver: Deliver = (output, _, context) => {
    if (this.endedWith !== undefined) throw context.abandonedError();
    if (streamsOutput(this.kind)) return this.#respond(undefined);
    const bytes = this.encode(output);
    if (bytes.length <= SMALL_BYTES || this.#resources.memory.sending.mayExceed(this)) return this.#respond(bytes);
    return this.#respondLater(output, bytes.length, crc32(bytes));
  };

  #respond(bytes: Uint8Array | undefined): Promise<void> | undefined {
    this.succeed(bytes);
    this.isEnded = true;
    return this.writing && this.sending.wait(() => this.writing); // a large response may still be aborted
  }

  /**
   * Sends a large response once memory is available. The encoded bytes are dropped during the wait, and the output is
   * encoded again afterwards. The application may have modified the output meanwhile, perhaps with another caller's
   * data, so it is sent only if its checksum is unchanged.
   */
  async #respondLater(output: unknown, size: number, checksum: number): Promise<void> {
    await this.sending.wait(() => this.#resources.memory.sending.untilMayExceed(this, size));
    if (this.endedWith !== undefined) throw this.endedWith;
    const bytes = this.encode(output);
    if (crc32(bytes) === checksum) return this.#respond(bytes);
    throw withUnknownOutcome(buffersFullError(`an answer of ${size} bytes changed while it waited, and was dropped`));
  }

  /** Encodes an output or a stream item. @throws QuorateError */
  protected encode(value: unknown): Uint8Array {
    try {
      return encodeMessage(this.codecs, 'output', value);
    } catch (cause) {
      throw notEncodable(this.type, cause);
    }
  }
}
