import type { QuorateError } from '../../base/core/errors.js';
import { RequestError } from '../../io/requests/request.js';
import type { MethodCodecs } from './codecs.js';
import { notEncodable } from './errors.js';

/** The messages that a client of gRPC or Connect sends. */
interface Messages {
  /** `undefined` after the last. */
  next(): Promise<Uint8Array | undefined>;
}

/** The input of a method that takes no stream. @throws RequestError with code `not-supported` unless there is one message */
export async function onlyMessage(messages: Messages): Promise<Uint8Array> {
  const bytes = await messages.next();
  if (bytes === undefined) throw wrongCount('none');
  if ((await messages.next()) !== undefined) throw wrongCount('several');
  return bytes;
}

function wrongCount(count: string): QuorateError {
  return new RequestError('not-supported', `this method takes one message, and got ${count}`);
}

/** An output as a message. Protobuf has no `null`, so it gets an empty one. @throws RequestError with code `internal` */
export function encodeAnswer(codecs: MethodCodecs, value: unknown, contentType: string): Uint8Array {
  try {
    return codecs.output.encode(value ?? (codecs.path === undefined ? null : {}));
  } catch (cause) {
    throw notEncodable(contentType, cause);
  }
}

/** Whether the messages of a request may be compressed. @throws RequestError with code `unsupported-type` */
export function isGzip(encoding: string | null | undefined): boolean {
  const name = encoding?.toLowerCase() ?? '';
  if (name === '' || name === 'identity' || name === 'gzip') return name === 'gzip';
  throw new RequestError('unsupported-type', `the compression ${name.slice(0, 40)} is not supported; use gzip`);
}
