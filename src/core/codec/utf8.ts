/**
 * Fast UTF-8 encoding and decoding for the codecs. Short ASCII strings are converted in a loop, and all others by the
 * native TextEncoder and TextDecoder.
 */
import { encoder } from '../utf8.ts';

/** From this length on, the native TextDecoder is faster than a loop. */
export const MIN_NATIVE_BYTES = 24;

/**
 * Stored format: in strings up to this length, a lone surrogate is preserved as three bytes, which is invalid UTF-8.
 * Journals and snapshots hold such strings, so they must decode and encode again. Decoders reject a longer one.
 */
const MAX_SURROGATE_CHARS = 50;
/** The maximum encoded size of a string whose lone surrogates are preserved: three bytes for each character. */
const MAX_SURROGATE_BYTES = 150;

/** The problem of a string that cannot be encoded as UTF-8. */
export const LONE_SURROGATE = 'has a lone surrogate; cut strings between characters, or use toWellFormed()';

/** The first of the three bytes that encode a lone surrogate. */
const SURROGATE_LEAD = 0xed;

const KEY_CACHE_SLOTS = 256;
const MAX_CACHED_KEY_BYTES = 24;

const nativeDecoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Writes a string as UTF-8, and returns the number of bytes written: at most three per UTF-16 code unit. */
export function encodeText(text: string, bytes: Uint8Array, start: number): number {
  const { length } = text;
  if (length < MIN_NATIVE_BYTES) {
    let codes = 0;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      codes |= code;
      bytes[start + i] = code;
    }
    if (codes < 0x80) return length;
  }
  return encoder.encodeInto(text, bytes.subarray(start)).written;
}

/** Like {@link encodeText}, but preserves lone surrogates. @throws RangeError unless {@link isEncodableText} */
export function encodeKeepingSurrogates(text: string, bytes: Uint8Array, start: number): number {
  const written = encodeText(text, bytes, start);
  if (written === text.length || text.isWellFormed()) return written;
  if (text.length > MAX_SURROGATE_CHARS) throw new RangeError(`a string ${LONE_SURROGATE}`);
  let at = start;
  for (const character of text) {
    const code = character.charCodeAt(0);
    if (!character.isWellFormed()) bytes.set([SURROGATE_LEAD, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)], at);
    at += encoder.encode(character).length;
  }
  return written;
}

/** Whether MessagePack can carry this string unchanged. */
export function isEncodableText(text: string): boolean {
  return text.length <= MAX_SURROGATE_CHARS || text.isWellFormed();
}

/**
 * Decodes the bytes from `start` to `end`. Returns undefined for invalid UTF-8, except for the lone surrogates that our
 * encoder preserves.
 */
export function decodeText(bytes: Uint8Array, start: number, end: number): string | undefined {
  const text = end - start < MIN_NATIVE_BYTES ? decodeAscii(bytes, start, end) : undefined;
  if (text !== undefined) return text;
  const part = bytes.subarray(start, end);
  try {
    return nativeDecoder.decode(part);
  } catch {
    return part.length > MAX_SURROGATE_BYTES ? undefined : decodeWithSurrogates(part);
  }
}

/**
 * Decodes ASCII, or returns undefined for other bytes. Handles four characters at a time, because calls and
 * concatenations dominate the cost.
 */
export function decodeAscii(bytes: Uint8Array, start: number, end: number): string | undefined {
  let text = '';
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const a = bytes[at]!;
    const b = bytes[at + 1]!;
    const c = bytes[at + 2]!;
    const d = bytes[at + 3]!;
    if ((a | b | c | d) >= 0x80) return undefined;
    text += String.fromCharCode(a, b, c, d);
  }
  for (; at < end; at++) {
    const byte = bytes[at]!;
    if (byte >= 0x80) return undefined;
    text += String.fromCharCode(byte);
  }
  return text;
}

function decodeWithSurrogates(bytes: Uint8Array): string | undefined {
  let text = '';
  let from = 0;
  try {
    for (let at = 0; at + 2 < bytes.length; at++) {
      const [lead, second, third] = bytes.subarray(at, at + 3) as unknown as [number, number, number];
      if (lead !== SURROGATE_LEAD || second >> 5 !== 0b101 || third >> 6 !== 0b10) continue;
      text += nativeDecoder.decode(bytes.subarray(from, at));
      text += String.fromCharCode(0xd000 | ((second & 0x3f) << 6) | (third & 0x3f));
      from = at + 3;
    }
    text += nativeDecoder.decode(bytes.subarray(from));
    return isEncodableText(text) ? text : undefined; // a peer must not plant a string that cannot be sent or stored again
  } catch {
    return undefined;
  }
}

/** Interns recently decoded short keys, so that objects with the same key share one string. Purely an optimization. */
export class KeyCache {
  readonly #keys = new Array<string>(KEY_CACHE_SLOTS).fill('');

  /** Like {@link decodeText}, but returns the cached string if there is one. */
  decode(bytes: Uint8Array, start: number, end: number): string | undefined {
    const length = end - start;
    if (length > MAX_CACHED_KEY_BYTES) return decodeText(bytes, start, end);
    let hash = length;
    for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
    const slot = (hash ^ (hash >>> 8)) & (KEY_CACHE_SLOTS - 1);
    const cached = this.#keys[slot]!;
    if (equalsAscii(cached, bytes, start, length)) return cached;
    const text = decodeText(bytes, start, end);
    if (text?.length === length) this.#keys[slot] = text;
    return text;
  }
}

/** Whether the bytes equal the character codes of `text`. */
export function equalsAscii(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
