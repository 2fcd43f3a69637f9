/** The errors of gRPC calls that fail at the HTTP/2 level, without a `grpc-status` from the server. */
import { constants, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import { QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { RequestError } from '../../../host/requests/request.ts';
import type { Connection } from './connection.ts';
import { codecTypeOf } from './fields.ts';

/**
 * gRPC's standard mapping from HTTP statuses to error codes. Such statuses come from proxies, so it is unknown whether
 * the call reached the server.
 */
const HTTP_CODES: Readonly<Record<number, string>> = {
  400: 'internal',
  401: 'unauthenticated',
  403: 'permission-denied',
  404: 'unknown-method',
  429: 'unavailable',
  502: 'unavailable',
  503: 'unavailable',
  504: 'unavailable',
};

/** gRPC's mapping from RST_STREAM codes to error codes. */
const RESET_CODES: Readonly<Record<number, string>> = {
  [constants.NGHTTP2_CANCEL]: 'cancelled',
  [constants.NGHTTP2_ENHANCE_YOUR_CALM]: 'overloaded',
  [constants.NGHTTP2_INADEQUATE_SECURITY]: 'permission-denied',
};

const unknownOutcomeError = (code: string, message: string): QuorateError =>
  new RequestError(code, message, { outcome: 'unknown' });

/**
 * Returns an error if the headers are not a valid gRPC response to the call, and otherwise `undefined`.
 *
 * @param sentType - the content type of the call
 */
export function errorOfHead(fields: IncomingHttpHeaders, sentType: string, address: string): QuorateError | undefined {
  const [status, type] = [Number(fields[':status']), fields['content-type']];
  const remedy = 'check the address, and the proxies on the way';
  if (status !== 200) {
    return unknownOutcomeError(
      HTTP_CODES[status] ?? 'not-rpc',
      `${address} answered with the HTTP status ${status}; ${remedy}`,
    );
  }
  if (type === sentType || type === 'application/grpc' || codecTypeOf(type) === codecTypeOf(sentType)) return undefined;
  const problem = `${address} answered a call in ${sentType} with ${type?.slice(0, 80) ?? 'no content type'}`;
  if (codecTypeOf(type) === undefined) return unknownOutcomeError('not-rpc', `${problem}; ${remedy}`);
  return unknownOutcomeError('internal', `${problem}; give client and server the same codec`);
}

/**
 * Returns an error if HTTP/2 guarantees that the server did not process the stream, and otherwise `undefined`. The last
 * stream id of a GOAWAY with INTERNAL_ERROR is unreliable: Node.js sends that after too many resets, yet still runs
 * later calls that it has read.
 */
export function refusalOf(
  { id, rstCode }: ClientHttp2Stream,
  { goAway, address }: Connection,
): QuorateError | undefined {
  if (goAway !== undefined && goAway.code !== constants.NGHTTP2_INTERNAL_ERROR && id! > goAway.lastStreamId) {
    return new QuorateError('draining', `${address} closed the connection before it accepted the call`);
  }
  // Node.js copies a GOAWAY's code to all streams, even those that the server accepted.
  if (rstCode !== constants.NGHTTP2_REFUSED_STREAM || goAway?.code === rstCode) return undefined;
  return new QuorateError('not-served', `${address} refused the call (REFUSED_STREAM); try again later`);
}

/** The error for a stream that ended without a status. @param cause - the error that destroyed the stream */
export function errorOfEnd(
  { rstCode }: ClientHttp2Stream,
  { isLost, address }: Connection,
  cause: unknown,
): QuorateError {
  if (isLost) {
    const message = `the connection to ${address} was lost${cause === undefined ? '' : `: ${reasonOf(cause)}`}`;
    return new QuorateError('connection-lost', message, { outcome: 'unknown', cause });
  }
  if (!rstCode)
    return unknownOutcomeError(
      'internal',
      `${address} ended the call without a grpc-status; check the proxies on the way`,
    );
  return unknownOutcomeError(
    RESET_CODES[rstCode] ?? 'internal',
    `${address} reset the call with the HTTP/2 error code ${rstCode}`,
  );
}
