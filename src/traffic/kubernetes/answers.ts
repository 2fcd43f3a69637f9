import { Gathered } from '../../base/core/body.js';
import { MalformedError, QuorateError } from '../../base/core/errors.js';
import { tryParseJson } from '../../base/core/json.js';
import { decoder } from '../../base/core/utf8.js';
import { describeCall, type ApiCall } from './calls.js';

/** An unvalidated JSON object from the server. */
export type Fields = Readonly<Record<string, unknown>>;

const LINE_FEED = 10;

/** Returns the value if it is an object, and otherwise an empty object. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** Reads the whole body as a string. @throws QuorateError with code `too-large` */
export async function readWhole(call: ApiCall, body: AsyncIterable<Uint8Array>, maxBytes: number): Promise<string> {
  const whole = new Gathered();
  for await (const piece of body) gather(call, whole, piece, maxBytes);
  return takeText(whole);
}

/**
 * Yields a body's non-empty lines as they arrive.
 *
 * @throws QuorateError with code `too-large` if a line exceeds `maxBytes`
 */
export async function* readLines(
  call: ApiCall,
  body: AsyncIterable<Uint8Array>,
  maxBytes: number,
): AsyncGenerator<string, void> {
  const line = new Gathered();
  for await (const piece of body) {
    let start = 0;
    for (let end; (end = piece.indexOf(LINE_FEED, start)) !== -1; start = end + 1) {
      gather(call, line, piece.subarray(start, end), maxBytes);
      if (line.length > 0) yield takeText(line);
    }
    gather(call, line, piece.subarray(start), maxBytes);
  }
  if (line.length > 0) yield takeText(line);
}

function gather(call: ApiCall, gathered: Gathered, piece: Uint8Array, maxBytes: number): void {
  if (gathered.length + piece.length <= maxBytes) return gathered.add(piece);
  const message = `the answer to ${describeCall(call)} has more than ${maxBytes} bytes; raise maxAnswerBytes`;
  throw new QuorateError('too-large', message, { outcome: 'unknown' });
}

function takeText(gathered: Gathered): string {
  return decoder.decode(gathered.take());
}

/** @throws MalformedError */
export function parseObject(call: ApiCall, text: string): Record<string, unknown> {
  const value = tryParseJson(text);
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  throw malformedAnswer(call, 'is not a JSON object');
}

/** @param fault - such as `has no items` */
export function malformedAnswer(call: ApiCall, fault: string): MalformedError {
  const message = `the answer to ${describeCall(call)} ${fault}; check that url names an API server`;
  return new MalformedError(message, { outcome: 'unknown' });
}
