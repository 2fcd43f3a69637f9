import { describe, expect, it } from 'vitest';
import { readText } from '../../src/entries/core.ts';

const TEXT = '{"name":"größer"}\n{"name":"日本"}\n';

function utf16(text: string, mark: string): { le: Buffer; be: Buffer } {
  const le = Buffer.from(mark + text, 'utf16le');
  return { le, be: Buffer.from(le).swap16() };
}

describe('readText', () => {
  it.each<[string, string | Uint8Array]>([
    ['a string', TEXT],
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${TEXT}`)],
    ['UTF-16, little-endian', utf16(TEXT, '\uFEFF').le],
    ['UTF-16, big-endian', utf16(TEXT, '\uFEFF').be],
    ['UTF-16 without a byte-order mark, little-endian', utf16(TEXT, '').le],
    ['UTF-16 without a byte-order mark, big-endian', utf16(TEXT, '').be],
    ['CRLF line endings', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
    ['CR line endings', TEXT.replaceAll('\n', '\r')],
    ['a string that kept its byte-order mark', `\uFEFF${TEXT}`],
  ])('reads %s', (_, content) => {
    expect(readText(content)).toBe(TEXT);
  });

  it('rejects unsupported encodings, and explains the fix', () => {
    const latin = Buffer.from('a\r\nb\ngr\xf6\xdfer\n', 'latin1');
    expect(() => readText(latin)).toThrow('line 3 of the text is not UTF-8: save it as UTF-8');
    expect(() => readText(utf16(TEXT, '\uFEFF').le.toString())).toThrow('pass the bytes of the file');
    expect(() => readText(Buffer.from([0x50, 0x4b, 3, 4, 0, 0]))).toThrow('save it as UTF-8');
    expect(() => readText(7 as never)).toThrow('content is 7; it must be a Uint8Array');
  });

  it('reads an empty file', () => {
    expect(readText(new Uint8Array(0))).toBe('');
  });
});
