// The frozen data: one archive for each release, with a folder for each part.
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

const FOLDER = join(import.meta.dirname, 'archives');
const EXTENSION = '.tar.xz';

/** Whether today's version can write a part. A user's state has had no log of calls since 1.1.0. */
export const isStillWritten = (part) => !['state-raft', 'state-multi-paxos'].includes(part);

export const archiveOf = (commit) => join(FOLDER, commit + EXTENSION);

/** The commits whose data is frozen. */
export const frozenCommits = () => readdirSync(FOLDER).map((file) => basename(file, EXTENSION));

/** The names of the parts in an archive. */
export function partsOf(commit) {
  const paths = execFileSync('tar', ['-tf', archiveOf(commit)], { encoding: 'utf8' });
  return [...new Set(paths.match(/^[^/\n]+/gm))];
}

/** Extracts a part into a folder, and returns the path of its data. */
export function extractPart(commit, part, folder) {
  execFileSync('tar', ['-xf', archiveOf(commit), '-C', folder, part]);
  return join(folder, part);
}

/** Archives the parts in a folder. */
export function writeArchive(commit, folder) {
  const anonymous = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  execFileSync('tar', [...anonymous, '-cJf', archiveOf(commit), '-C', folder, ...readdirSync(folder)]);
}
