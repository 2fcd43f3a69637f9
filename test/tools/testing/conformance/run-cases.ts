import { expect, it } from 'vitest';
import type { ConformanceCase } from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';

/**
 * Registers conformance cases as tests.
 * @param test - pass `it.concurrent` for cases that mostly wait
 */
export function runCases(cases: readonly ConformanceCase[], test: typeof it.concurrent = it): void {
  for (const { name, run } of cases) test(name, run);
}

/** Samples a suite that runs in full elsewhere: every eighth case, or all cases in a thorough run. */
export function sampleOf(cases: readonly ConformanceCase[]): ConformanceCase[] {
  return cases.filter((_, at) => at % budget(8, 1) === 0);
}

/** Runs a case that must fail, and returns its error message. */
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
