/** Maps store keys to NATS subjects and back. */
import { encoder } from '../../../core/utf8.ts';
import { decoder } from '../entry.ts';
/** The characters that need no escaping in a subject token. */
const UNESCAPED_CHARACTER = /^[\w-]$/;

/**
 * Encodes a key for use in a subject. `/` becomes `.`, so that the server can filter by segment. Disallowed bytes
 * become `=` and two hex digits.
 */
export function encodeKey(key: string): string {
  return key.split('/').map(encodePart).join('.');
}

/** Encodes any string as a single subject token. */
export function encodePart(part: string): string {
  if (part === '') return '='; // subject tokens cannot be empty
  const bytes = Array.from(encoder.encode(part), (byte) => {
    const character = String.fromCharCode(byte);
    return UNESCAPED_CHARACTER.test(character) ? character : `=${Uint8Array.of(byte).toHex()}`;
  });
  return bytes.join('');
}

/** Undoes {@link encodeKey}. */
export function decodeKey(subject: string): string {
  if (!subject.includes('=')) return subject.replaceAll('.', '/');
  const parts = subject.split('.').map((part) => {
    const bytes = part === '=' ? [] : (part.match(/=..|./g) ?? []);
    return decoder.decode(Uint8Array.from(bytes, byteOf));
  });
  return parts.join('/');
}

function byteOf(encoded: string): number {
  return encoded.length === 1 ? encoded.charCodeAt(0) : Number.parseInt(encoded.slice(1), 16);
}

/** Returns a subject filter that covers all keys with a prefix. It matches the prefix only up to its last `/`. */
export function filterOf(prefix: string): string {
  const end = prefix.lastIndexOf('/');
  return end < 0 ? '>' : `${encodeKey(prefix.slice(0, end))}.>`;
}
