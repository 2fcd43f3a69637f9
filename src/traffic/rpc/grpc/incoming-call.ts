import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Cancel } from '../../../base/core/clock.js';
import { TimeoutError, type QuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { Interruptible, onDeadline } from '../../../base/waiting/index.js';
import { RequestError } from '../../../io/requests/request.js';
import type { ArrivedCall, Deliver, ServedStreams } from '../call-context.js';
import { decodeValue, PROTOBUF_TYPE, unsupported, type MethodCodecs } from '../codecs.js';
import { streamsInput, streamsOutput } from '../contract.js';
import { afterEffect, cancelled } from '../errors.js';
import { checkedFields, metadataOf, unlessInvalid, withMetadata } from '../header-metadata.js';
import { toldOf } from '../http/wire.js';
import type { AnswerMetadata, Metadata } from '../metadata.js';
import { standardCodecsOf, type Route } from '../routes.js';
import type { RpcServer } from '../server.js';
import { encodeAnswer, isGzip, onlyMessage } from '../standard-calls.js';
import { statusOf } from '../status.js';
import { sendEach } from '../streams/send-each.js';
import { keyOf, type AnswerSizes } from './answer-sizes.js';
import { SMALL_BYTES, type Budget } from '../budget.js';
import { codecTypeOf, grpcTypeOf, MAX_DETAIL_BYTES, statusFields } from './fields.js';
import { ENCODINGS, framed, IncomingMessages, writeMessage } from './messages.js';

/** The settings and functions that all calls of a gRPC server share. */
export interface CallSettings {
  readonly maxMessageBytes: number;
  readonly compresses: boolean;
  readonly receiving: Budget<IncomingCall>;
  readonly sending: Budget<IncomingCall>;
  readonly answerSizes: AnswerSizes;
  readonly report: Report;
}

const REMEDY = 'send smaller messages, or raise maxMessageBytes of the server';

/** One call on a stream of HTTP/2, from its header fields to its trailers. */
export class IncomingCall implements ArrivedCall, ServedStreams {
  readonly from: string;
  readonly caller = this;
  readonly answerMetadata: AnswerMetadata = { headers: {}, trailers: {} };
  timeoutMs = Infinity;
  streams?: ServedStreams;
  sent = 0;
  /** `service/method`. */
  readonly path: string;
  readonly connection: object;
  /** Why the call was ended without its handler. */
  endedWith: QuorateError | undefined;
  readonly #server: RpcServer;
  readonly #stream: ServerHttp2Stream;
  readonly #fields: IncomingHttpHeaders;
  readonly #settings: CallSettings;
  readonly #input: IncomingMessages;
  readonly #compresses: boolean;
  #codecs!: MethodCodecs;
  #sending: Interruptible | undefined;
  #controller: AbortController | undefined;
  #hasBegun = false;
  #streamsOutput = false;
  /** Whether the status was sent, or can no longer be. */
  #isOver = false;
  /** The only input, until it is decoded. */
  #message: Uint8Array | null = null;
  /** The key of a call without streams in `answerSizes`. */
  #key: string | undefined;
  /** Defined while a large message is being written. */
  #writing: Promise<void> | undefined;

  constructor(
    stream: ServerHttp2Stream,
    fields: IncomingHttpHeaders,
    from: string,
    server: RpcServer,
    settings: CallSettings,
  ) {
    this.from = from;
    this.path = fields[':path']?.slice(1) ?? '';
    this.connection = stream.session ?? stream;
    this.#server = server;
    this.#stream = stream;
    this.#fields = fields;
    this.#settings = settings;
    this.#compresses = settings.compresses && /\bgzip\b/.test(String(fields['grpc-accept-encoding']));
    this.#input = new IncomingMessages(stream, fields['grpc-encoding'], {
      maxBytes: settings.maxMessageBytes,
      remedy: REMEDY,
      reserve: (bytes) => this.#reserveInput(bytes),
      moved: (bytes) => settings.receiving.moved(this, bytes),
    });
    stream.on('aborted', () => this.#callerLeft()); // before the input seems to end
  }

  /** Made when a handler asks for it, which many never do. */
  get metadata(): Metadata {
    return Object.assign(metadataOf(this.#fields), { host: this.#fields[':authority'] ?? this.#fields.host ?? '' });
  }

  /** Aborts when the call ends without its handler. Made when it is first asked for. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.endedWith !== undefined) this.#controller.abort(this.endedWith);
    return this.#controller.signal;
  }

  /** Has the server answer the call. Never rejects. @param deadline - on the clock of the server */
  async answer(deadline: number): Promise<void> {
    const server = this.#server;
    let cancelRelease: Cancel | undefined;
    try {
      const route = server.route(this.path);
      this.#codecs = codecsOf(route, this.#fields['content-type']);
      isGzip(this.#fields['grpc-encoding']?.toString()); // which checks it
      if (!streamsInput(route.stream)) this.#message = await onlyMessage(this.#input);
      this.#settings.receiving.release(this);
      if (route.stream === 'none') this.#key = keyOf(this.path, this.#message!);
      const expectedBytes = this.#expectedBytes();
      if (expectedBytes !== undefined) await this.#settings.sending.reserve(this, expectedBytes);
      if (this.#isOver) return;
      const input = decodeValue(this.#codecs.input, this.#message);
      this.#message = null;
      this.timeoutMs = deadline - server.clock.now();
      if (this.timeoutMs <= 0) return this.expire();
      if (route.stream !== 'none') this.streams = this;
      this.#hasBegun = true;
      this.#streamsOutput = streamsOutput(route.stream);
      const deliver = this.#streamsOutput ? this.#deliverEnd : this.#deliver;
      if (expectedBytes !== undefined)
        cancelRelease = onDeadline(server.clock, RESERVED_MS, () => this.#releaseUnused());
      await server.answerBy(deliver, this.path, input, this);
    } catch (error) {
      this.#refuse(toldOf(error));
    }
    cancelRelease?.();
  }

  #releaseUnused(): void {
    if (this.#writing === undefined) this.#settings.sending.release(this);
  }

  /** Ends the call, whatever its handler does. */
  end(reason: QuorateError): void {
    if (this.#isOver && this.#writing === undefined) return;
    this.#refuse(this.#hasBegun ? (afterEffect(reason) as QuorateError) : reason);
    this.#abort(reason);
  }

  /** The deadline has passed. A client that takes no more of the answer would not get a status either. */
  expire(): void {
    const outcome = this.#hasBegun ? 'unknown' : 'failed';
    const isStuck = this.#stream.writableLength > 0 || this.#writing !== undefined;
    this.end(new TimeoutError(this.path.slice(0, 128), Math.max(0, Math.round(this.timeoutMs)), { outcome }));
    if (isStuck) this.#stream.destroy(new DOMException('the deadline has passed', 'AbortError'));
  }

  /** The client does not send the rest of a large message, and other calls need its room. */
  inputStalled(): void {
    this.end(buffersFull('the client stopped sending a large message'));
  }

  /** The same for a message that the client does not read. No status can follow half a message, so the stream is reset. */
  outputStalled(): void {
    if (this.#writing === undefined) return; // the answer turned out small
    const reason = buffersFull(`a client stopped reading a large answer of ${this.path}`);
    this.end(reason);
    this.#stream.destroy(reason);
    this.#settings.report(reason);
  }

  /** The stream has closed. */
  closed(): void {
    this.#callerLeft();
    this.#settings.receiving.release(this);
    this.#settings.sending.release(this);
  }

  #callerLeft(): void {
    if (this.#isOver && this.#writing === undefined) return;
    const reason = cancelled();
    this.#isOver = true;
    this.#abort(reason);
    if (!this.#hasBegun) this.#server.recordRefusal(this.path, this, reason);
  }

  #abort(reason: QuorateError): void {
    this.endedWith ??= reason;
    this.fail(reason);
    this.#controller?.abort(reason);
  }

  /** A message that waits still takes the flow-control window of its stream, so their number has a limit. */
  #reserveInput(bytes: number): Promise<void> {
    const { receiving } = this.#settings;
    if (receiving.hasLongQueue(this)) throw buffersFull('too many large messages wait to be read');
    return receiving.reserve(this, bytes);
  }

  /** The room to wait for before the handler runs: if the request is known for a large answer, or its connection is behind. */
  #expectedBytes(): number | undefined {
    const { sending, answerSizes } = this.#settings;
    if (this.#key === undefined || this.#isOver) return undefined;
    const isBehind = sending.isHeavy(this) && !sending.hasRoom(this);
    return answerSizes.get(this.#key) ?? (isBehind ? answerSizes.last : undefined);
  }

  /** A client that streams both ways may wait for the headers before it sends. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void> {
    if (this.#streamsOutput && Object.keys(this.answerMetadata.headers).length > 0) this.sendHeaders();
    for (let bytes; (bytes = await this.#input.next()) !== undefined;) {
      this.#settings.receiving.release(this);
      yield decodeValue(this.#codecs.input, bytes);
    }
  }

  /** Nothing to do: the stream is read when its items are. */
  accept(): void {}

  sendHeaders(): void {
    if (!this.#isOver) this.#respond();
  }

  async sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    const sending = (this.#sending ??= new Interruptible());
    const send = async (item: unknown): Promise<void> => {
      await sending.wait(() => this.#sendItem(item));
      this.sent++;
    };
    await sendEach(items, sending, send, report);
  }

  /** A large item that must wait is encoded again later: many streams may share one item, but each has its own bytes. */
  #sendItem(item: unknown, hasWaited = false): Promise<void> {
    const { sending } = this.#settings;
    const bytes = this.#encode(item);
    this.#respond();
    if (!hasWaited && bytes.length <= SMALL_BYTES) return writeMessage(this.#stream, bytes, this.#compresses);
    if (hasWaited || sending.hasRoom(this)) return this.#writeLarge(bytes);
    return sending.reserve(this, bytes.length).then(() => (this.#isOver ? undefined : this.#sendItem(item, true)));
  }

  #writeLarge(bytes: Uint8Array): Promise<void> {
    this.#settings.sending.take(this, bytes.length);
    return (this.#writing = this.#writePieces(framed(bytes, this.#compresses)));
  }

  /** Writes piece by piece, to tell a slow client from a stalled one. May never end if the stream closes. */
  async #writePieces(framing: Uint8Array | Promise<Uint8Array>): Promise<void> {
    const { sending } = this.#settings;
    const frame = await framing;
    for (let at = 0; at < frame.length && this.#isOpen; at += SMALL_BYTES) {
      await new Promise((resolve) => this.#stream.write(frame.subarray(at, at + SMALL_BYTES), resolve));
      sending.moved(this, SMALL_BYTES);
    }
    this.#writing = undefined;
    sending.release(this);
  }

  fail(reason: unknown): void {
    (this.#sending ??= new Interruptible()).end(reason);
    this.#input.fail(reason);
  }

  readonly #deliver: Deliver = (output, _, context) => {
    if (this.#isOver) throw context.givenUp();
    const bytes = this.#encode(output);
    const { sending, answerSizes } = this.#settings;
    if (this.#key !== undefined) answerSizes.set(this.#key, bytes.length);
    if (bytes.length > SMALL_BYTES && !sending.mayOverdraw(this))
      throw afterEffect(buffersFull(`an answer of ${bytes.length} bytes was dropped`));
    this.#succeed(bytes);
    return this.#writing && (this.#sending ??= new Interruptible()).wait(() => this.#writing);
  };

  readonly #deliverEnd: Deliver = (_, __, context) => {
    if (this.#isOver) throw context.givenUp();
    this.#succeed(undefined);
  };

  #encode(value: unknown): Uint8Array {
    return encodeAnswer(this.#codecs, value, String(this.#fields['content-type']));
  }

  #succeed(last: Uint8Array | undefined): void {
    const trailers = checkedFields({ 'grpc-status': '0' }, this.answerMetadata.trailers);
    this.#respond();
    const isLarge = last !== undefined && last.length > SMALL_BYTES;
    this.#finish(trailers, isLarge ? this.#writeLarge(last) : last && framed(last, this.#compresses));
  }

  /** Sends the header fields, unless that is past. */
  #respond(metadata = this.answerMetadata.headers): void {
    if (this.#stream.headersSent || !this.#isOpen) return;
    this.#stream.respond(checkedFields(this.#head(), metadata), WITH_TRAILERS);
  }

  #head(): OutgoingHttpHeaders {
    const head = { ':status': 200, 'content-type': this.#fields['content-type'], 'grpc-accept-encoding': ENCODINGS };
    return this.#compresses ? { ...head, 'grpc-encoding': 'gzip' } : head;
  }

  #refuse(error: QuorateError): void {
    if (this.#isOver) return;
    if (!this.#hasBegun) this.#server.recordRefusal(this.path, this, error);
    const [headers, own] = [this.answerMetadata.headers, this.answerMetadata.trailers].map(unlessInvalid);
    const trailers = withMetadata(statusFields(statusOf(error, this.path, MAX_DETAIL_BYTES)), own!);
    if (Object.keys(headers!).length > 0) this.#respond(headers);
    if (this.#stream.headersSent) return this.#finish(trailers, this.#writing);
    this.#isOver = true;
    if (this.#isOpen) this.#stream.respond({ ...this.#head(), ...trailers }, { endStream: true });
    this.#stopInput();
  }

  #finish(trailers: Record<string, string>, last: Uint8Array | Promise<Uint8Array> | Promise<void> | undefined): void {
    const stream = this.#stream;
    this.#isOver = true;
    if (last instanceof Promise) {
      last.then((frame) => this.#finish(trailers, frame ?? undefined)).catch((error: Error) => stream.destroy(error));
      return;
    }
    if (!this.#isOpen) return;
    stream.once('wantTrailers', () => {
      stream.sendTrailers(trailers);
      if (!stream.readableEnded) this.#stopInput();
    });
    stream.end(last);
  }

  /** A client that still sends is told to stop, once the status is on its way. */
  #stopInput(): void {
    this.#input.fail(ENDED);
    setImmediate(() => this.#stream.close(constants.NGHTTP2_NO_ERROR));
  }

  get #isOpen(): boolean {
    return !this.#stream.closed && !this.#stream.destroyed;
  }
}

/** Node.js is slow to add `endStream` to its copy of these, and gRPC has no use for a date. */
const WITH_TRAILERS = { waitForTrailers: true, endStream: false, sendDate: false };

const ENDED = new RequestError('cancelled', 'the call is over', { outcome: 'unknown' });

/** How long a handler keeps the room for its expected answer. Slow ones, such as long polls, must not hold up others. */
const RESERVED_MS = 100;

function buffersFull(what: string): QuorateError {
  return new RequestError('overloaded', `the message buffers of the server are full, and ${what}; try again later`);
}

/** @throws RequestError with code `unsupported-type` */
function codecsOf(route: Route, contentType: string | undefined): MethodCodecs {
  const type = codecTypeOf(contentType)!;
  const codecs = standardCodecsOf(route, type);
  if (codecs !== undefined) return codecs;
  const error = unsupported(contentType!, new Map([...route.codecs.keys()].map((one) => [grpcTypeOf(one), null])));
  if (type === PROTOBUF_TYPE) error.message += ', or give the server a .proto file for this method';
  throw error;
}
