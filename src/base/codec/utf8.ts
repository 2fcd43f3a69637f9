import { warnOnce } from '../core/report.js';
import { createDecoder, encoder } from '../core/utf8.js';

/** From here on the decoder of the platform is faster than a loop. */
export const PLATFORM_BYTES = 24;

/**
 * Up to so many characters a lone surrogate is three bytes of its own, which is not UTF-8; in longer texts it is U+FFFD. So it is in
 * `@msgpack/msgpack`, and members of all versions must get the same texts.
 */
const MAX_SURROGATE_TEXT = 50;
const MAX_SURROGATE_BYTES = 3 * MAX_SURROGATE_TEXT;

const LONE_SURROGATE = /\p{Surrogate}/u;

const REPLACED = 'a lone surrogate was encoded as U+FFFD; cut strings between characters, or send them as bytes';

const SURROGATE_LEAD = 0xed;

const KEY_SLOTS = 256;
const MAX_KEY_BYTES = 24;

const platform = /* @__PURE__ */ createDecoder({ fatal: true, ignoreBOM: true });

/** Writes a text as UTF-8, which takes three bytes for each unit at most, and returns how many it took. */
export function encodeText(text: string, bytes: Uint8Array, start: number): number {
  const { length } = text;
  if (length < PLATFORM_BYTES) {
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

/** As {@link encodeText}, but for lone surrogates in short texts. */
export function encodeKeepingSurrogates(text: string, bytes: Uint8Array, start: number): number {
  const written = encodeText(text, bytes, start);
  if (written === text.length || isWellFormed(text)) return written;
  if (text.length > MAX_SURROGATE_TEXT) {
    warnOnce(REPLACED, 'not-encodable', () => REPLACED);
    return written;
  }
  let at = start;
  for (const character of text) {
    const code = character.charCodeAt(0);
    if (LONE_SURROGATE.test(character))
      bytes.set([SURROGATE_LEAD, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)], at);
    at += encoder.encode(character).length;
  }
  return written;
}

/** Whether {@link encodeKeepingSurrogates} changes a text. */
export function losesSurrogate(text: string): boolean {
  return text.length > MAX_SURROGATE_TEXT && !isWellFormed(text);
}

/** Whether a text has no lone surrogate. The method of the platform is faster, and older browsers lack it. */
export function isWellFormed(text: string & { isWellFormed?(): boolean }): boolean {
  return text.isWellFormed?.() ?? !LONE_SURROGATE.test(text);
}

/** The text of the bytes from `start` to `end`; undefined when they are neither UTF-8 nor what our encoder writes. */
export function decodeText(bytes: Uint8Array, start: number, end: number): string | undefined {
  const text = end - start < PLATFORM_BYTES ? decodeAscii(bytes, start, end) : undefined;
  if (text !== undefined) return text;
  const part = bytes.subarray(start, end);
  try {
    return platform.decode(part);
  } catch {
    return part.length > MAX_SURROGATE_BYTES ? undefined : decodeWithSurrogates(part);
  }
}

/** Four characters at a time: each call and each concatenation costs more than a character. */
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
      text += platform.decode(bytes.subarray(from, at));
      text += String.fromCharCode(0xd000 | ((second & 0x3f) << 6) | (third & 0x3f));
      from = at + 3;
    }
    return text + platform.decode(bytes.subarray(from));
  } catch {
    return undefined;
  }
}

/** Short keys that were seen lately, so that the same key of many objects is one string. Changes no result. */
export class KeyCache {
  readonly #keys = new Array<string>(KEY_SLOTS).fill('');

  /** As {@link decodeText}. */
  decode(bytes: Uint8Array, start: number, end: number): string | undefined {
    const length = end - start;
    if (length > MAX_KEY_BYTES) return decodeText(bytes, start, end);
    let hash = length;
    for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
    const slot = (hash ^ (hash >>> 8)) & (KEY_SLOTS - 1);
    const known = this.#keys[slot]!;
    if (isAscii(known, bytes, start, length)) return known;
    const text = decodeText(bytes, start, end);
    if (text?.length === length) this.#keys[slot] = text;
    return text;
  }
}

/** Whether these bytes are the characters of a text, one for each. */
export function isAscii(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
