import { MalformedError } from '../../../base/core/errors.js';

/** The beginning of an answer. */
export interface ResponseHead {
  readonly status: number;
  readonly message: string;
  /** Names and values in turns, without those that are for the connection only. */
  readonly fields: string[];
  /** The length of the body in bytes, or how its end is known otherwise. */
  readonly body: number | 'chunked' | 'until-close';
  /** Whether the server keeps the connection open after this answer. */
  readonly keepsAlive: boolean;
  /** For how many seconds, if it says so. */
  readonly keepAliveSeconds: number | undefined;
  /** The protocol that an answer with status 101 goes on with. */
  readonly upgrade: string | undefined;
  /** The names of the trailers, if it says so and has chunks for them to follow. */
  readonly trailer: string | undefined;
}

/** What the fields say that are for the connection, and not for the client (RFC 9110, section 7.6.1). */
class ConnectionFields {
  connection: string | undefined;
  keepAlive: string | undefined;
  length: string | undefined;
  coding: string | undefined;
  upgrade: string | undefined;
  trailer: string | undefined;

  /** Takes a field, unless it is for the client. */
  take(name: string, value: string): boolean {
    switch (name.toLowerCase()) {
      case 'connection':
        this.connection = join(this.connection, value.toLowerCase());
        return true;
      case 'keep-alive':
        this.keepAlive = join(this.keepAlive, value);
        return true;
      case 'content-length':
        this.length = join(this.length, value);
        return true;
      case 'transfer-encoding':
        this.coding = join(this.coding, value);
        return true;
      case 'upgrade':
        this.upgrade = join(this.upgrade, value);
        return true;
      case 'trailer':
        this.trailer = join(this.trailer, value);
        return true;
      default:
        return /^(?:proxy-connection|proxy-authenticate|te)$/i.test(name);
    }
  }
}

/** Several fields with one name are a list. */
function join(before: string | undefined, value: string): string {
  return before === undefined ? value : `${before}, ${value}`;
}

/** The lengths of their names, as bits: few other names need a closer look. */
const LENGTHS = [2, 7, 10, 14, 16, 17, 18].reduce((bits, length) => bits | (1 << length), 0);

/** What almost all answers begin with. */
const OK = 'HTTP/1.1 200 OK';

const STATUS_LINE = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: (.*))?$/;

/**
 * Reads the head of an answer: text from the status line to the last field, without the empty line. What could be read in two ways is
 * refused, since whoever reads it in the other way would take a part of one answer for the next one.
 *
 * @param hasNoBody - whether it answers a HEAD
 * @throws MalformedError
 */
export function parseResponseHead(text: string, hasNoBody: boolean): ResponseHead {
  let end = lineEnd(text, 0);
  const { version, status, message } = statusOf(text.slice(0, end));
  const fields: string[] = [];
  const own = new ConnectionFields();
  while (end < text.length) {
    const start = end + 2;
    end = lineEnd(text, start);
    const colon = text.indexOf(':', start);
    if (colon === -1 || colon >= end) throw new MalformedError('the answer has a header line without a colon');
    const name = text.slice(start, colon);
    const value = valueOf(text, colon + 1, end);
    const mayBeOwn = name.length < 32 && (LENGTHS & (1 << name.length)) !== 0;
    if (!mayBeOwn || !own.take(name, value)) fields.push(name, value);
  }
  const options = own.connection ?? '';
  const length = own.length === undefined ? undefined : lengthOf(own.length);
  const body = bodyOf(status, hasNoBody, length, own.coding);
  // To a HEAD, and with 304, it says how long the body would be.
  if (length !== undefined && status >= 200 && status !== 204) fields.push('Content-Length', String(length));
  return {
    status,
    message,
    fields: options === '' || options === 'keep-alive' || options === 'close' ? fields : without(fields, options),
    body,
    keepsAlive:
      body !== 'until-close' && (version === 1 ? !hasOption(options, 'close') : hasOption(options, 'keep-alive')),
    keepAliveSeconds: secondsOf(own.keepAlive),
    upgrade: own.upgrade,
    trailer: body === 'chunked' ? own.trailer : undefined,
  };
}

/** The value of a field, without spaces and tabs around it. `trim` would also take the byte A0, with which `à` ends in UTF-8. */
export function valueOf(text: string, start: number, end: number): string {
  while (start < end && isBlank(text.charCodeAt(start))) start++;
  while (start < end && isBlank(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}

function statusOf(line: string): { version: number; status: number; message: string } {
  if (line === OK) return { version: 1, status: 200, message: 'OK' };
  const [, version, status, message = ''] = STATUS_LINE.exec(line) ?? [];
  if (status === undefined) throw new MalformedError('the answer does not begin with a status line of HTTP/1.1');
  return { version: Number(version), status: Number(status), message };
}

function lineEnd(text: string, start: number): number {
  const end = text.indexOf('\r\n', start);
  return end === -1 ? text.length : end;
}

function bodyOf(
  status: number,
  hasNoBody: boolean,
  length: number | undefined,
  coding: string | undefined,
): ResponseHead['body'] {
  if (length !== undefined && coding !== undefined)
    throw new MalformedError('the answer has both Content-Length and Transfer-Encoding');
  if (coding !== undefined && coding.toLowerCase() !== 'chunked')
    throw new MalformedError(`the answer has the unknown transfer coding ${JSON.stringify(coding)}`);
  if (hasNoBody || status < 200 || status === 204 || status === 304) return 0;
  if (coding !== undefined) return 'chunked';
  return length ?? 'until-close';
}

/** Smaller than any number that is not exact. */
const LENGTH = /^\d{1,15}$/;

/** Several lengths are one if they are the same (RFC 9112, section 6.3). */
function lengthOf(value: string): number {
  if (LENGTH.test(value)) return Number(value);
  const [first = '', ...others] = value.split(/ *, */);
  if (LENGTH.test(first) && others.every((other) => other === first)) return Number(first);
  throw new MalformedError(`the answer has the Content-Length ${JSON.stringify(value)}`);
}

function hasOption(options: string, option: string): boolean {
  return options === option || (options !== '' && options.split(/[ \t,]+/).includes(option));
}

/** Fields that the server has named in `Connection` are for the connection, too. */
function without(fields: readonly string[], options: string): string[] {
  const named = options.split(/[ \t,]+/);
  return fields.filter((_, i) => !named.includes(fields[i - (i % 2)]!.toLowerCase()));
}

function secondsOf(keepAlive: string | undefined): number | undefined {
  if (keepAlive === undefined) return undefined;
  const [, seconds] = /\btimeout=(\d{1,9})/.exec(keepAlive) ?? [];
  return seconds === undefined ? undefined : Number(seconds);
}
