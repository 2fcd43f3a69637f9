import { decoder, encoder } from './utf8.js';

/** How many arguments a call may have on all engines. */
const CHUNK = 8192;

/** From here on the decoder of the platform is the faster way. */
const DECODED_BYTES = 65;

const ASCII = /^[\0-\x7F]*$/;

/** A text whose characters are the bytes of the value in UTF-8: the same text when it is ASCII. */
export function toBinary(value: string | Uint8Array): string {
  if (typeof value === 'string' && ASCII.test(value)) return value;
  const bytes = typeof value === 'string' ? encoder.encode(value) : value;
  if (bytes.length >= DECODED_BYTES && isAscii(bytes)) return decoder.decode(bytes);
  if (bytes.length <= CHUNK) return textOf(bytes);
  let text = '';
  for (let at = 0; at < bytes.length; at += CHUNK) text += textOf(bytes.subarray(at, at + CHUNK));
  return text;
}

function isAscii(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! > 0x7f) return false;
  return true;
}

/** A fifth of the time that the bytes take as separate arguments. */
function textOf(bytes: Uint8Array): string {
  return String.fromCharCode.apply(null, bytes as unknown as number[]);
}

/** What {@link toBinary} was given: a text when it is ASCII, otherwise bytes. */
export function fromBinary(binary: string): string | Uint8Array {
  return ASCII.test(binary) ? binary : toBytes(binary);
}

/** The bytes that stand for the characters. */
function toBytes(binary: string): Uint8Array {
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

/** The text of a key. */
export function keyText(binary: string): string {
  return ASCII.test(binary) ? binary : decoder.decode(toBytes(binary));
}

/** Bytes, or a text as UTF-8, in base64. */
export function toBase64(value: string | Uint8Array): string {
  return btoa(toBinary(value));
}

/** @throws DOMException for what is not base64 */
export function fromBase64(text: string): Uint8Array {
  return toBytes(atob(text));
}
