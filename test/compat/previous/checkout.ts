import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import type { Rename } from './renames.js';

function unpack(commit: string, folder: string, ...paths: string[]): void {
  const archive = join(folder, 'release.tar');
  execFileSync('git', ['archive', '--output', archive, commit, ...paths]);
  execFileSync('tar', ['-xmf', archive, '-C', folder]);
  rmSync(archive);
}

/** The tests of 1.0.0 expect `expect.poll` to call its function without arguments, as it did before Vitest 5. */
const POLL_WITHOUT_ARGUMENTS = `
import { expect } from 'vitest';
const { poll } = expect;
expect.poll = (read, options) => poll(() => read(), options);
`;

/** Unpacks a commit into `folder`, with today's source, loader and dependencies in place of its own. */
export function checkOut(commit: string, folder: string): void {
  unpack(commit, folder);
  rmSync(join(folder, 'src'), { recursive: true });
  for (const path of ['src', 'test/support/loader']) cpSync(path, join(folder, path), { recursive: true });
  appendFileSync(join(folder, 'test/support/loader/setup.js'), POLL_WITHOUT_ARGUMENTS);
  const manifestOf = (root: string) =>
    JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: object };
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ ...manifestOf('.'), scripts: manifestOf(folder).scripts }),
  );
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
}

/** Turns a folder from `checkOut` into the opposite combination: today's tests, with the commit's source. */
export function swapVersions(commit: string, folder: string): void {
  for (const path of ['src', 'test', 'dist']) rmSync(join(folder, path), { recursive: true, force: true });
  unpack(commit, folder, 'src');
  for (const path of ['test', 'scripts', 'vitest.config.ts'])
    cpSync(path, join(folder, path), { recursive: true, filter: (from) => !from.endsWith('node_modules') });
}

/** Re-exports renamed code under its old paths and names. `source` must be a temporary copy of `src`. */
export function restoreOldNames(source: string, renames: readonly Rename[]): void {
  for (const { file, movedTo = file, exports = {}, removed = [], rebuilt = '' } of renames) {
    if (!existsSync(join(source, movedTo)) && (movedTo !== file || removed.length === 0))
      throw new Error(`src/${movedTo} does not exist; correct its row in test/compat/previous/renames.ts`);
    const target = `./${relative(dirname(file), movedTo).replace(/\.ts$/, '.js')}`;
    const lines = Object.entries(exports).map(
      ([old, current]) => `export { ${current} as ${old} } from '${target}';\n`,
    );
    lines.push(...removed.map((name) => `export const ${name} = undefined;\n`));
    if (movedTo !== file) lines.push(`export * from '${target}';\n`);
    mkdirSync(dirname(join(source, file)), { recursive: true });
    appendFileSync(join(source, file), lines.join('') + rebuilt);
  }
}

/** Whether a file in `old`, or a helper, program or fixture that it names, is different or missing in `current`. */
export function wasEdited(file: string, old: string, current: string): boolean {
  const used = new Set([file]);
  for (const path of used) {
    const text = readFileSync(join(old, path), 'utf8');
    if (!existsSync(join(current, path)) || readFileSync(join(current, path), 'utf8') !== text) return true;
    for (const [, name] of text.matchAll(/'([\w./-]+\.\w+)'/g))
      for (const dependency of resolveName(name!, path, old)) used.add(dependency);
  }
  return false;
}

/** The tests, examples and docs that a quoted name in the file `from` may refer to. */
function resolveName(name: string, from: string, root: string): string[] {
  return [join(dirname(from), name), name]
    .flatMap((path) => [path, path.replace(/\.js$/, '.ts')])
    .filter((path) => /^(test|examples|docs)\//.test(path))
    .filter((path) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile());
}
