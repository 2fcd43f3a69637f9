import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { readTextFile } from '../../../src/core/node/text-file.ts';
import { temporaryFiles } from '../../services/config/node/temporary-folder.ts';

const write = temporaryFiles();
const ENCODINGS: Readonly<Record<string, (text: string) => Uint8Array>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-16LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(text, 'utf16le').swap16(),
};

describe('readTextFile', () => {
  it.each(Object.entries(ENCODINGS))(
    'reads %s with any line endings, with or without a byte-order mark',
    async (_, encode) => {
      for (const mark of ['', '\uFEFF'])
        for (const end of ['\n', '\r\n', '\r'])
          expect(await readTextFile(write('a', encode(`${mark}a: größer${end}b: 🎉${end}`)))).toBe(
            'a: größer\nb: 🎉\n',
          );
    },
  );

  it('reads characters and line endings that span chunk boundaries', async () => {
    const text = await readTextFile(write('a', '€\r\n'.repeat(100_000)));
    expect(text === '€\n'.repeat(100_000)).toBe(true);
  });

  it('reads an empty file given as a URL', async () => {
    expect(await readTextFile(pathToFileURL(write('a', '')))).toBe('');
  });

  it('accepts a file at the size limit, and rejects a file one byte over', async () => {
    const path = write('a', 'ääääa');
    expect(await readTextFile(path, 9)).toBe('ääääa');
    await expect(readTextFile(path, 8)).rejects.toMatchObject({
      code: 'too-large',
      message: expect.stringContaining(`${path} has more than 8 bytes`),
    });
  });

  it('reports the file and line of non-UTF-8 text without quoting the content', async () => {
    const path = write('a', Buffer.from('a\r\nswordfish ä', 'latin1'));
    await expect(readTextFile(path)).rejects.toMatchObject({
      code: 'malformed',
      message: `${path}: line 2 of the text is not UTF-8: save it as UTF-8`,
    });
  });

  it('propagates file system errors', async () => {
    const path = write('a', '');
    await expect(readTextFile(`${path}.missing`)).rejects.toMatchObject({ code: 'ENOENT' });
    await expect(readTextFile(dirname(path))).rejects.toMatchObject({ code: 'EISDIR' });
  });
});
