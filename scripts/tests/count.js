/**
 * Prints the slowest files of vitest's JSON reports, and in the last line how many tests passed and failed. A missing
 * report counts as one failed test, and there are never fewer failures than `--failed-steps`. Names the failed tests on
 * standard error. Exits with 1 when any failed, or none passed.
 */
import { relative } from 'node:path';
import { parseArgs } from 'node:util';
import { countTests, failures, readReport, slowestFiles } from './report.js';

const SLOWEST = 15;

/** @param {string} file @returns {{ passed: number, failed: number }} */
function summarize(file) {
  try {
    const report = readReport(file);
    process.stdout.write(`The slowest files in ${file}:\n`);
    for (const { name, ms } of slowestFiles(report, SLOWEST))
      process.stdout.write(`${(ms / 1000).toFixed(1).padStart(7)} s  ${relative('.', name)}\n`);
    for (const failure of failures(report)) process.stderr.write(`Failed test: ${failure}\n`);
    return countTests(report);
  } catch (error) {
    process.stderr.write(`no report of the tests: ${String(error)}\n`);
    return { passed: 0, failed: 1 };
  }
}

const { values, positionals } = parseArgs({ options: { 'failed-steps': { type: 'string' } }, allowPositionals: true });
const counts = positionals.map(summarize);
const passed = counts.reduce((sum, count) => sum + count.passed, 0);
const failedTests = counts.reduce((sum, count) => sum + count.failed, 0);
const failed = Math.max(failedTests, Number(values['failed-steps'] ?? 0));
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = passed > 0 && failed === 0 ? 0 : 1;
