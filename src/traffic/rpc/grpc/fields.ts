/** Formats and parses the gRPC headers and trailers: the content type, the timeout and the status. */
import type { IncomingHttpHeaders } from 'node:http2';
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { MalformedError } from '../../../core/errors.ts';
import { PROTOBUF_TYPE } from '../codecs.ts';
import { messageCodec } from '../protobuf/messages.ts';
import { type GrpcStatus, type StatusDetail } from '../status.ts';

/** Converts a codec's content type to gRPC's: `application/json` becomes `application/grpc+json`. */
export function grpcTypeOf(codecType: string): string {
  return codecType === PROTOBUF_TYPE ? 'application/grpc' : `application/grpc+${codecType.replace(/^.*\//, '')}`;
}

/** The inverse of {@link grpcTypeOf}. Returns `undefined` for a non-gRPC content type. */
export function codecTypeOf(contentType: string | undefined): string | undefined {
  if (contentType === 'application/grpc') return PROTOBUF_TYPE;
  const match = /^application\/grpc(?:\+([\w.+-]+))?\s*(?:;|$)/.exec(contentType?.toLowerCase() ?? '');
  if (match === null) return undefined;
  return match[1] === undefined || match[1] === 'proto' ? PROTOBUF_TYPE : `application/${match[1]}`;
}

/** The units of `grpc-timeout`, in milliseconds. */
const UNITS: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1000, M: 60_000, H: 3_600_000 };

/** Parses `grpc-timeout` into milliseconds. @throws MalformedError */
export function parseTimeout(text: string | string[] | undefined): number {
  if (text === undefined) return Infinity;
  const [, count, unit] = /^(\d{1,9})([HMSmun])$/.exec(String(text)) ?? []; // grpc-js can send nine digits
  if (unit === undefined) throw new MalformedError('grpc-timeout must be digits and a unit, such as 500m');
  return Number(count) * UNITS[unit]!;
}

/**
 * Formats `grpc-timeout` with at most eight digits, rounded up. Returns `undefined` if the timeout is too long to
 * represent.
 */
export function formatTimeout(ms: number): string | undefined {
  const unit = ['m', 'S', 'M', 'H'].find((candidate) => Math.ceil(ms / UNITS[candidate]!) < 1e8);
  return unit && `${Math.ceil(ms / UNITS[unit]!)}${unit}`;
}

interface StatusMessage {
  readonly code?: number;
  readonly message?: string;
  readonly details?: readonly { readonly url?: string; readonly value?: Uint8Array }[];
}

/** `google.rpc.Status`. */
const statusMessage = /* @__PURE__ */ messageCodec<StatusMessage>({
  code: [1, 'int32'],
  message: [2, 'string'],
  details: [3, { url: [1, 'string'], value: [2, 'bytes'] }, 'repeated'],
});

/** The size limit for error details. With a short message, they then fit in {@link MAX_STATUS_LENGTH}. */
export const MAX_DETAIL_BYTES = 2048;

/** The longest `grpc-message`, once it is encoded. */
const MAX_MESSAGE_LENGTH = 1500;

/** The limit on the encoded message and details together. By default, nginx accepts 4 KiB of headers in total. */
const MAX_STATUS_LENGTH = 3700;

/** Builds the trailers that end a call with an error. */
export function statusFields({ code, message: fullMessage, details }: GrpcStatus): Record<string, string> {
  const packed = details.map(({ type, value }) => ({ url: `type.googleapis.com/${type}`, value }));
  // The details are base64-encoded, and contain a second copy of the message.
  const available = MAX_STATUS_LENGTH - (4 / 3) * statusMessage.encode({ details: packed }).length;
  const message = truncate(fullMessage, Math.min(MAX_MESSAGE_LENGTH, available / (1 + 4 / 3)));
  const encoded = Buffer.from(statusMessage.encode({ code, message, details: packed }));
  return {
    'grpc-status': String(code),
    'grpc-message': percentEncode(message),
    'grpc-status-details-bin': encoded.toString('base64').replace(/=+$/, ''),
  };
}

function truncate(message: string, maxLength: number): string {
  let [text, length] = ['', 0];
  for (const character of message) {
    length += /^[ -$&-~]$/.test(character) ? 1 : encodeURIComponent(character).length;
    if (length > maxLength) return `${text}...`;
    text += character;
  }
  return text;
}

function percentEncode(text: string): string {
  return text.replace(/^ | $|[^ -$&-~]+/gu, encodeURIComponent);
}

/**
 * Parses the gRPC status from the trailers, or from the headers of a trailers-only response. Returns `undefined` if
 * there is no `grpc-status`.
 */
export function parseStatus(fields: IncomingHttpHeaders): GrpcStatus | undefined {
  const { 'grpc-status': codeText, 'grpc-message': text = '', 'grpc-status-details-bin': packed } = fields;
  if (codeText === undefined) return undefined;
  if (!/^\d{1,9}$/.test(String(codeText))) {
    return { code: 2, message: 'the server sent a grpc-status that is not a number', details: [] };
  }
  const code = Number(codeText);
  return { code, message: percentDecode(String(text)), details: packed === undefined ? [] : detailsOf(packed, code) };
}

/** Decodes leniently: invalid escapes are kept, and invalid UTF-8 becomes U+FFFD. */
function percentDecode(text: string): string {
  const bytes = text.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  return Buffer.from(bytes, 'latin1').toString();
}

/** Decodes the status details. Ignores them if their code differs, which means that a proxy replaced the status. */
function detailsOf(packed: string | string[], code: number): StatusDetail[] {
  const status = tryOrUndefined(() => statusMessage.decode(new Uint8Array(Buffer.from(String(packed), 'base64'))));
  if (status?.code !== code) return [];
  const details = status.details ?? [];
  return details.map(({ url = '', value = new Uint8Array(0) }) => ({ type: url.replace(/^.*\//, ''), value }));
}
