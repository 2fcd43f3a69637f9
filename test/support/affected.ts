/** Finds the test files that a change can affect, from the static imports of the project. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { entries } from '../../scripts/entries.js';

/** Every test depends on these files, and on what they import. */
const SHARED = ['package.json', 'package-lock.json', 'vitest.config.ts', 'test/support/setup.ts'];

const IMPORT = /^(?:import|export) (?!type )(?:([^';]*?) from )?'([^']+)'|\bimport\('([^']+)'\)/gm;

/** Test code that reads files, starts processes or computes an import can depend on files that it does not import. */
const HIDDEN_INPUT =
  /\b(readFile|readdir|glob|createRequire)(Sync)?\(|'(node:(child_process|worker_threads|cluster)|esbuild|typescript)'|\bimport\([^']/;

/** Marks a dependency on a file, but not on all that the file imports. */
const ONLY_ITSELF = '#itself';

const sources = new Map(entries.map(({ name, source }) => [name, source]));

/** Returns a file of the project, or `undefined` if it does not exist. */
export type ReadFile = (path: string) => string | undefined;

const readProjectFile: ReadFile = (path) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);

/** The names in the braces of an import or export, on one side of each `as`. `undefined` stands for all names. */
function namesIn(clause: string | undefined, side: 0 | -1): string[] | undefined {
  const list = /^\{([^]*)\}$/.exec(clause ?? '')?.[1];
  return list?.split(',').map((item) => item.trim().split(' as ').at(side)!);
}

/**
 * The files that a module imports. They may have been deleted.
 *
 * @param wanted - set for a file of `src/entries`, which only re-exports: the names that its importer uses
 */
function importsOf(file: string, read: ReadFile, wanted?: readonly string[]): string[] {
  return Array.from((read(file) ?? '').matchAll(IMPORT)).flatMap(([, clause, specifier = '', dynamic = specifier]) => {
    if (wanted !== undefined && namesIn(clause, -1)?.some((name) => wanted.includes(name)) === false) return [];
    const path = dynamic.startsWith('.') ? posix.join(posix.dirname(file), dynamic) : sources.get(dynamic);
    if (path === undefined) return [];
    const names = namesIn(clause, 0);
    if (names === undefined || !path.startsWith('src/entries/')) return [path];
    return [`${path}${ONLY_ITSELF}`, ...importsOf(path, read, names)];
  });
}

/** Returns those of `tests` that import a changed file, even indirectly, or whose inputs cannot be known. */
export function affectedTests(tests: readonly string[], changed: readonly string[], read = readProjectFile): string[] {
  if (changed.length === 0) return [];
  const importers = new Map<string, string[]>([...SHARED, ...tests].map((file) => [file, []]));
  const withHiddenInput: string[] = [];
  for (const file of importers.keys()) {
    if (!file.startsWith('src/') && HIDDEN_INPUT.test(read(file) ?? '')) withHiddenInput.push(file);
    for (const path of importsOf(file, read)) importers.set(path, [...(importers.get(path) ?? []), file]);
  }
  const withImporters = (files: readonly string[]): Set<string> => {
    const found = new Set(files);
    for (const file of found) for (const importer of importers.get(file) ?? []) found.add(importer);
    return found;
  };
  const [affected, unknown] = [
    withImporters(changed.flatMap((file) => [file, file + ONLY_ITSELF])),
    withImporters(withHiddenInput),
  ];
  if (SHARED.some((file) => affected.has(file))) return [...tests];
  return tests.filter((test) => affected.has(test) || unknown.has(test));
}
