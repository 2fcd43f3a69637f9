import { MalformedError } from '../../../base/core/errors.js';
import { parseResponseHead, valueOf, type ResponseHead } from './response-head.js';

/** Hears of an answer as it comes. */
export interface ResponseListener {
  /** The server says something before it answers: a status from 102 to 199. */
  onInformation(head: ResponseHead): void;
  onHead(head: ResponseHead): void;
  /** The server goes on with another protocol, of which these are the first bytes. */
  onUpgrade(head: ResponseHead, first: Buffer): void;
  /** A part of the body, which is not the last. It is empty when a stream of unknown length has begun with its head alone. */
  onData(data: Buffer): void;
  /** The answer is complete. `last` is the rest of its body, if short as a text in latin1; trailers are names and values in turns. */
  onEnd(last: Buffer | string | undefined, trailers: readonly string[]): void;
}

/** More than that has no head, nor a line between chunks: as much as Node.js reads as a server. */
const MAX_HEAD_BYTES = 16_384;
const MAX_LINE_BYTES = 4096;

/** As long as any file, and still an exact number. */
const CHUNK_SIZE = /^([\da-f]{1,12})[ \t]*(?:;.*)?$/i;

/** A name and a value, of the characters that they may have. */
const TRAILER = /^[\w!#$%&'*+.^`|~-]+:[\t -~\x80-\xff]*$/;

const NO_TRAILERS: readonly string[] = [];

type State = 'idle' | 'head' | 'length' | 'until-close' | 'chunk-size' | 'chunk' | 'chunk-end' | 'trailers';

/** Reads answers of HTTP/1.1 from the bytes of a connection, one after each request. */
export class ResponseParser {
  #state: State = 'idle';
  #listener: ResponseListener | undefined;
  #isHead = false;
  /** What came of a head or a line that is not complete. */
  #begun: Buffer | undefined;
  /** Bytes of the body, or of the chunk, that are still to come. */
  #left = 0;
  #trailers: string[] = [];

  /** Whether no answer is expected. */
  get isIdle(): boolean {
    return this.#state === 'idle';
  }

  /** Whether the head of an answer is next, from its first byte. */
  get isAtHead(): boolean {
    return this.#state === 'head' && this.#begun === undefined;
  }

  /** A request was sent: its answer is next. */
  expect(method: string, listener: ResponseListener): void {
    this.#state = 'head';
    this.#isHead = method === 'HEAD';
    this.#listener = listener;
  }

  /**
   * Takes what has arrived.
   *
   * @throws MalformedError for what is not an answer, and for bytes that answer nothing: the connection is of no use then
   */
  push(data: Buffer): void {
    let rest: Buffer | undefined = this.#begun === undefined ? data : Buffer.concat([this.#begun, data]);
    this.#begun = undefined;
    while (rest !== undefined && rest.length > 0) rest = this.#take(rest);
  }

  /** The same for what has arrived as a text in latin1, while `isAtHead`. A short answer in one piece costs least so. */
  pushText(text: string): void {
    const end = text.indexOf('\r\n\r\n');
    if (end === -1) return this.push(Buffer.from(text, 'latin1'));
    const head = parseResponseHead(text.slice(0, end), this.#isHead);
    const body = text.slice(end + 4);
    if (head.body !== body.length || head.status < 200) {
      const rest = this.#takeAnswer(head, Buffer.from(body, 'latin1'));
      if (rest !== undefined) this.push(rest);
      return;
    }
    this.#listener!.onHead(head);
    this.#end(body, NO_TRAILERS);
  }

  /** The connection has ended. Returns whether the answer has, which is so when nothing else says where it ends. */
  finish(): boolean {
    if (this.#state !== 'until-close') return false;
    this.#end(undefined, NO_TRAILERS);
    return true;
  }

  /** Takes the next part. Returns what is behind it; undefined when more has to come first. */
  #take(data: Buffer): Buffer | undefined {
    switch (this.#state) {
      case 'head':
        return this.#takeHead(data);
      case 'length':
        return this.#takeBody(data);
      case 'until-close':
        this.#listener!.onData(data);
        return undefined;
      case 'chunk':
        return this.#takeChunk(data);
      case 'idle':
        throw new MalformedError('the server has sent something that nobody asked for');
      default:
        return this.#takeLine(data);
    }
  }

  #takeHead(data: Buffer): Buffer | undefined {
    const end = data.indexOf('\r\n\r\n');
    if ((end === -1 ? data.length : end) > MAX_HEAD_BYTES)
      throw new MalformedError(`the head of the answer has more than ${MAX_HEAD_BYTES} bytes`);
    if (end === -1) return this.#wait(data);
    return this.#takeAnswer(parseResponseHead(data.toString('latin1', 0, end), this.#isHead), data.subarray(end + 4));
  }

  /** A head was read. Returns what is behind it, if that is for this parser. */
  #takeAnswer(head: ResponseHead, rest: Buffer): Buffer | undefined {
    if (head.status < 200 && head.status !== 101) {
      this.#listener!.onInformation(head);
      return rest;
    }
    if (head.status === 101) {
      this.#state = 'idle';
      this.#listener!.onUpgrade(head, rest);
      return undefined;
    }
    const { body } = head;
    this.#state = body === 'chunked' ? 'chunk-size' : body === 'until-close' ? body : 'length';
    this.#left = typeof body === 'number' ? body : 0;
    this.#listener!.onHead(head);
    if (body === 0) this.#end(undefined, NO_TRAILERS);
    else if (rest.length === 0 && typeof body !== 'number') this.#listener!.onData(rest);
    return rest;
  }

  #takeBody(data: Buffer): Buffer | undefined {
    const { length } = data;
    if (length < this.#left) {
      this.#left -= length;
      this.#listener!.onData(data);
      return undefined;
    }
    if (length === this.#left) {
      this.#end(data, NO_TRAILERS);
      return undefined;
    }
    const rest = data.subarray(this.#left);
    this.#end(data.subarray(0, this.#left), NO_TRAILERS);
    return rest;
  }

  #takeChunk(data: Buffer): Buffer | undefined {
    const part = data.subarray(0, this.#left);
    this.#left -= part.length;
    if (this.#left === 0) this.#state = 'chunk-end';
    this.#listener!.onData(part);
    return data.subarray(part.length);
  }

  /** A line between chunks. */
  #takeLine(data: Buffer): Buffer | undefined {
    const end = data.indexOf('\r\n');
    if ((end === -1 ? data.length : end) > MAX_LINE_BYTES)
      throw new MalformedError(`a line between chunks of the answer has more than ${MAX_LINE_BYTES} bytes`);
    if (end === -1) return this.#wait(data);
    const line = data.toString('latin1', 0, end);
    const rest = data.subarray(end + 2);
    if (this.#state === 'chunk-end') {
      if (line !== '') throw new MalformedError('a chunk of the answer is longer than it says');
      this.#state = 'chunk-size';
    } else if (this.#state === 'chunk-size') {
      const [, size] = CHUNK_SIZE.exec(line) ?? [];
      if (size === undefined)
        throw new MalformedError(`${JSON.stringify(line.slice(0, 40))} is not the size of a chunk`);
      this.#left = parseInt(size, 16);
      this.#state = this.#left === 0 ? 'trailers' : 'chunk';
    } else if (line === '') {
      const trailers = this.#trailers;
      this.#trailers = [];
      this.#end(undefined, trailers);
    } else this.#addTrailer(line);
    return rest;
  }

  #addTrailer(line: string): void {
    const colon = line.indexOf(':');
    if (!TRAILER.test(line) || this.#trailers.length >= 200)
      throw new MalformedError('the trailers of the answer are malformed');
    this.#trailers.push(line.slice(0, colon), valueOf(line, colon + 1, line.length));
  }

  #wait(data: Buffer): undefined {
    this.#begun = data;
  }

  #end(last: Buffer | string | undefined, trailers: readonly string[]): void {
    const listener = this.#listener!;
    this.#state = 'idle';
    this.#listener = undefined;
    listener.onEnd(last, trailers);
  }
}
