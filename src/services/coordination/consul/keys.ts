import { encoder } from '../../../base/core/utf8.js';
import { decoder } from '../entry.js';

const SLASH = 0x2f;
const PLAIN = /[\w-]/;

/** How the keys of a store are named in Consul. */
export class Keys {
  readonly #prefix: string;
  readonly #encodedLength: number;
  /** What all keys in Consul begin with. */
  readonly stored: string;

  constructor(prefix: string, encodesPrefix: boolean) {
    const encoded = encodeKey(prefix);
    this.#prefix = prefix;
    this.#encodedLength = encoded.length;
    this.stored = encodesPrefix ? encoded : prefix;
  }

  /** The name in Consul of a key, or of the beginning of keys. */
  encode(key: string): string {
    return this.stored + encodeKey(this.#prefix + key).slice(this.#encodedLength);
  }

  /** The same as a part of a URL. */
  path(key: string): string {
    return this.encode(key).split('/').map(encodeURIComponent).join('/');
  }

  /** The key that {@link Keys.encode} was given. */
  decode(name: string): string {
    const encoded = name.slice(this.stored.length);
    if (!encoded.includes('.')) return encoded;
    const binary = encoded.replace(/\.([0-9a-f]{2})/g, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
    return decoder.decode(Uint8Array.from(binary, (character) => character.charCodeAt(0)));
  }
}

/** Whether a prefix can stand in a URL as it is: empty parts, `.` and `..` are removed on the way. */
export function isLiteral(prefix: string): boolean {
  return !/^\/|\/\/|(^|\/)\.{1,2}(\/|$)|\p{Surrogate}/u.test(prefix);
}

/**
 * A key as Consul takes it: it refuses some characters, and its HTTP server some slashes and dots. Bytes other than letters, digits, `-`, `_`
 * and single slashes become a dot and two digits. Keys that begin with a text still do so.
 */
function encodeKey(key: string): string {
  let encoded = '';
  let before = SLASH;
  for (const byte of encoder.encode(key)) {
    const character = String.fromCharCode(byte);
    const isPlain = byte === SLASH ? before !== SLASH : PLAIN.test(character);
    encoded += isPlain ? character : `.${byte.toString(16).padStart(2, '0')}`;
    before = byte;
  }
  return encoded;
}
