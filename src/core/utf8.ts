/** Converts strings to UTF-8 and back. */

/** The shared UTF-8 encoder. A lone surrogate becomes U+FFFD. */
export const encoder = /* @__PURE__ */ new TextEncoder();

/** Decodes documents: drops a byte-order mark, and replaces invalid bytes with U+FFFD. */
export const decoder = /* @__PURE__ */ new TextDecoder();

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
