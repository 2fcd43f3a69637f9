import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findProgram } from './installed.ts';

const run = promisify(execFile);

const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/quorate', import.meta.url));

/** Much faster than `fs.cp` for a thousand files, and preserves their owner. */
const copy = (from: string, to: string): Promise<unknown> => run('cp', ['-Rp', from, to]);

/** Creates the files of an empty database. `initialize` takes seconds, so it runs once for each version and user. */
export async function createEmptyDatabase(
  program: string,
  initialize: (folder: string) => Promise<unknown>,
  folder: string,
): Promise<void> {
  const { stdout } = await run(findProgram(program)!, ['--version']);
  const cached = join(CACHE, `${program}-${/ (\d+[.\d]*)/.exec(stdout)![1]}-${process.getuid?.() ?? ''}`);
  if (existsSync(cached)) return void (await copy(cached, folder));
  await initialize(folder);
  await mkdir(CACHE, { recursive: true });
  const fresh = await mkdtemp(join(CACHE, 'new-'));
  await copy(folder, join(fresh, 'data'));
  await rename(join(fresh, 'data'), cached).catch(() => {}); // another worker may have been faster
  await rm(fresh, { recursive: true });
}
