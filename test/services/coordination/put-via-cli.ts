import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

/**
 * Writes the key `greeting` through the CLI.
 *
 * @param url - the `--store` URL, which must already have a query string
 * @param secrets - each is written to a file, whose path is added to the URL as `NAME-file`
 */
export async function putViaCli(
  url: string,
  secrets: Record<'ca' | 'cert' | 'key' | 'password', string>,
): Promise<void> {
  const folder = await temporaryDirectory();
  for (const [name, text] of Object.entries(secrets)) await writeFile(join(folder, name), text);
  const store = [url, ...Object.keys(secrets).map((name) => `${name}-file=${join(folder, name)}`)].join('&');
  let output = '';
  const append = (text: string): void => void (output += text);
  const code = await runCommand(['kv', '--store', store, 'put', 'greeting', 'hello'], { out: append, error: append });
  expect(code, output).toBe(0);
}
