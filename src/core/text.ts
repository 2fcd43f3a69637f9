import { checkBytes } from './bytes.ts';
import { MalformedError } from './errors.ts';

/**
 * Decodes a text file: UTF-8 or UTF-16, with or without a byte-order mark. Converts all line endings to `\n`.
 *
 * Pass the bytes of the file. A string also works, if it was read in the right encoding.
 *
 * @throws {@link MalformedError} when the file has another encoding
 */
export function readText(content: string | Uint8Array): string {
  const text = typeof content === 'string' ? content : decode(checkBytes('content', content));
  if (text.includes('\0')) {
    const remedy = typeof content === 'string' ? 'pass the bytes of the file, or save it as UTF-8' : 'save it as UTF-8';
    throw new MalformedError(`the content is not text, or was read in the wrong encoding: ${remedy}`);
  }
  return text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n');
}

function decode(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    // Decode again leniently. The first replacement character shows which line has the invalid bytes.
    const [before = ''] = new TextDecoder(encoding).decode(bytes).split('\uFFFD', 1);
    const line = before.split(/\r\n?|\n/).length;
    throw new MalformedError(`line ${line} of the text is not ${encoding.toUpperCase()}: save it as UTF-8`, { cause });
  }
}

/** Detects the encoding by the byte-order mark. Without one, a zero byte in the first character indicates UTF-16. */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  return 'utf-8';
}
