// The rules `name-reuse`, `strict-peers` and `two-failures` each have a table with an entry for every part of the package.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';

/** The import paths without `quorate/`, and the command line. The root only re-exports the other paths. */
const PARTS = [...entries.filter(({ subpath }) => subpath !== '.').map(({ subpath }) => subpath.slice(2)), 'cli'];

type ByPartAndTitle<Value> = Readonly<Record<string, Readonly<Record<string, Value>>>>;

/** Tests, by part and title. */
export type Rows<Args extends unknown[] = []> = ByPartAndTitle<(...args: Args) => unknown>;

/** The rest of a rule's table, besides its rows. */
export interface Elsewhere {
  /** The tests in other folders that check the rule, by part and title. Each value is a file in `test`. */
  readonly tests: ByPartAndTitle<string>;
  /** The parts that need no test, by reason. Parts are separated by white space. */
  readonly exempt: Readonly<Record<string, string>>;
}

/** Defines a test for each row. */
export function testRows<Args extends unknown[]>(files: readonly Rows<Args>[], ...args: Args): void {
  for (const rows of files.flatMap((file) => Object.values(file)))
    for (const [title, run] of Object.entries(rows)) it(title, () => run(...args));
}

/** Defines the tests that a rule's table is complete and up to date. */
export function testCompleteness(files: readonly ByPartAndTitle<unknown>[], { tests, exempt }: Elsewhere): void {
  it('every part has either tests for this rule or one reason why it needs none', () => {
    const tested = [...files, tests]
      .flatMap((file) => Object.entries(file))
      .flatMap(([part, rows]) => (Object.keys(rows).length > 0 ? part : []));
    const listed = [...new Set(tested), ...Object.values(exempt).flatMap((parts) => parts.trim().split(/\s+/))];
    expect(listed.sort()).toEqual([...PARTS].sort());
  });

  it('every test that the table refers to exists', () => {
    const missing = Object.values(tests)
      .flatMap((titles) => Object.entries(titles))
      .filter(([title, file]) => {
        const source = readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
        return !["'", '"', '`'].some((quote) => source.includes(quote + title + quote));
      });
    expect(missing).toEqual([]);
  });
}
