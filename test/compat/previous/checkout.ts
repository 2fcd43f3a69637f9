import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** Unpacks a commit into `folder`, with today's source and dependencies in place of its own. */
export function checkOut(commit: string, folder: string): void {
  const archive = join(folder, 'release.tar');
  execFileSync('git', ['archive', '--output', archive, commit]);
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  for (const path of [archive, join(folder, 'src')]) rmSync(path, { recursive: true });
  cpSync('src', join(folder, 'src'), { recursive: true });
  const manifestOf = (root: string) =>
    JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: object };
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ ...manifestOf('.'), scripts: manifestOf(folder).scripts }),
  );
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
}

/** Whether a test file in `old`, or a helper that it uses, is different or missing in `current`. */
export function wasEdited(file: string, old: string, current: string): boolean {
  const used = new Set([file]);
  for (const path of used) {
    const text = readFileSync(join(old, path), 'utf8');
    if (!existsSync(join(current, path)) || readFileSync(join(current, path), 'utf8') !== text) return true;
    for (const [, name] of text.matchAll(/'([\w./-]+)\.[jt]s'/g)) {
      const helper = join(dirname(path), `${name}.ts`);
      if (helper.startsWith('test/') && existsSync(join(old, helper))) used.add(helper);
    }
  }
  return false;
}
