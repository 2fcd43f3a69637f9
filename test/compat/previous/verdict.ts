import { relative } from 'node:path';
import { failedOutside, type Report } from '../../../scripts/test-report.js';
import type { Accepted } from './accepted.js';

/** Compares the failures in a report with the accepted ones. Tests are named `file > full name`. */
export function verdictOn(report: Report, testFolder: string, accepted: readonly Accepted[]) {
  const results = new Map(report.testResults.map((result) => [relative(testFolder, result.name!), result]));
  const failures = [...results].flatMap(([file, result]) =>
    failedOutside(result)
      ? [{ test: `${file} > (the file)`, message: result.message }]
      : result.assertionResults
          .filter(({ status }) => status === 'failed')
          .map(({ fullName, failureMessages }) => ({ test: `${file} > ${fullName}`, message: failureMessages?.[0] })),
  );
  const namesIn = (entries: readonly Accepted[]) =>
    entries
      .flatMap(({ tests }) => Object.entries(tests))
      .filter(([file]) => results.has(file))
      .flatMap(([file, names]) => names.map((name) => `${file} > ${name}`));
  const listed = namesIn(accepted);
  return {
    accepted: failures.filter(({ test }) => listed.includes(test)).length,
    broken: failures.filter(({ test }) => !listed.includes(test)),
    /** Listed tests that did not fail. Left in the list, they would hide a later break. */
    stale: namesIn(accepted.filter(({ mayPass }) => !mayPass)).filter(
      (name) => !failures.some(({ test }) => test === name),
    ),
  };
}
