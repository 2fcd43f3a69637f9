/** Conversions between bytes, base64 and binary strings, which hold one byte per character. */
import { encoder } from './utf8.ts';

/** The number of arguments that is safe to pass in one call on all engines. */
const MAX_ARGUMENTS = 8192;

/** From this length on, the native TextDecoder is faster. */
const MIN_NATIVE_BYTES = 65;

/** Does not strip a leading byte-order mark, because that would change a stored key that begins with U+FEFF. */
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

const ASCII = /^[\0-\x7F]*$/;

/** Converts to a binary string, with one character per byte. A string is encoded as UTF-8, so ASCII is unchanged. */
export function toBinary(value: string | Uint8Array): string {
  if (typeof value === 'string' && ASCII.test(value)) return value;
  const bytes = typeof value === 'string' ? encoder.encode(value) : value;
  if (bytes.length >= MIN_NATIVE_BYTES && isAscii(bytes)) return decoder.decode(bytes);
  if (bytes.length <= MAX_ARGUMENTS) return fromCharCodes(bytes);
  let text = '';
  for (let at = 0; at < bytes.length; at += MAX_ARGUMENTS)
    text += fromCharCodes(bytes.subarray(at, at + MAX_ARGUMENTS));
  return text;
}

function isAscii(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! > 0x7f) return false;
  return true;
}

/** Converts each byte to one character. Uses `apply`, which is five times as fast as spreading the bytes. */
function fromCharCodes(bytes: Uint8Array): string {
  return String.fromCharCode.apply(null, bytes as unknown as number[]);
}

/** The inverse of {@link toBinary}. Returns a string for ASCII, and bytes otherwise. */
export function fromBinary(binary: string): string | Uint8Array {
  return ASCII.test(binary) ? binary : toBytes(binary);
}

/** Converts a binary string to bytes. */
function toBytes(binary: string): Uint8Array {
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

/** Decodes a key from a binary string of UTF-8 bytes. */
export function keyText(binary: string): string {
  return ASCII.test(binary) ? binary : decoder.decode(toBytes(binary));
}

/** Encodes bytes, or a string's UTF-8 bytes, as base64. */
export function toBase64(value: string | Uint8Array): string {
  return (typeof value === 'string' ? encoder.encode(value) : value).toBase64();
}
