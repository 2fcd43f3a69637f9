/**
 * Reconstructs a request body after middleware such as `express.json()` has consumed the stream, so that a fetch-style
 * handler can still read it.
 */
import type { IncomingMessage } from 'node:http';
import { isBytes } from '../../../core/bytes.ts';
import { tryParseJson } from '../../../core/json.ts';
import type { Warner } from '../../../core/report.ts';

/** A request with the fields that body parsers add. */
interface ParsedRequest extends IncomingMessage {
  readonly body?: unknown;
  /** The raw bytes, which Nest and other frameworks can keep next to the parsed body. */
  readonly rawBody?: unknown;
  /** Whether a parser of Express 4 has read the body. */
  readonly _body?: boolean;
}

const REMEDY = 'mount the listener before the body parser, or keep the bytes as request.rawBody';
const JSON_TYPE = /^[^;]*[/+]json\s*(;|$)/i;
const FORM_TYPE = /^application\/x-www-form-urlencoded\s*(;|$)/i;

/**
 * Rebuilds a request body that a body parser has consumed. Updates `headers` to match, because parsers decompress the
 * body and decode its charset.
 *
 * @throws Error if the original body cannot be determined
 */
export function restoreBody(incoming: ParsedRequest, headers: Headers, warner: Warner): Uint8Array {
  const type = headers.get('content-type') ?? '';
  const sentLength = Number(headers.get('content-length') ?? NaN);
  const plainLength = (headers.get('content-encoding') ?? 'identity') === 'identity' ? sentLength : NaN;
  let bytes = [incoming.rawBody, incoming.body].find(isBytes);
  if (bytes?.length === sentLength) return bytes;
  if (bytes === undefined) {
    const text = serializeBody(incoming, type, plainLength, warner);
    if (text === undefined) {
      throw new Error(
        `a middleware has read the body of the request, and it cannot be rebuilt from request.body; ${REMEDY}`,
      );
    }
    bytes = Buffer.from(text);
    if (type !== '') headers.set('content-type', type.replace(/(;\s*charset=)[^;]*/i, '$1utf-8'));
  }
  headers.delete('content-encoding');
  headers.delete('transfer-encoding');
  headers.set('content-length', String(bytes.length));
  return bytes;
}

/**
 * Converts a parsed `request.body` back to text. Returns `undefined` if that cannot be done reliably.
 *
 * @param length - the length of the original body in bytes; NaN if unknown
 */
function serializeBody(
  { body, _body: wasParsed }: ParsedRequest,
  type: string,
  length: number,
  warner: Warner,
): string | undefined {
  if (typeof body === 'string') {
    if (Buffer.byteLength(body) === length) return body;
    // A replacement character means that binary data was decoded as text, and cannot be restored.
    if (!JSON_TYPE.test(type)) return body.includes('\uFFFD') ? undefined : body;
    // The parser may have decoded a JSON string, so encode it again. If the length is unknown, a body such as `1` is
    // ambiguous: it may have been sent as 1 or as "1".
    return Number.isNaN(length) && isJson(body) ? undefined : JSON.stringify(body);
  }
  const text = JSON_TYPE.test(type)
    ? serializeJson(body, warner)
    : FORM_TYPE.test(type)
      ? serializeForm(body)
      : undefined;
  // Express 4 sets `body` to `{}` even when it parses nothing. Such a placeholder is not the real body, which other
  // middleware may have consumed.
  const isPlaceholder = wasParsed !== true && (text === '' || (text === '{}' && length > '{}\r\n'.length));
  return isPlaceholder ? undefined : text;
}

function isJson(text: string): boolean {
  return tryParseJson(text) !== undefined;
}

/** Serialises a JSON body. Returns `undefined` if it has a number such as 1e999, which would become null. */
function serializeJson(body: unknown, warner: Warner): string | undefined {
  let largest = 0;
  const text = JSON.stringify(body, (_, value: unknown) => {
    if (typeof value === 'number') largest = Math.max(largest, Math.abs(value));
    return value;
  }) as string | undefined;
  if (!Number.isFinite(largest)) return undefined;
  if (largest > Number.MAX_SAFE_INTEGER)
    warner.warnOnce(
      'unsafe-setting',
      `a body parser has read a number beyond 2^53, and may have rounded it; ${REMEDY}`,
    );
  return text;
}

/** Serialises a form body. Returns `undefined` for nested fields, whose names have several possible encodings. */
function serializeForm(body: unknown): string | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const pairs = Object.entries(body).flatMap(([name, values]: [string, unknown]) =>
    Array.isArray(values) && values.length > 1 ? values.map((value: unknown) => [name, value]) : [[name, values]],
  );
  const isFlat = pairs.every(([, value]) => typeof value === 'string');
  return isFlat ? String(new URLSearchParams(pairs as [string, string][])) : undefined;
}
