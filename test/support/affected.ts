/** Finds the test files that a change can affect, from the static imports of the project. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { entries } from '../../scripts/entries.js';

/** Every test depends on these files, and on what they import. */
const SHARED = [
  'package.json',
  'package-lock.json',
  'vitest.config.ts',
  'test/support/setup.ts',
  'test/support/loader/setup.js',
  'test/support/loader/hooks.js',
];

const IMPORT = /^(?:import|export) (?!type )(?:[^';]*? from )?'([^']+)'|\bimport\('([^']+)'\)/gm;

/** Test code that reads files, starts processes or computes an import can depend on files that it does not import. */
const HIDDEN_INPUT =
  /\b(readFile|readdir|glob|createRequire)(Sync)?\(|'(node:(child_process|worker_threads|cluster)|esbuild|typescript)'|\bimport\([^']/;

const sources = new Map(entries.map(({ name, source }) => [name, source]));

/** Returns a file of the project, or `undefined` if it does not exist. */
export type ReadFile = (path: string) => string | undefined;

const readProjectFile: ReadFile = (path) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);

/** The files that a module imports. `x.js` stands for `x.ts` too, and the file may have been deleted. */
function importsOf(file: string, text: string): string[] {
  return Array.from(text.matchAll(IMPORT), (match) => (match[1] ?? match[2])!).flatMap((specifier) => {
    if (!specifier.startsWith('.')) return sources.get(specifier) ?? [];
    const path = posix.join(posix.dirname(file), specifier);
    return [path, path.replace(/\.js$/, '.ts')];
  });
}

/** Returns those of `tests` that import a changed file, even indirectly, or whose inputs cannot be known. */
export function affectedTests(tests: readonly string[], changed: readonly string[], read = readProjectFile): string[] {
  if (changed.length === 0) return [];
  const importers = new Map<string, string[]>([...SHARED, ...tests].map((file) => [file, []]));
  const withHiddenInput: string[] = [];
  for (const file of importers.keys()) {
    const text = read(file) ?? '';
    if (!file.startsWith('src/') && HIDDEN_INPUT.test(text)) withHiddenInput.push(file);
    for (const path of importsOf(file, text)) importers.set(path, [...(importers.get(path) ?? []), file]);
  }
  const withImporters = (files: readonly string[]): Set<string> => {
    const found = new Set(files);
    for (const file of found) for (const importer of importers.get(file) ?? []) found.add(importer);
    return found;
  };
  const [affected, unknown] = [withImporters(changed), withImporters(withHiddenInput)];
  if (SHARED.some((file) => affected.has(file))) return [...tests];
  return tests.filter((test) => affected.has(test) || unknown.has(test));
}
