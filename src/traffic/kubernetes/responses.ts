/** Reads and parses the response bodies of the Kubernetes API server, with a size limit. */
import { ByteCollector } from '../../core/body.ts';
import { MalformedError, QuorateError } from '../../core/errors.ts';
import { tryParseJson } from '../../core/json.ts';
import { decoder } from '../../core/utf8.ts';
import { describeCall, type ApiCall } from './calls.ts';

/** An unvalidated JSON object from the server. */
export type JsonFields = Readonly<Record<string, unknown>>;

const LINE_FEED = 10;

/** Returns the value if it is an object, and otherwise an empty object. */
export function fieldsOf(value: unknown): JsonFields {
  return typeof value === 'object' && value !== null ? (value as JsonFields) : {};
}

/** Reads the whole body as a string. @throws QuorateError with code `too-large` */
export async function readWhole(call: ApiCall, body: AsyncIterable<Uint8Array>, maxBytes: number): Promise<string> {
  const collector = new ByteCollector();
  for await (const chunk of body) appendChunk(call, collector, chunk, maxBytes);
  return takeText(collector);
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
  const line = new ByteCollector();
  for await (const chunk of body) {
    let start = 0;
    for (let end; (end = chunk.indexOf(LINE_FEED, start)) !== -1; start = end + 1) {
      appendChunk(call, line, chunk.subarray(start, end), maxBytes);
      if (line.length > 0) yield takeText(line);
    }
    appendChunk(call, line, chunk.subarray(start), maxBytes);
  }
  if (line.length > 0) yield takeText(line);
}

function appendChunk(call: ApiCall, collector: ByteCollector, chunk: Uint8Array, maxBytes: number): void {
  if (collector.length + chunk.length <= maxBytes) return collector.add(chunk);
  const message = `the answer to ${describeCall(call)} has more than ${maxBytes} bytes; raise maxAnswerBytes`;
  throw new QuorateError('too-large', message, { outcome: 'unknown' });
}

function takeText(collector: ByteCollector): string {
  return decoder.decode(collector.take());
}

/** Parses a response body as a JSON object. @throws MalformedError */
export function parseObject(call: ApiCall, text: string): Record<string, unknown> {
  const value = tryParseJson(text);
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  throw malformedAnswer(call, 'is not a JSON object');
}

/**
 * Creates the error for an invalid API response.
 *
 * @param fault - what is wrong with the response, such as `has no items`
 */
export function malformedAnswer(call: ApiCall, fault: string): MalformedError {
  const message = `the answer to ${describeCall(call)} ${fault}; check that url names an API server`;
  return new MalformedError(message, { outcome: 'unknown' });
}
