/** Newline-delimited JSON (NDJSON), the format of RPC streams over plain HTTP. */
import { ByteCollector } from '../../../core/body.ts';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import type { Framing } from '../envelopes.ts';
import { json } from '../json.ts';
import type { InputQuota } from '../memory.ts';
import type { MessageReader } from '../message-reader.ts';
import { BodyMessages } from './bodies.ts';

/** The content type of streams: a line of JSON for each item. */
export const LINES_TYPE = 'application/x-ndjson';

/** The largest item that `httpClient` accepts, in bytes, as over TCP. */
export const MAX_ITEM_BYTES = 8 << 20;

/**
 * The `Accept` value with which `httpClient` announces its item size limit, so that the server fails the call instead
 * of sending a larger item. Clients that do not announce a limit get items of any size.
 */
export const LIMITED_LINES = `${LINES_TYPE}; max-item-bytes=${MAX_ITEM_BYTES}`;

/** The item size limit that a request's `Accept` header announces. */
export function maxItemBytesOf({ headers }: Request): number {
  return Number(/max-item-bytes=(\d+)/.exec(headers.get('accept') ?? '')?.[1] ?? Infinity);
}

const NEWLINE = 10;
const REMEDY = 'send smaller items, or raise maxBodyBytes of httpHandler if a client sends them';

/** A keep-alive line, so that proxies do not close an idle stream. */
export const EMPTY_LINE = /* @__PURE__ */ Uint8Array.of(NEWLINE);

/** Encodes a value as a line of JSON. @throws QuorateError with code `not-encodable` or `too-large` */
export function encodeLine(value: unknown, maxBytes = Infinity): Uint8Array {
  const text = json.encode(value ?? null);
  if (text.length > maxBytes) throw tooLarge(maxBytes);
  const line = new Uint8Array(text.length + 1);
  line.set(text);
  line[text.length] = NEWLINE;
  return line;
}

/** Reads a body's non-blank lines. @param maxBytes - the maximum length of a line */
export function createLineReader(
  body: ReadableStream<Uint8Array> | null,
  maxBytes: number,
  quota?: InputQuota,
): MessageReader {
  const line = new ByteCollector();
  const append = (chunk: Uint8Array): ByteCollector => {
    if (line.length + chunk.length > maxBytes) throw tooLarge(maxBytes);
    line.add(chunk);
    return line;
  };
  const framing: Framing = {
    get bufferedBytes() {
      return line.length;
    },
    push(chunk, onMessage) {
      let start = 0;
      for (let end; (end = chunk.indexOf(NEWLINE, start)) !== -1; start = end + 1) {
        const lineTail = chunk.subarray(start, end);
        // Most lines need no copy.
        const bytes = line.length === 0 && lineTail.length <= maxBytes ? lineTail : append(lineTail).take();
        if (!isBlank(bytes)) onMessage({ flags: 0, bytes });
      }
      append(chunk.subarray(start));
    },
    end: (onMessage) => framing.push(EMPTY_LINE, onMessage),
  };
  return new BodyMessages(body, framing, { maxBytes, remedy: REMEDY, quota });
}

function tooLarge(maxBytes: number): QuorateError {
  const message = `an item of the stream has more than ${maxBytes} bytes; ${REMEDY}`;
  return new QuorateError('too-large', message, { outcome: 'unknown' });
}

/** Whether a line is empty, or holds only a carriage return (13). */
function isBlank(line: Uint8Array): boolean {
  return line.length === 0 || (line.length === 1 && line[0] === 13);
}

/** Parses one line of JSON. @throws MalformedError */
export function parseLine(line: Uint8Array): unknown {
  try {
    return json.decode(line);
  } catch (cause) {
    throw new MalformedError('a line of the stream is not JSON', { outcome: 'unknown', cause });
  }
}
