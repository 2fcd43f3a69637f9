import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { allMutants } from '../support/all-mutants.ts';
import { testFiles } from '../support/suites.ts';

const root = new URL('../../', import.meta.url);
const files = testFiles();

describe.each(Object.entries(allMutants))('the mutants of %s', (_, mutants) => {
  it("each mutant's `find` string occurs exactly once in its source file", () => {
    const misplaced = mutants.filter(
      ({ file, find }) => readFileSync(new URL(`src/${file}`, root), 'utf8').split(find).length !== 2,
    );
    expect(misplaced.map(({ name }) => name)).toEqual([]);
  });

  it('each mutant changes the code, refers to an existing suite, and has a unique name', () => {
    const wrong = mutants.filter(
      ({ suite, find, replace }) => find === replace || !files.some((file) => file.startsWith(suite)),
    );
    expect(wrong.map(({ name }) => name)).toEqual([]);
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
  });
});
