/**
 * Converts strings to UTF-8 and back, with `TextEncoder` and `TextDecoder`. Where these are missing, as in jsdom, it
 * falls back to URI percent-encoding, which is also based on UTF-8. The fallback is slow, but adds very little to the
 * bundle size.
 */

/** The part of `TextEncoder` that we use. A lone surrogate becomes U+FFFD. */
interface Utf8Encoder {
  encode(text: string): Uint8Array<ArrayBuffer>;
  /** `target` must be large enough for the whole string. */
  encodeInto(text: string, target: Uint8Array): { readonly written: number };
}

/** The part of `TextDecoder` that we use. */
export interface Utf8Decoder {
  decode(bytes?: Uint8Array): string;
}

/** The shared UTF-8 encoder. */
export const encoder: Utf8Encoder = /* @__PURE__ */ createEncoder();

/** Decodes documents: drops a byte-order mark, and replaces invalid bytes with U+FFFD. */
export const decoder: Utf8Decoder = /* @__PURE__ */ createDecoder({});

/** The length of a byte array, or the UTF-8 length of a well-formed string. */
export function byteLength(value: string | Uint8Array): number {
  if (typeof value !== 'string' || /^[\0-\x7f]*$/.test(value)) return value.length;
  let bytes = value.length;
  for (let at = 0; at < value.length; at++) {
    const unit = value.charCodeAt(at);
    // One byte per code unit is already counted. A unit above 0x7ff takes three bytes, except that each half of a
    // surrogate pair takes two.
    if (unit > 0x7f) bytes += unit > 0x7ff && (unit & 0xf800) !== 0xd800 ? 2 : 1;
  }
  return bytes;
}

function createEncoder(): Utf8Encoder {
  if (typeof TextEncoder === 'function') return new TextEncoder();
  return {
    encode(text) {
      const parts = encodeURIComponent(text.toWellFormed()).match(/%..|./g) ?? [];
      return Uint8Array.from(parts, (part) => (part.length > 1 ? parseInt(part.slice(1), 16) : part.charCodeAt(0)));
    },
    encodeInto(text, target) {
      const bytes = this.encode(text);
      target.set(bytes);
      return { written: bytes.length };
    },
  };
}

/** The two, three or four percent-encoded bytes of a character, or any single byte. */
const CHARACTER = /%[cd].%[89ab].|%e.(?:%[89ab].){1,2}|%f.(?:%[89ab].){1,3}|%../g;

/**
 * Creates a UTF-8 decoder, with a fallback for platforms without `TextDecoder`. With `fatal`, the decoder throws for
 * invalid bytes. With `ignoreBOM`, it keeps a byte-order mark as text.
 */
export function createDecoder(options: { fatal?: boolean; ignoreBOM?: boolean }): Utf8Decoder {
  const { fatal = false, ignoreBOM = false } = options;
  if (typeof TextDecoder === 'function') return new TextDecoder('utf-8', { fatal, ignoreBOM });
  return {
    decode(bytes = new Uint8Array()) {
      const escaped = bytes.toHex().replace(/../g, '%$&');
      const text = fatal ? decodeURIComponent(escaped) : escaped.replace(CHARACTER, decodeOrReplace);
      return ignoreBOM ? text : text.replace(/^\uFEFF/, '');
    },
  };
}

function decodeOrReplace(escaped: string): string {
  try {
    return decodeURIComponent(escaped);
  } catch {
    return '\uFFFD';
  }
}
