import { encoder } from '../../../core/utf8.ts';
import { decoder } from '../entry.ts';

const SLASH = 0x2f;
const UNESCAPED_CHARACTER = /[\w-]/;

/** Maps store keys to Consul keys and back. */
export class KeyCodec {
  readonly #prefix: string;
  readonly #encodedLength: number;
  /** The prefix as it is stored in Consul. */
  readonly storedPrefix: string;

  constructor(prefix: string, encodesPrefix: boolean) {
    const encoded = encodeKey(prefix);
    this.#prefix = prefix;
    this.#encodedLength = encoded.length;
    this.storedPrefix = encodesPrefix ? encoded : prefix;
  }

  /** Returns the Consul name of a key or key prefix. */
  encode(key: string): string {
    return this.storedPrefix + encodeKey(this.#prefix + key).slice(this.#encodedLength);
  }

  /** Returns the Consul name of a key, escaped for a URL path. */
  path(key: string): string {
    return this.encode(key).split('/').map(encodeURIComponent).join('/');
  }

  /** The inverse of {@link KeyCodec.encode}. */
  decode(name: string): string {
    const encoded = name.slice(this.storedPrefix.length);
    if (!encoded.includes('.')) return encoded;
    const binary = encoded.replace(/\.([0-9a-f]{2})/g, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
    return decoder.decode(Uint8Array.from(binary, (character) => character.charCodeAt(0)));
  }
}

/** Whether a prefix survives URL normalization, which removes empty segments, `.` and `..`. */
export function isLiteral(prefix: string): boolean {
  return !/^\/|\/\/|(^|\/)\.{1,2}(\/|$)/.test(prefix) && prefix.isWellFormed();
}

/**
 * Escapes a key, because Consul rejects some characters and its HTTP server rejects some slashes and dots. Bytes other
 * than letters, digits, `-`, `_` and single slashes become a dot and two hex digits. The encoding preserves prefixes.
 */
function encodeKey(key: string): string {
  let encoded = '';
  let previous = SLASH;
  for (const byte of encoder.encode(key)) {
    const character = String.fromCharCode(byte);
    const isPlain = byte === SLASH ? previous !== SLASH : UNESCAPED_CHARACTER.test(character);
    encoded += isPlain ? character : `.${Uint8Array.of(byte).toHex()}`;
    previous = byte;
  }
  return encoded;
}
