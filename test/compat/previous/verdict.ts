import { relative } from 'node:path';
import { failedOutside, type Report } from '../../../scripts/tests/report.js';
import type { AcceptedFailure, TestName } from './accepted.js';

const formatTest = ({ file, name }: TestName): string => `${file} > ${name}`;

function failedTests({ testResults }: Report, testFolder: string) {
  return testResults.flatMap((result) =>
    result.assertionResults
      .filter(({ status }) => status === 'failed')
      .map(({ fullName, failureMessages }) => ({
        test: formatTest({ file: relative(testFolder, result.name!), name: fullName! }),
        message: failureMessages?.[0] ?? '',
      })),
  );
}

/** Compares the failures in a report with the accepted ones. Each accepted failure excuses a single test. */
export function verdictOn(report: Report, testFolder: string, accepted: readonly AcceptedFailure[]) {
  const files = new Map(report.testResults.map((result) => [relative(testFolder, result.name!), result]));
  const unused = new Set(accepted.filter(({ file }) => files.has(file)));
  const failures = failedTests(report, testFolder);
  const brokenTests = failures.filter(({ test, message }) => {
    const match = [...unused].find((entry) => formatTest(entry) === test && message.includes(entry.failsWith));
    return match === undefined || !unused.delete(match);
  });
  const brokenFiles = [...files]
    .filter(([, result]) => failedOutside(result))
    .map(([file, { message = '' }]) => ({ test: `${file} > (the file)`, message }));
  return {
    accepted: failures.length - brokenTests.length,
    broken: [...brokenFiles, ...brokenTests],
    /** Entries that excused no test. Left in the list, they would hide a later break. */
    stale: [...unused].filter(({ mayPass }) => !mayPass).map(formatTest),
  };
}

/** The proofs that did not fail in a run against the release's source. A file that does not load proves nothing. */
export function unproven(report: Report, testFolder: string, proofs: readonly TestName[]): string[] {
  const failed = new Set(failedTests(report, testFolder).map(({ test }) => test));
  return proofs.map(formatTest).filter((test) => !failed.has(test));
}
