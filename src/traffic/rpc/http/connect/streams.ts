import { deferred, Interruptible } from '../../../../base/waiting/index.js';
import type { ServedStreams } from '../../call-context.js';
import { decodeValue } from '../../codecs.js';
import { streamsInput, streamsOutput } from '../../contract.js';
import { envelope } from '../../envelopes.js';
import { cancelled } from '../../errors.js';
import { unlessInvalid } from '../../header-metadata.js';
import type { Metadata } from '../../metadata.js';
import { encodeAnswer, onlyMessage } from '../../standard-calls.js';
import { sendEach } from '../../streams/send-each.js';
import { BodyWriter, UNBUFFERED } from '../bodies.js';
import { ConnectCall, type ConnectSettings, type Target } from './call.js';
import { RequestMessages } from './input.js';
import { addFields, connectErrorOf, endMessage } from './wire.js';

/**
 * A streaming call of the Connect protocol. The response always has status 200, and its last message says how the call
 * ended.
 */
export class StreamCall implements ServedStreams {
  sent = 0;
  readonly #request: Request;
  readonly #target: Target;
  readonly #settings: ConnectSettings;
  readonly #call: ConnectCall;
  readonly #output: BodyWriter;
  readonly #sending = new Interruptible();
  readonly #response = deferred<Response>();
  #input: RequestMessages | undefined;
  #hasResponded = false;

  constructor(request: Request, target: Target, settings: ConnectSettings) {
    this.#request = request;
    this.#target = target;
    this.#settings = settings;
    this.#call = new ConnectCall(request, settings.server, target.path);
    this.#call.streams = this;
    this.#output = new BodyWriter(settings.server.clock, () => this.#call.cancel());
  }

  /**
   * Runs the call, and resolves with the response at the first item or at the end. Until then the handler may set
   * headers.
   */
  answer(): Promise<Response> {
    this.#call
      .answer(
        () => this.#read(),
        (output) => this.#succeed(output),
      )
      .catch((error: unknown) => this.#refuse(error))
      .finally(() => this.fail(cancelled()))
      .catch(this.#response.reject);
    return this.#response.promise;
  }

  async #read(): Promise<unknown> {
    const { route, codecs } = this.#target;
    this.#input = new RequestMessages(this.#request, this.#settings.maxBodyBytes);
    return streamsInput(route.stream) ? null : decodeValue(codecs.input, await onlyMessage(this.#input));
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void> {
    const { input } = this.#target.codecs;
    for (let bytes; (bytes = await this.#input!.next()) !== undefined;) yield decodeValue(input, bytes);
  }

  /** Does nothing: the request body is read when the handler reads its items. */
  accept(): void {}

  sendHeaders(): void {
    this.#respond();
  }

  sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    const send = async (item: unknown): Promise<void> => {
      await this.#sending.wait(() => this.#write(item));
      this.sent++;
    };
    return sendEach(items, this.#sending, send, report);
  }

  fail(reason: unknown): void {
    this.#sending.end(reason);
    this.#input?.fail(reason);
  }

  #write(item: unknown): Promise<void> {
    const bytes = encodeAnswer(this.#target.codecs, item, this.#target.type);
    this.#respond();
    return this.#output.write(envelope(0, bytes));
  }

  #succeed(output: unknown): void {
    const last = endMessage(this.#call.answerMetadata.trailers);
    if (streamsOutput(this.#target.route.stream)) this.#respond();
    else void this.#write(output); // nothing more needs room
    this.#output.end(last);
  }

  #refuse(error: unknown): void {
    const { headers, trailers } = this.#call.answerMetadata;
    const told = this.#settings.tell(error, this.#request);
    this.#respond(unlessInvalid(headers));
    this.#output.end(endMessage(unlessInvalid(trailers), connectErrorOf(told, this.#target.path)));
  }

  /** Sends the header fields, unless that is past. */
  #respond(metadata: Metadata = this.#call.answerMetadata.headers): void {
    if (this.#hasResponded) return;
    const headers = new Headers({
      'content-type': this.#target.type,
      'connect-accept-encoding': 'gzip',
      ...UNBUFFERED,
    });
    addFields(headers, metadata);
    this.#hasResponded = true;
    this.#response.resolve(new Response(this.#output.body, { headers }));
  }
}
