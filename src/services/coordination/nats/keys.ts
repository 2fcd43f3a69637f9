import { encoder } from '../../../base/core/utf8.js';
import { decoder } from '../entry.js';
/** What a part of a subject may have without being encoded. */
const PLAIN = /^[\w-]$/;

/** A key as a part of a subject: `/` becomes `.`, so that the server can filter by it, and what subjects do not take `=` with two digits. */
export function encodeKey(key: string): string {
  return key.split('/').map(encodePart).join('.');
}

/** Any text as one part of a subject. */
export function encodePart(part: string): string {
  if (part === '') return '='; // subjects have no empty parts
  const bytes = Array.from(encoder.encode(part), (byte) => {
    const character = String.fromCharCode(byte);
    return PLAIN.test(character) ? character : `=${byte.toString(16).padStart(2, '0')}`;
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

/** The subjects among which all keys with a prefix are: those that agree up to its last `/`. */
export function filterOf(prefix: string): string {
  const end = prefix.lastIndexOf('/');
  return end < 0 ? '>' : `${encodeKey(prefix.slice(0, end))}.>`;
}
