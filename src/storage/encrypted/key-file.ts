import { InvalidOptionError } from '../../core/errors.ts';
import { readTextFile } from '../../core/node/text-file.ts';
import { withDescriptor } from '../file/descriptors.ts';
import { KEY_BYTES } from './keyring.ts';

/**
 * Reads keys from a text file: one per line, as 64 hexadecimal digits or in base64, newest first. Empty lines and lines
 * that begin with `#` are ignored.
 *
 * @throws (as rejections) InvalidOptionError for invalid contents (the message names the file and the line, never the
 * key); the error of the file system if the file cannot be read
 */
export async function readKeyFile(path: string): Promise<Uint8Array[]> {
  const lines = (await withDescriptor(() => readTextFile(path))).split(/\r\n|\r|\n/);
  const keys: Uint8Array[] = [];
  for (const [i, line] of lines.entries()) {
    const trimmed = line.trim();
    if (trimmed === '' || trimmed.startsWith('#')) continue;
    const key = parseKey(trimmed);
    if (key === null) throw invalidKeyError(`line ${i + 1} of ${path}`, `${trimmed.length} characters`);
    keys.push(key);
  }
  if (keys.length === 0) throw invalidKeyError(path, 'without keys');
  return keys;
}

function parseKey(text: string): Uint8Array | null {
  if (/^[\da-f]{64}$/i.test(text)) return Uint8Array.fromHex(text);
  const key = /^[\w+/-]{43}=?$/.test(text) ? Buffer.from(text, 'base64') : null; // also accepts base64url
  return key?.length === KEY_BYTES ? Uint8Array.from(key) : null;
}

function invalidKeyError(where: string, found: string): InvalidOptionError {
  const allowed = `${KEY_BYTES} random bytes in hexadecimal digits or base64, as openssl rand -hex ${KEY_BYTES} makes them`;
  return new InvalidOptionError(where, found, allowed);
}
