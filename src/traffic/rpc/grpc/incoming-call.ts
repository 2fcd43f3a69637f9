import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { TimeoutError, type QuorateError } from '../../../base/core/errors.js';
import { Interruptible } from '../../../base/waiting/index.js';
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
import { encodeAnswer, isGzip, onlyInput } from '../standard-calls.js';
import { statusOf } from '../status.js';
import { sendEach } from '../streams/send-each.js';
import { codecTypeOf, grpcTypeOf, MAX_DETAIL_BYTES, statusFields } from './fields.js';
import { ENCODINGS, framed, IncomingMessages, writeMessage } from './messages.js';

/** The settings and functions that all calls of a gRPC server share. */
export interface CallSettings {
  readonly maxMessageBytes: number;
  readonly compresses: boolean;
  /**
   * Adds to the count of buffered bytes; pass a negative number once they are read or sent. Returns false if the total
   * exceeds the limit.
   */
  readonly hold: (bytes: number) => boolean;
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
  /** Why the call was ended without its handler. */
  #reason: QuorateError | undefined;
  #heldBytes = 0;

  constructor(stream: ServerHttp2Stream, fields: IncomingHttpHeaders, from: string, settings: CallSettings) {
    this.from = from;
    this.path = fields[':path']?.slice(1) ?? '';
    this.#stream = stream;
    this.#fields = fields;
    this.#settings = settings;
    this.#compresses = settings.compresses && /\bgzip\b/.test(String(fields['grpc-accept-encoding']));
    const limits = { maxBytes: settings.maxMessageBytes, remedy: REMEDY, hold: (bytes: number) => this.#hold(bytes) };
    this.#input = new IncomingMessages(stream, fields['grpc-encoding'], limits);
    stream.on('aborted', () => this.#callerLeft()); // before the input seems to end
  }

  /** Made when a handler asks for it, which many never do. */
  get metadata(): Metadata {
    return Object.assign(metadataOf(this.#fields), { host: this.#fields[':authority'] ?? this.#fields.host ?? '' });
  }

  /** Aborts when the call ends without its handler. Made when it is first asked for. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== undefined) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  /** Has a server answer the call. Never rejects. @param deadline - on the clock of the server */
  async answer(server: RpcServer, deadline: number): Promise<void> {
    try {
      const route = server.route(this.path);
      this.#codecs = codecsOf(route, this.#fields['content-type']);
      isGzip(this.#fields['grpc-encoding']?.toString()); // which checks it
      const input = streamsInput(route.stream) ? null : await onlyInput(this.#input, this.#codecs);
      if (this.#isOver) return;
      this.timeoutMs = deadline - server.clock.now();
      if (this.timeoutMs <= 0) return this.expire();
      if (route.stream !== 'none') this.streams = this;
      this.#hasBegun = true;
      this.#streamsOutput = streamsOutput(route.stream);
      const deliver = this.#streamsOutput ? this.#deliverEnd : this.#deliver;
      await server.answerBy(deliver, this.path, input, this);
    } catch (error) {
      this.#refuse(toldOf(error));
    }
  }

  /** Ends the call, whatever its handler does. */
  end(reason: QuorateError): void {
    if (this.#isOver) return;
    this.#refuse(this.#hasBegun ? (afterEffect(reason) as QuorateError) : reason);
    this.#abort(reason);
  }

  /** The deadline has passed. A client that takes no more of the answer would not get a status either. */
  expire(): void {
    const outcome = this.#hasBegun ? 'unknown' : 'failed';
    const isStuck = this.#stream.writableLength > 0;
    this.end(new TimeoutError(this.path.slice(0, 128), Math.max(0, Math.round(this.timeoutMs)), { outcome }));
    if (isStuck) this.#stream.destroy(new DOMException('the deadline has passed', 'AbortError'));
  }

  /** The stream has closed. */
  closed(): void {
    this.#callerLeft();
    this.#hold(-this.#heldBytes);
  }

  #callerLeft(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#abort(cancelled());
  }

  #abort(reason: QuorateError): void {
    this.#reason = reason;
    this.fail(reason);
    this.#controller?.abort(reason);
  }

  /** What is read after the stream has closed was given back then. */
  #hold(bytes: number): void {
    const change = Math.max(bytes, -this.#heldBytes);
    this.#heldBytes += change;
    if (this.#settings.hold(change) || change <= 0) return;
    throw new RequestError('overloaded', 'the message buffers of the server are full; try again later');
  }

  /** A client that streams both ways may wait for the headers before it sends. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void> {
    if (this.#streamsOutput && !this.#isOver && Object.keys(this.answerMetadata.headers).length > 0) this.#respond();
    for (let bytes; (bytes = await this.#input.next()) !== undefined;) yield decodeValue(this.#codecs.input, bytes);
  }

  /** Nothing to do: the stream is read when its items are. */
  accept(): void {}

  async sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    const sending = (this.#sending ??= new Interruptible());
    const send = async (item: unknown): Promise<void> => {
      const bytes = this.#encode(item);
      this.#respond();
      await sending.wait(() => writeMessage(this.#stream, bytes, this.#compresses));
      this.sent++;
    };
    await sendEach(items, sending, send, report);
  }

  fail(reason: unknown): void {
    (this.#sending ??= new Interruptible()).end(reason);
    this.#input.fail(reason);
  }

  readonly #deliver: Deliver = (output, _, context) => {
    if (this.#isOver) throw context.givenUp();
    const bytes = this.#encode(output);
    this.#succeed(framed(bytes, this.#compresses));
    this.#heldBytes += bytes.length; // until the client has taken it
    this.#settings.hold(bytes.length);
  };

  readonly #deliverEnd: Deliver = (_, __, context) => {
    if (this.#isOver) throw context.givenUp();
    this.#succeed(undefined);
  };

  #encode(value: unknown): Uint8Array {
    return encodeAnswer(this.#codecs, value, String(this.#fields['content-type']));
  }

  #succeed(last: Uint8Array | Promise<Uint8Array> | undefined): void {
    const trailers = checkedFields({ 'grpc-status': '0' }, this.answerMetadata.trailers);
    this.#respond();
    this.#finish(trailers, last);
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
    const [headers, own] = [this.answerMetadata.headers, this.answerMetadata.trailers].map(unlessInvalid);
    const trailers = withMetadata(statusFields(statusOf(error, this.path, MAX_DETAIL_BYTES)), own!);
    if (Object.keys(headers!).length > 0) this.#respond(headers);
    if (this.#stream.headersSent) return this.#finish(trailers, undefined);
    this.#isOver = true;
    if (this.#isOpen) this.#stream.respond({ ...this.#head(), ...trailers }, { endStream: true });
    this.#stopInput();
  }

  #finish(trailers: Record<string, string>, last: Uint8Array | Promise<Uint8Array> | undefined): void {
    const stream = this.#stream;
    this.#isOver = true;
    if (last instanceof Promise) {
      last.then((frame) => this.#finish(trailers, frame)).catch((error: Error) => stream.destroy(error));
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

/** @throws RequestError with code `unsupported-type` */
function codecsOf(route: Route, contentType: string | undefined): MethodCodecs {
  const type = codecTypeOf(contentType)!;
  const codecs = standardCodecsOf(route, type);
  if (codecs !== undefined) return codecs;
  const error = unsupported(contentType!, new Map([...route.codecs.keys()].map((one) => [grpcTypeOf(one), null])));
  if (type === PROTOBUF_TYPE) error.message += ', or give the server a .proto file for this method';
  throw error;
}
