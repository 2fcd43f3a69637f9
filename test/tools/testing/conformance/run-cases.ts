import { expect, it } from 'vitest';
import type { ConformanceCase } from '../../../../src/entries/testing.js';
import { budget } from '../../../support/budget.js';

/** Runs the cases of a kit as tests. @param test - `it.concurrent` for those that mostly wait */
export function runCases(cases: readonly ConformanceCase[], test: typeof it.concurrent = it): void {
  for (const { name, run } of cases) test(name, run);
}

/** For a kit that runs whole elsewhere: every eighth case, and all in the long run. */
export function sampleOf(cases: readonly ConformanceCase[]): ConformanceCase[] {
  return cases.filter((_, at) => at % budget(8, 1) === 0);
}

/** Runs one case, which must fail, and returns what it says. */
export async function failureOf(cases: readonly ConformanceCase[], name: string): Promise<string> {
  const found = cases.find((one) => one.name === name);
  expect(found, `a case named "${name}"`).toBeDefined();
  const error: unknown = await found!.run().then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error, `what "${name}" says`).toMatchObject({ code: 'not-conformant' });
  return (error as Error).message;
}
