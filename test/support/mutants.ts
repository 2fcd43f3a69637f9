import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A known bug, planted by replacing one passage of one source file. */
export interface Mutant {
  readonly name: string;
  /** The test file that must fail, relative to the project. `NAME.` matches that name's files in every suite. */
  readonly suite: string;
  /** Relative to `src/`. */
  readonly file: string;
  /** The text to replace. It must occur exactly once. */
  readonly find: string;
  readonly replace: string;
}

const root = new URL('../../', import.meta.url);

/**
 * Copies the sources, plants the bug, and returns the path of the copied `src/`, which a test can import alongside the
 * originals. Unless the bug is in `core`, that folder is symlinked, so both share singletons such as `NOTHING`.
 */
export function plant(mutant: Mutant): string {
  const real = new URL('src/', root);
  const copy = new URL('src/', folderOf(mutant));
  removeMutant(mutant);
  const shared = new URL('core', real);
  const isShared = !mutant.file.startsWith('core/');
  cpSync(real, copy, { recursive: true, filter: (path) => !isShared || path !== fileURLToPath(shared) });
  if (isShared) symlinkSync(shared, new URL('core', copy));
  plantIn(fileURLToPath(folderOf(mutant)), mutant);
  return fileURLToPath(copy);
}

/**
 * Copies the sources, tests and configuration, so that every suite in the copy runs against a planted bug. Returns the
 * folder.
 */
export function copyProject(name: string): string {
  const folder = new URL(`.mutants/${name}/`, root);
  const settings = readdirSync(root).filter((file) => /\.(json|ts|md)$/.test(file));
  for (const path of ['src', 'test', 'examples', 'scripts', ...settings])
    cpSync(new URL(path, root), new URL(path, folder), {
      recursive: true,
      filter: (from) => !from.endsWith('node_modules'),
    });
  for (const path of ['node_modules', 'bench', 'docs']) symlinkSync(new URL(path, root), new URL(path, folder));
  return fileURLToPath(folder);
}

/** Plants the bug in a copy of the project. Returns a function that restores the file. */
export function plantIn(folder: string, mutant: Mutant): () => void {
  const file = join(folder, 'src', mutant.file);
  const source = readFileSync(file, 'utf8');
  const occurrences = source.split(mutant.find).length - 1;
  if (occurrences !== 1) {
    throw new Error(`mutant "${mutant.name}": its passage is ${occurrences} times in ${mutant.file}, not once`);
  }
  writeFileSync(
    file,
    source.replace(mutant.find, () => mutant.replace),
  );
  return () => writeFileSync(file, source);
}

/** Removes the copy that {@link plant} created. */
export function removeMutant(mutant: Mutant): void {
  rmSync(folderOf(mutant), { recursive: true, force: true });
}

function folderOf(mutant: Mutant): URL {
  return new URL(`.mutants/${mutant.name.replaceAll(/\W+/g, '-')}/`, root);
}
