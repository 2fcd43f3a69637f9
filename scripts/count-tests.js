/**
 * Prints how many tests passed and failed, from the JSON report of vitest named on the command line. A report that is not
 * there counts as one test that failed. A second argument says how many steps of the gate failed; no fewer failures are printed.
 * Names the failed tests on standard error. Exits with 1 when any failed, or none passed.
 */
import { countTests, failures, readReport } from './test-report.js';

/** @returns {{ passed: number, failed: number }} */
function count() {
  try {
    const report = readReport(process.argv[2] ?? '');
    for (const failure of failures(report)) process.stderr.write(`Failed test: ${failure}\n`);
    return countTests(report);
  } catch (error) {
    process.stderr.write(`no report of the tests: ${String(error)}\n`);
    return { passed: 0, failed: 1 };
  }
}

const { passed, failed: failedTests } = count();
const failed = Math.max(failedTests, Number(process.argv[3] ?? 0));
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = passed > 0 && failed === 0 ? 0 : 1;
