/** The server side of the Connect protocol (connectrpc.com), which carries gRPC-style calls over ordinary HTTP. */
import { MalformedError, type QuorateError } from '../../../../core/errors.ts';
import type { Warner } from '../../../../core/report.ts';
import { encoder } from '../../../../core/utf8.ts';
import { RequestError } from '../../../../host/requests/request.ts';
import { SMALL_BYTES } from '../../budget.ts';
import { JSON_TYPE, PROTOBUF_TYPE, unsupportedTypeError } from '../../codecs.ts';
import { streamsInput } from '../../contract.ts';
import { COMPRESSED, envelope, EnvelopeReader } from '../../envelopes.ts';
import { cancelledError, toPublicError } from '../../errors.ts';
import { checkedFields, headerListOf, metadataOf, validOrEmpty, type HeaderList } from '../../header-metadata.ts';
import { CALL_ENDED_ERROR } from '../../incoming-call.ts';
import { json } from '../../json.ts';
import { checkEncoding, readSingleMessage } from '../../message-reader.ts';
import type { Metadata } from '../../metadata.ts';
import { standardCodecsOf, type Route } from '../../routes.ts';
import { BodyMessages, bodyOf, toStream, wholeBody } from '../bodies.ts';
import { FetchCall, pathOf } from '../serving.ts';
import { parseTimeout, contentTypeOf } from '../wire.ts';
import {
  allowsGet,
  codecNameOf,
  codecTypeOf,
  CONNECT_TIMEOUT_HEADER,
  connectErrorOf,
  httpStatusOfConnect,
  STREAM_TYPES,
  UNARY_TYPES,
  VERSION_HEADER,
  type ConnectError,
} from './wire.ts';

/** For requests that are not valid calls: the HTTP status, and the Connect code that clients map it to. */
const PROTOCOL_ERRORS: Readonly<Record<string, readonly [status: number, code: string]>> = {
  malformed: [400, 'invalid_argument'],
  'unknown-method': [404, 'unimplemented'],
  'method-not-allowed': [405, 'unknown'],
  'unsupported-type': [415, 'unknown'],
};

/** One Connect call. A streaming response always has status 200, and its last message carries the call's result. */
export class ConnectCall extends FetchCall {
  readonly isForeign = true;
  readonly metadata = Object.assign(metadataOf(Object.fromEntries(this.request.headers)), {
    host: this.request.headers.get('host') ?? new URL(this.request.url).host,
  });
  protected allowedMethods = ['POST'];
  readonly #query = this.request.method === 'GET' ? new URL(this.request.url).searchParams : undefined;

  protected async read(): Promise<Uint8Array | null> {
    const { request, limits } = this;
    this.path = pathOf(request, this.settings.prefix);
    const route = this.server.route(this.path);
    this.kind = route.stream;
    if (allowsGet(this.kind, route.codecs.get(PROTOBUF_TYPE))) this.allowedMethods = ['GET', 'POST'];
    if (!this.allowedMethods.includes(request.method)) throw notAllowed(request.method, route);
    this.#chooseCodecs(route);
    this.admit();
    this.watch(parseTimeout(request.headers.get(CONNECT_TIMEOUT_HEADER), CONNECT_TIMEOUT_HEADER), () =>
      this.end(cancelledError()),
    );
    if (this.kind === 'none') return this.#readBody(route);
    const encoding = checkEncoding(request.headers.get('connect-content-encoding'));
    const envelopes = new EnvelopeReader(limits.maxBytes, limits.remedy);
    this.input = new BodyMessages(bodyOf(request), envelopes, limits, encoding);
    return streamsInput(this.kind) ? null : readSingleMessage(this.input);
  }

  /**
   * Checks the protocol version, and selects the codecs for the request's content type.
   *
   * @throws MalformedError; RequestError with code `unsupported-type`
   */
  #chooseCodecs(route: Route): void {
    const { request } = this;
    const query = this.#query;
    if ((request.headers.get(VERSION_HEADER) ?? '1') !== '1' || (query?.get('connect') ?? 'v1') !== 'v1') {
      throw new MalformedError(`this server speaks version 1 of Connect; send ${VERSION_HEADER}: 1`);
    }
    const typePrefix = route.stream === 'none' ? UNARY_TYPES : STREAM_TYPES;
    const type = query ? typePrefix + (query.get('encoding') ?? '') : (contentTypeOf(request) ?? 'none');
    const codecs = type.startsWith(typePrefix)
      ? standardCodecsOf(route, codecTypeOf(type.slice(typePrefix.length)))
      : undefined;
    const typeFor = (codecType: string): string => typePrefix + codecNameOf(codecType);
    if (codecs === undefined) throw unsupportedTypeError(type, [...route.codecs.keys()].map(typeFor));
    this.codecs = codecs;
    this.type = type;
  }

  /** Reads a unary call's message from the body or, for GET, from the query string. */
  async #readBody({ takesInput }: Route): Promise<Uint8Array | null> {
    const { request, limits } = this;
    const query = this.#query;
    const encoding = checkEncoding(query ? query.get('compression') : request.headers.get('content-encoding'));
    const framing = wholeBody(request, limits, encoding === 'gzip' ? COMPRESSED : 0);
    this.input = new BodyMessages(query ? toStream(messageIn(query)) : bodyOf(request), framing, limits, encoding);
    const bytes = (await this.input.next())!;
    return bytes.length === 0 && !takesInput ? null : bytes;
  }

  sendHeaders(metadata = this.answerMetadata.headers): void {
    if (this.output !== undefined) return;
    this.respondStream(this.type, [['connect-accept-encoding', 'gzip'], ...headerListOf(metadata, this.server.warner)]);
  }

  protected override frame(bytes: Uint8Array): Uint8Array {
    return this.kind === 'none' ? bytes : envelope(0, bytes);
  }

  protected succeed(output: Uint8Array | undefined): void {
    const { headers, trailers } = this.answerMetadata;
    if (this.kind === 'none')
      return this.respond(200, output!, this.type, unaryFields(headers, trailers, this.server.warner));
    const finalMessage = endMessage(trailers, this.server.warner);
    this.sendHeaders();
    if (output !== undefined) void (output.length > SMALL_BYTES ? this.writeLarge(output) : this.writeSmall(output));
    this.#endStreams(finalMessage);
  }

  protected sendError(error: unknown): void {
    const publicError = toPublicError(error);
    const connectError = connectErrorOf(publicError, this.path);
    const headers = validOrEmpty(this.answerMetadata.headers);
    const trailers = validOrEmpty(this.answerMetadata.trailers);
    // The content type is still unset if the request was rejected before a codec was chosen.
    if (this.type === '') {
      const [status, code] = PROTOCOL_ERRORS[publicError.code] ?? [500, 'internal'];
      this.respondError(publicError, status, json.encode({ ...connectError, code }), JSON_TYPE);
    } else if (this.kind === 'none') {
      // gRPC maps `malformed` to `internal`, but proxies would count a 500 against the server, so send 400.
      const body =
        publicError.code === 'malformed' && publicError.outcome === 'failed'
          ? { ...connectError, code: 'invalid_argument' }
          : connectError;
      this.respondError(
        publicError,
        httpStatusOfConnect(body),
        json.encode(body),
        JSON_TYPE,
        unaryFields(headers, trailers, this.server.warner),
      );
    } else {
      this.sendHeaders(headers);
      this.#endStreams(endMessage(trailers, this.server.warner, connectError));
    }
  }

  #endStreams(finalMessage: Uint8Array): void {
    this.finish(finalMessage);
    this.input?.fail(CALL_ENDED_ERROR);
  }
}

function notAllowed(method: string, { stream }: Route): QuorateError {
  const hint =
    method === 'GET' && stream === 'none' ? '; GET needs idempotency_level = NO_SIDE_EFFECTS in the .proto file' : '';
  return new RequestError('method-not-allowed', `calls must be POST requests${hint}`);
}

function messageIn(query: URLSearchParams): Uint8Array {
  const text = query.get('message');
  if (text === null) throw new MalformedError('the URL lacks the parameter message');
  if (query.get('base64') !== '1') {
    // URL decoding replaces invalid UTF-8 with U+FFFD.
    if (text.includes('\uFFFD')) throw new MalformedError('the parameter message is not text; send it with base64=1');
    return encoder.encode(text);
  }
  try {
    return Uint8Array.fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'));
  } catch (cause) {
    throw new MalformedError('the parameter message is not base64', { cause });
  }
}

function unaryFields(headers: Metadata, trailers: Metadata, warner: Warner): HeaderList {
  const custom = headerListOf(headers, warner).filter(([name]) => name !== 'accept-encoding');
  return [...custom, ...headerListOf(trailers, warner, 'trailer-'), ['accept-encoding', 'gzip']];
}

/** The flag of the end-of-stream message. */
const END = 2;

/** Builds the end-of-stream message. @throws RequestError with code `internal` for trailers that are not valid */
function endMessage(trailers: Metadata, warner: Warner, error?: ConnectError): Uint8Array {
  const fields = Object.entries(checkedFields({}, trailers, warner)).map(
    ([name, values]) => [name, [values].flat()] as const,
  );
  return envelope(END, json.encode({ error, metadata: fields.length > 0 ? Object.fromEntries(fields) : undefined }));
}
