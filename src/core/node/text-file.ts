import { createReadStream } from 'node:fs';
import { isQuorateError, MalformedError, QuorateError } from '../errors.ts';
import { readText } from '../text.ts';

/**
 * Reads a file that a person wrote, in any form that `readText` accepts: settings, keys, secrets, plans. Also reads
 * pipes.
 *
 * @throws QuorateError with code `too-large`; MalformedError naming the file; file system errors
 */
export async function readTextFile(path: string | URL, maxBytes = 16 * 1024 * 1024): Promise<string> {
  const bytes = Buffer.concat((await createReadStream(path, { end: maxBytes }).toArray()) as Buffer[]);
  const tooLarge = `${String(path)} has more than ${maxBytes} bytes; check that it is the right file`;
  if (bytes.length > maxBytes) throw new QuorateError('too-large', tooLarge);
  try {
    return readText(bytes);
  } catch (cause) {
    throw isQuorateError(cause) ? new MalformedError(`${String(path)}: ${cause.message}`, { cause }) : cause;
  }
}
