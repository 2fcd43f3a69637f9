/**
 * Downloads and unpacks the tar archive of a program version. Verifies its SHA-256 digest, and rejects path traversal.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdir, readlink, realpath, writeFile } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import { isErrorOf } from '../../../core/realms.ts';
import { platformFetch } from '../../../engines/client/platform-fetch.ts';
import type { VersionSource } from './source.ts';

const MAX_ARCHIVE_BYTES = 4 * 2 ** 30;
/** The size limit of tar's file listing: enough for about a million names. */
const MAX_LIST_BYTES = 2 ** 27;

/** Downloads an archive to a file. Throws if it is incomplete or its digest does not match. */
export async function download(
  { url, sha256 }: VersionSource,
  file: string,
  signal: AbortSignal,
  maxBytes = MAX_ARCHIVE_BYTES,
): Promise<void> {
  const { ok, status, headers, body } = await platformFetch(url, {
    signal,
    headers: { 'accept-encoding': 'identity' },
  });
  if (!ok || body === null) {
    await body?.cancel();
    throw Object.assign(new Error(`the server answered ${status}, not 200`), { status });
  }
  const hash = createHash('sha256');
  async function* hashed(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw new Error(`the archive has more than ${maxBytes} bytes`);
      hash.update(chunk);
      yield chunk;
    }
  }
  await writeFile(file, hashed(body));
  const found = hash.digest('hex');
  const encoding = headers.get('content-encoding');
  const hint = encoding === null ? '' : `the server sent Content-Encoding: ${encoding}, and after decoding `;
  if (found !== sha256) throw new Error(`${hint}its SHA-256 is ${found}, not ${sha256}`);
}

/** Whether a download failed because of the network, which `fetch` reports as a TypeError, or a busy server. */
export function isWorthRetrying(error: unknown): boolean {
  const { status = 0 } = error as { readonly status?: number };
  return isErrorOf(error, TypeError) || status === 429 || status >= 500;
}

/** Unpacks an archive into an empty folder. Throws if a path or a link leads out of it. */
export async function unpack(file: string, folder: string, signal: AbortSignal): Promise<void> {
  const list = await run('tar', ['-tf', file], signal);
  if (list === '') throw new Error('tar finds no files in it');
  const outside = list.split('\n').find(leadsOutside);
  if (outside !== undefined) throw new Error(`the path ${JSON.stringify(outside)} leads out of the version's folder`);
  await run('tar', ['-xf', file, '-C', folder, '--no-same-owner', '--no-same-permissions'], signal);
  await checkLinks(await realpath(folder)); // tar does not write through links that lead outside, but it creates them
}

/** Makes all files in a folder durable. */
export async function flush(folder: string, signal: AbortSignal): Promise<void> {
  await run('sync', ['-f', folder], signal);
}

function leadsOutside(path: string): boolean {
  return isAbsolute(path) || path.split('/').includes('..');
}

async function checkLinks(root: string, folder = root): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) await checkLinks(root, path);
    if (!entry.isSymbolicLink()) continue;
    const target = await realpath(path).catch(async () => resolve(folder, await readlink(path)));
    if (leadsOutside(relative(root, target)))
      throw new Error(`the link ${JSON.stringify(relative(root, path))} leads out of the version's folder`);
  }
}

async function run(command: string, args: readonly string[], signal: AbortSignal): Promise<string> {
  const env = { PATH: process.env['PATH'] }; // TAR_OPTIONS could turn off the checks of tar
  return (await promisify(execFile)(command, args, { env, signal, maxBuffer: MAX_LIST_BYTES })).stdout;
}
