import type { Cancel } from '../../../core/clock.ts';
import { httpStatusOf } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { after } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { checkOrigin } from '../../http/cross-site.ts';
import { COMMON_CODECS, JSON_TYPE, unsupportedTypeError } from '../codecs.ts';
import { streamsInput, streamsOutput } from '../contract.ts';
import { cancelledError, notEncodable, toPublicError } from '../errors.ts';
import { restoreAnnouncements } from '../exact-wire.ts';
import { headerListOf, validOrEmpty, type HeaderList } from '../header-metadata.ts';
import { CALL_ENDED_ERROR } from '../incoming-call.ts';
import { checkJsonFits } from '../input-decoding.ts';
import { mappingOf } from '../json.ts';
import type { Metadata } from '../metadata.ts';
import { bodyConsumedError, BodyMessages, bodyOf, wholeBody } from './bodies.ts';
import { EMPTY_LINE, encodeLine, LINES_TYPE, createLineReader, maxItemBytesOf, parseLine } from './lines.ts';
import { FetchCall, pathOf } from './serving.ts';
import {
  answerType,
  hasNoValue,
  parseTimeout,
  READS_PARSED,
  TIMEOUT_HEADER,
  contentTypeOf,
  writeError,
  writeValue,
} from './wire.ts';

/** The interval between keep-alive lines in a stream. Proxies often time out after a minute of silence. */
const KEEP_ALIVE_MS = 15_000;

/**
 * The minimum time to wait for a request body. It lets a fully sent request reach its handler even with a very short
 * timeout.
 */
const MIN_BODY_MS = 1000;

/**
 * The content type of an output that the server has already parsed with its schema. Third-party clients read it as
 * JSON. `httpClient` rejects it, which keeps that client from parsing the output a second time.
 */
const PARSED_JSON_TYPE = 'application/vnd.quorate.parsed+json';

/** A call in the native HTTP protocol. Streams are sent as JSON lines. */
export class PlainCall extends FetchCall {
  readonly metadata: Metadata = Object.fromEntries(this.request.headers);
  protected allowedMethods = ['POST', 'PUT'];
  #maxItemBytes = Infinity;
  #isLabelledAsParsed = false;
  #stopKeepAlive: Cancel | undefined;

  /** Whether the caller is certainly a third-party client. `httpClient` always sends `Accept`, and never a wildcard. */
  get isForeign(): boolean {
    return (this.request.headers.get('accept') ?? '*').includes('*');
  }

  /**
   * Selects {@link PARSED_JSON_TYPE} for the response if the caller cannot be identified, and returns whether it did. A
   * unary JSON call with no timeout header could come from either `httpClient` or a third-party client.
   */
  tryLabelAsParsed(): boolean {
    this.#isLabelledAsParsed =
      this.kind === 'none' && this.type === JSON_TYPE && !this.request.headers.has(TIMEOUT_HEADER);
    return this.#isLabelledAsParsed;
  }

  protected async read(): Promise<Uint8Array | null> {
    const { request } = this;
    this.path = pathOf(request, this.settings.prefix);
    if (!this.allowedMethods.includes(request.method))
      throw new RequestError('method-not-allowed', 'calls must be POST requests');
    const { service, method, stream, codecs, takesInput } = this.server.route(this.path);
    if (request.headers.get('content-type')?.includes(READS_PARSED) === true)
      restoreAnnouncements({ service, method, metadata: this.metadata });
    const timeoutMs = parseTimeout(request.headers.get(TIMEOUT_HEADER));
    const type = contentTypeOf(request);
    if (type === undefined) checkSameOrigin(request);
    const supported = streamsInput(stream) ? new Map([[LINES_TYPE, codecs.get(JSON_TYPE)!]]) : codecs;
    const input = supported.get(type ?? JSON_TYPE)?.input;
    if (input === undefined) throw unsupportedTypeError(type ?? 'none', supported.keys());
    this.kind = stream;
    this.type = streamsOutput(stream) ? JSON_TYPE : answerType(request, codecs);
    this.codecs = { input, output: codecs.get(this.type)!.output };
    this.admit();
    if (streamsInput(stream)) this.input = createLineReader(bodyOf(request), this.limits.maxBytes, this.quota);
    const bytes = streamsInput(stream) ? null : await this.#readBody(type ?? JSON_TYPE, takesInput, timeoutMs);
    // Require a content type to prevent CSRF: a cross-site page can send a body without one, with this site's cookies.
    if (bytes !== null && type === undefined) throw unsupportedTypeError('none', codecs.keys());
    if (request.signal.aborted) this.abort(cancelledError(), request.signal.reason);
    else this.watch(timeoutMs, (reason) => this.end(cancelledError(), reason));
    return bytes;
  }

  async #readBody(type: string, takesInput: boolean, timeoutMs: number): Promise<Uint8Array | null> {
    const { request, limits } = this;
    this.input = new BodyMessages(bodyOf(request), wholeBody(request, limits), limits);
    const expire = (): void => this.expire(timeoutMs);
    const cancel =
      timeoutMs === Infinity ? undefined : after(this.server.clock, Math.max(timeoutMs, MIN_BODY_MS), expire);
    const bytes = (await this.input.next().finally(cancel))!;
    if (bytes.length > 0) return bytes;
    if (hasNoValue(request)) return (this.missingInput = null);
    if (!COMMON_CODECS.has(type)) return bytes; // an empty Protobuf message is valid
    if (takesInput && request.headers.has('transfer-encoding')) throw bodyConsumedError();
    return null;
  }

  /** A fully received request always reaches its handler, even after a timeout or a disconnect. */
  protected override isTooLate(): boolean {
    return false;
  }

  protected override decodeItem(line: Uint8Array): unknown {
    checkJsonFits(this.codecs.input, line);
    return mappingOf(this.codecs.input).fromJson(parseLine(line));
  }

  protected override stopReading(): void {
    this.input!.fail(CALL_ENDED_ERROR);
  }

  protected override encode(value: unknown): Uint8Array {
    const { output } = this.codecs;
    const isItem = streamsOutput(this.kind);
    try {
      if (isItem) return encodeLine({ result: mappingOf(output).toJson(value) ?? null }, this.#maxItemBytes);
      const { type, bytes } = writeValue(value, this.type, output);
      this.type = type;
      return bytes;
    } catch (cause) {
      throw isItem && isQuorateError(cause, 'too-large') ? cause : notEncodable(this.type, cause);
    }
  }

  /**
   * Does nothing. The headers are sent only once the handler returns its items, so that an earlier error can still set
   * the HTTP status.
   */
  sendHeaders(): void {}

  override sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: Report): Promise<void> {
    this.#maxItemBytes = maxItemBytesOf(this.request);
    const sending = super.sendAll(items, report); // runs a generator up to its first `await`, so it can set headers
    try {
      if (this.output === undefined && !this.isEnded) this.respondStream(LINES_TYPE, this.#handlerHeaders());
    } catch (error) {
      this.fail(error);
    }
    this.#scheduleKeepAlive();
    return sending.finally(() => this.#stopKeepAlive!());
  }

  /** @throws RequestError with code `internal` for a header that is not valid */
  #handlerHeaders(headers = this.answerMetadata.headers): HeaderList {
    return Object.keys(headers).length === 0 ? [] : headerListOf(headers, this.server.warner);
  }

  #scheduleKeepAlive(): void {
    this.#stopKeepAlive = this.server.clock.after(KEEP_ALIVE_MS, () => {
      if (this.writing === undefined) this.output?.keepAlive(EMPTY_LINE);
      this.#scheduleKeepAlive();
    });
  }

  protected succeed(output: Uint8Array | undefined): void {
    const type = this.#isLabelledAsParsed ? PARSED_JSON_TYPE : this.type;
    if (output !== undefined) return this.respond(200, output, type, this.#handlerHeaders());
    if (this.output === undefined) this.respondStream(LINES_TYPE, this.#handlerHeaders()); // middleware responded
    this.finish(encodeLine({ end: this.sent }));
  }

  protected sendError(error: unknown): void {
    const publicError = toPublicError(error);
    if (this.output !== undefined)
      return this.finish(writeError(publicError, this.server.warner, (body) => encodeLine({ error: body })));
    const type = answerType(this.request, COMMON_CODECS);
    const bytes = writeError(publicError, this.server.warner, (body) => COMMON_CODECS.get(type)!.encode(body));
    this.respondError(
      publicError,
      httpStatusOf(publicError),
      bytes,
      type,
      this.#handlerHeaders(validOrEmpty(this.answerMetadata.headers)),
    );
  }
}

/** Prevents CSRF: a page of another origin needs no CORS preflight for a request without a content type. */
function checkSameOrigin(request: Request): void {
  try {
    checkOrigin(request);
  } catch (cause) {
    const message = 'a call from another origin needs a content type; send Content-Type: application/json';
    throw new RequestError('permission-denied', message, { cause });
  }
}
