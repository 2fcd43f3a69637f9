import { isBytes } from '../../core/bytes.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkRecord } from '../../core/options.ts';
import { encoder } from '../../core/utf8.ts';
import * as Bytes from './bytes.ts';
import { checkHeaderSize, HEADER_NAME, type Format } from './record.ts';

/**
 * The record codec for `format: 'bytes'`. Engines store only strings, so binary values are escaped as base64. Keys and
 * headers that do not fit the ordinary fields are preserved in one extra header.
 */
export const BYTES_FORMAT: Format = {
  keyOf,
  encode({ key = null, data, headers = {} }, id) {
    if (data !== null && !isBytes(data))
      throw new InvalidOptionError('data', data, "a Uint8Array or null, since the stream has format: 'bytes'");
    const plain: Record<string, string> = {};
    const escapedHeaders: Bytes.EscapedHeader[] = [];
    for (const [name, escaped] of checkRecord('headers', headers, 'an object of strings')) {
      if (checkText('the name of a header', name) === 'quorate-id')
        throw new InvalidOptionError('the name of a header', name, 'another name; give the id of a record as id');
      const values = Bytes.unescapeValues(checkText(`headers.${name}`, escaped));
      const fits = values.length === 1 && HEADER_NAME.test(name) && name !== Bytes.ORIGINALS_HEADER;
      const text = fits ? Bytes.plainText(values[0]!) : undefined;
      if (text === undefined) escapedHeaders.push([name, Bytes.escapeValues(values)]);
      else plain[name] = text;
    }
    const storedKey = key === null ? null : keyOf(key);
    const value = key === null ? null : Bytes.unescapeValue(key);
    const storedHeaders = Bytes.withOriginals(plain, value === storedKey ? null : value, escapedHeaders);
    return { id, key: storedKey, data: Bytes.toData(data), headers: checkHeaderSize(storedHeaders) };
  },
  decode(record) {
    const value = Bytes.fromData(record.data);
    return { ...Bytes.originalsOf(record), data: typeof value === 'string' ? encoder.encode(value) : value };
  },
};

/**
 * Converts a user's key to the form that engines store. Never returns an empty string, because some engines treat an
 * empty key as no key.
 */
function keyOf(key: string): string {
  return Bytes.shortKey(Bytes.unescapeValue(checkText('key', key))) || 'base64:';
}

function checkText(option: string, text: unknown): string {
  if (typeof text === 'string' && text.isWellFormed()) return text;
  throw new InvalidOptionError(option, text, 'a string without lone surrogates; write bytes as "base64:..."');
}
