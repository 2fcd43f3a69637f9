import { toBase64 } from '../../../../base/core/binary-text.js';
import type { QuorateError } from '../../../../base/core/errors.js';
import { PROTOBUF_TYPE, type MethodCodecs } from '../../codecs.js';
import type { StreamKind } from '../../contract.js';
import { STATUSES, statusOf } from '../../status.js';

/** The header fields with the version of the protocol, and with the time that the caller gives. */
export const [VERSION, CONNECT_TIMEOUT] = ['connect-protocol-version', 'connect-timeout-ms'];

/** How content types begin, before the name of a codec: for methods without streams, and for those with. */
export const [UNARY_TYPES, STREAM_TYPES] = ['application/', 'application/connect+'];

/** The content type of a codec for its name in Connect. */
export function codecTypeOf(name: string): string {
  return name === 'proto' ? PROTOBUF_TYPE : UNARY_TYPES + name;
}

/** The other way round. */
export function codecNameOf(type: string): string {
  return type === PROTOBUF_TYPE ? 'proto' : type.replace(/^.*\//, '');
}

/** Whether a method may be called by GET. Being idempotent is not enough: any page can have a browser follow a link. */
export function allowsGet(stream: StreamKind, protobuf: MethodCodecs | undefined): boolean {
  return stream === 'none' && protobuf?.declared?.options?.['idempotency_level'] === 'NO_SIDE_EFFECTS';
}

/** The statuses of HTTP, by the numbers of those of gRPC. */
const HTTP_STATUSES = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

/** An error as Connect writes it. */
export interface ConnectError {
  readonly code: string;
  readonly message: string;
  readonly details: readonly { readonly type: string; readonly value: string }[];
}

/** Far below what clients take of a body or a message. */
const MAX_DETAIL_BYTES = 1 << 20;

/** @param path - `service/method` as the caller named it */
export function connectErrorOf(error: QuorateError, path: string): ConnectError {
  const { code, message, details } = statusOf(error, path, MAX_DETAIL_BYTES);
  const written = details.map(({ type, value }) => ({ type, value: toBase64(value).replace(/=+$/, '') }));
  return { code: STATUSES[code]![0], message, details: written };
}

/** The status of HTTP for an error of a method without streams. */
export function httpStatusOfConnect({ code }: ConnectError): number {
  return HTTP_STATUSES[STATUSES.findIndex(([name]) => name === code)]!;
}
