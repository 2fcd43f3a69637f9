import { copyFileSync, cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** A known bug, planted by replacing one passage of one source file. */
export interface Mutant {
  readonly name: string;
  /** The test file that must fail, relative to the project. `NAME.` stands for the files of that name in all runs. */
  readonly suite: string;
  /** Relative to `src/`. */
  readonly file: string;
  /** The passage, which must be there exactly once. */
  readonly find: string;
  readonly replace: string;
}

const root = new URL('../', import.meta.url);

/**
 * Copies the sources, plants the bug, and returns the path of the copied `src/`, whose modules a test can use beside the
 * originals. `core` is the real one, unless the bug is there: what both share (the one NOTHING, for instance) is the same.
 */
export function plant(mutant: Mutant): string {
  const real = new URL('src/', root);
  const copy = new URL('src/', folderOf(mutant));
  uproot(mutant);
  const shared = new URL('base/core', real);
  const isShared = !mutant.file.startsWith('base/core/');
  cpSync(real, copy, { recursive: true, filter: (path) => !isShared || path !== fileURLToPath(shared) });
  if (isShared) symlinkSync(shared, new URL('base/core', copy));
  edit(mutant);
  return fileURLToPath(copy);
}

/**
 * Copies all sources, plants the bug there, and copies the tests and their configuration beside them, so that every suite
 * meets the bug, whatever is between them; returns the folder to run it in.
 */
export function plantWithTests(mutant: Mutant): string {
  const folder = folderOf(mutant);
  uproot(mutant);
  for (const name of ['src/', 'test/']) cpSync(new URL(name, root), new URL(name, folder), { recursive: true });
  edit(mutant);
  copyFileSync(new URL('vitest.config.ts', root), new URL('vitest.config.ts', folder));
  for (const name of ['scripts', 'examples']) symlinkSync(new URL(name, root), new URL(name, folder));
  return fileURLToPath(folder);
}

function edit(mutant: Mutant): void {
  const file = new URL(`src/${mutant.file}`, folderOf(mutant));
  const source = readFileSync(file, 'utf8');
  const places = source.split(mutant.find).length - 1;
  if (places !== 1) {
    throw new Error(`mutant "${mutant.name}": its passage is ${places} times in ${mutant.file}, not once`);
  }
  writeFileSync(
    file,
    source.replace(mutant.find, () => mutant.replace),
  );
}

/** Removes what {@link plant} made. */
export function uproot(mutant: Mutant): void {
  rmSync(folderOf(mutant), { recursive: true, force: true });
}

function folderOf(mutant: Mutant): URL {
  return new URL(`.mutants/${mutant.name.replaceAll(/\W+/g, '-')}/`, root);
}
