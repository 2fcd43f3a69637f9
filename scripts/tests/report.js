/** Reads the JSON report of vitest. */
import { readFileSync } from 'node:fs';

/** @typedef {{ status: string, fullName?: string, failureMessages?: string[] }} Assertion */
/** @typedef {{ name?: string, status: string, message?: string, startTime: number, endTime: number, assertionResults: Assertion[] }} TestFile */
/** @typedef {{ numPassedTests: number, numFailedTests: number, testResults: TestFile[] }} Report */

/**
 * How many tests passed and failed. A test file that failed outside its tests (it did not load, a hook threw) counts as
 * one that failed.
 *
 * @param {Report} report
 * @returns {{ passed: number, failed: number }}
 */
export function countTests(report) {
  const outside = report.testResults.filter(failedOutside);
  return { passed: report.numPassedTests, failed: report.numFailedTests + outside.length };
}

/**
 * Lists the failures, each with the first line of its message.
 *
 * @param {Report} report
 * @returns {string[]}
 */
export function failures(report) {
  return report.testResults.flatMap((file) => {
    const failed = file.assertionResults
      .filter(({ status }) => status === 'failed')
      .map(({ fullName = '', failureMessages = [] }) => `${fullName}: ${firstLine(failureMessages[0])}`);
    return failedOutside(file) ? [`${file.name ?? 'a file'}: ${firstLine(file.message)}`] : failed;
  });
}

/**
 * The files whose tests took longest, the slowest first.
 *
 * @param {Report} report
 * @param {number} count
 */
export function slowestFiles(report, count) {
  return report.testResults
    .map(({ name = 'a file', startTime, endTime }) => ({ name, ms: endTime - startTime }))
    .sort((a, b) => b.ms - a.ms)
    .slice(0, count);
}

/** @param {string} file @returns {Report} */
export function readReport(file) {
  return /** @type {Report} */ (JSON.parse(readFileSync(file, 'utf8')));
}

/** Whether a file failed outside its tests. @param {TestFile} file */
function failedOutside({ status, assertionResults }) {
  return status === 'failed' && !assertionResults.some((assertion) => assertion.status === 'failed');
}

/** @param {string} [text] */
function firstLine(text = 'no message') {
  return text.trim().split('\n', 1)[0];
}
