import type { IncomingHttpHeaders } from 'node:http2';
import { MalformedError } from '../../../base/core/errors.js';
import { unlessThrown } from '../../../base/core/returned.js';
import { PROTOBUF_TYPE } from '../codecs.js';
import { messageCodec } from '../protobuf/messages.js';
import { type Status, type StatusDetail } from '../status.js';

/** The content type of gRPC for that of a codec: `application/grpc+json` for `application/json`. */
export function grpcTypeOf(codecType: string): string {
  return codecType === PROTOBUF_TYPE ? 'application/grpc' : `application/grpc+${codecType.replace(/^.*\//, '')}`;
}

/** The other way round; `undefined` when it is not a content type of gRPC. */
export function codecTypeOf(contentType: string | undefined): string | undefined {
  if (contentType === 'application/grpc') return PROTOBUF_TYPE;
  const found = /^application\/grpc(?:\+([\w.+-]+))?\s*(?:;|$)/.exec(contentType?.toLowerCase() ?? '');
  if (found === null) return undefined;
  return found[1] === undefined || found[1] === 'proto' ? PROTOBUF_TYPE : `application/${found[1]}`;
}

/** The units of `grpc-timeout`, in milliseconds. */
const UNITS: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1000, M: 60_000, H: 3_600_000 };

/** The time that a caller gives, in milliseconds. @throws MalformedError */
export function parseTimeout(text: string | string[] | undefined): number {
  if (text === undefined) return Infinity;
  const [, count, unit] = /^(\d{1,9})([HMSmun])$/.exec(String(text)) ?? []; // grpc-js can send nine digits
  if (unit === undefined) throw new MalformedError('grpc-timeout must be digits and a unit, such as 500m');
  return Number(count) * UNITS[unit]!;
}

/** A time limit in at most eight digits, rounded up; `undefined` when it is longer than any. */
export function formatTimeout(ms: number): string | undefined {
  const unit = ['m', 'S', 'M', 'H'].find((one) => Math.ceil(ms / UNITS[one]!) < 1e8);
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

/** With a short message, these fit {@link MAX_STATUS_LENGTH}. */
export const MAX_DETAIL_BYTES = 2048;

/** The longest `grpc-message`, once it is encoded. */
const MAX_MESSAGE_LENGTH = 1500;

/** How long message and details may be together, as they are sent. With the other fields, nginx takes 4 KiB by default. */
const MAX_STATUS_LENGTH = 3700;

/** The fields that end a call with an error. */
export function statusFields({ code, message: whole, details }: Status): Record<string, string> {
  const packed = details.map(({ type, value }) => ({ url: `type.googleapis.com/${type}`, value }));
  // The details are sent as base64, and have the message once more.
  const room = MAX_STATUS_LENGTH - (4 / 3) * statusMessage.encode({ details: packed }).length;
  const message = shortened(whole, Math.min(MAX_MESSAGE_LENGTH, room / (1 + 4 / 3)));
  const encoded = Buffer.from(statusMessage.encode({ code, message, details: packed }));
  return {
    'grpc-status': String(code),
    'grpc-message': percentEncoded(message),
    'grpc-status-details-bin': encoded.toString('base64').replace(/=+$/, ''),
  };
}

function shortened(message: string, maxLength: number): string {
  let [text, length] = ['', 0];
  for (const character of message) {
    length += /^[ -$&-~]$/.test(character) ? 1 : encodeURIComponent(character).length;
    if (length > maxLength) return `${text}...`;
    text += character;
  }
  return text;
}

function percentEncoded(text: string): string {
  return text.replace(/^ | $|[^ -$&-~]+/gu, encodeURIComponent);
}

/** The status in trailers, or in the header fields of an answer without a body; `undefined` when there is none. */
export function parseStatus(fields: IncomingHttpHeaders): Status | undefined {
  const { 'grpc-status': number, 'grpc-message': text = '', 'grpc-status-details-bin': packed } = fields;
  if (number === undefined) return undefined;
  if (!/^\d{1,9}$/.test(String(number))) {
    return { code: 2, message: 'the server sent a grpc-status that is not a number', details: [] };
  }
  const code = Number(number);
  return { code, message: percentDecoded(String(text)), details: packed === undefined ? [] : detailsOf(packed, code) };
}

/** What is not encoded well stays as it is, or becomes U+FFFD. */
function percentDecoded(text: string): string {
  const bytes = text.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  return Buffer.from(bytes, 'latin1').toString();
}

/** None when they belong to another status: something between has replaced it. */
function detailsOf(packed: string | string[], code: number): StatusDetail[] {
  const status = unlessThrown(() => statusMessage.decode(new Uint8Array(Buffer.from(String(packed), 'base64'))));
  if (status?.code !== code) return [];
  const details = status.details ?? [];
  return details.map(({ url = '', value = new Uint8Array(0) }) => ({ type: url.replace(/^.*\//, ''), value }));
}
