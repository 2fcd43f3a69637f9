import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { suiteOfFile, testFiles, type Suite } from '../../support/suites.ts';

/** A source file, or some of its lines, in Stryker's notation: `src/a.ts` or `src/a.ts:10-20`. */
export type Target = string;

export const fileOf = (target: Target): string => target.split(':')[0]!;

const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: Infinity });

const isSource = (target: Target): boolean => /^src\/(?!entries\/).+\/.+\.ts$/.test(fileOf(target));

/** The source files under some paths, including files that are not committed yet. */
export function filesIn(paths: readonly string[], cwd = '.'): Target[] {
  return git(cwd, 'ls-files', '--cached', '--others', '--exclude-standard', '--', ...paths)
    .split('\n')
    .filter(isSource);
}

/** The source lines that were added or edited since a commit, including changes that are not committed yet. */
export function changedSince(commit: string, cwd = '.'): Target[] {
  const diff = git(cwd, 'diff', '-U0', '-M', '--no-prefix', '--no-color', '--no-ext-diff', commit, '--', 'src');
  const targets: Target[] = [];
  let file = '';
  for (const [, path, start, count = '1'] of diff.matchAll(/^(?:\+\+\+ (\S+)|@@ \S+ \+(\d+)(?:,(\d+))? @@)/gm)) {
    if (path !== undefined) file = path;
    else if (count !== '0') targets.push(`${file}:${start}-${Number(start) + Number(count) - 1}`);
  }
  const untracked = git(cwd, 'ls-files', '--others', '--exclude-standard', 'src').split('\n');
  return [...targets, ...untracked].filter(isSource);
}

/** The test files of the given suites in a folder, without its subfolders. */
export function testsIn(folder: string, suites: readonly Suite[]): string[] {
  const files = existsSync(folder) ? testFiles(folder) : [];
  return files.filter((file) => dirname(file) === folder && suites.includes(suiteOfFile(file)));
}

/** The test folder that mirrors a source file's folder, or else its nearest parent that has tests. */
export function nearbyFolder(target: Target, suites: readonly Suite[]): string {
  let folder = dirname(fileOf(target)).replace('src', 'test');
  while (folder !== 'test' && testsIn(folder, suites).length === 0) folder = dirname(folder);
  return folder;
}
