/** The headers, content types and error format of the Connect protocol (connectrpc.com). */
import { toBase64 } from '../../../../core/binary-text.ts';
import type { QuorateError } from '../../../../core/errors.ts';
import { PROTOBUF_TYPE, type MethodCodecs } from '../../codecs.ts';
import type { StreamKind } from '../../contract.ts';
import { STATUSES, statusOf } from '../../status.ts';

/** The headers for the protocol version and the caller's timeout. */
export const [VERSION_HEADER, CONNECT_TIMEOUT_HEADER] = ['connect-protocol-version', 'connect-timeout-ms'];

/** The content type prefixes for unary and streaming methods. The codec's name follows the prefix. */
export const [UNARY_TYPES, STREAM_TYPES] = ['application/', 'application/connect+'];

/** Converts a Connect codec name to a content type. */
export function codecTypeOf(name: string): string {
  return name === 'proto' ? PROTOBUF_TYPE : UNARY_TYPES + name;
}

/** The inverse of {@link codecTypeOf}. */
export function codecNameOf(type: string): string {
  return type === PROTOBUF_TYPE ? 'proto' : type.replace(/^.*\//, '');
}

/**
 * Whether a method may be called by GET. It must have no side effects, not just be idempotent, because any website can
 * make a browser send a GET (CSRF).
 */
export function allowsGet(stream: StreamKind, protobuf: MethodCodecs | undefined): boolean {
  return stream === 'none' && protobuf?.declared?.options?.['idempotency_level'] === 'NO_SIDE_EFFECTS';
}

/** HTTP statuses, indexed by gRPC status code. */
const HTTP_STATUSES = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

/** An error in Connect's JSON format. */
export interface ConnectError {
  readonly code: string;
  readonly message: string;
  readonly details: readonly { readonly type: string; readonly value: string }[];
}

/** The size limit for error details, well below the message limits of clients. */
const MAX_DETAIL_BYTES = 1 << 20;

/**
 * Converts an error to Connect's JSON format.
 *
 * @param path - `service/method` as the caller named it
 */
export function connectErrorOf(error: QuorateError, path: string): ConnectError {
  const { code, message, details } = statusOf(error, path, MAX_DETAIL_BYTES);
  const encoded = details.map(({ type, value }) => ({ type, value: toBase64(value).replace(/=+$/, '') }));
  return { code: STATUSES[code]![0], message, details: encoded };
}

/** The HTTP status for an error of a unary method. */
export function httpStatusOfConnect({ code }: ConnectError): number {
  return HTTP_STATUSES[STATUSES.findIndex(([name]) => name === code)]!;
}
