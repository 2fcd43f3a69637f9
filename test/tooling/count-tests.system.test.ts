import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-count-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

function count(passed: number, failed: number, files: readonly (readonly [string, string[]])[]): unknown {
  const report = {
    numPassedTests: passed,
    numFailedTests: failed,
    testResults: files.map(([status, tests]) => ({
      status,
      assertionResults: tests.map((test) => ({ status: test })),
    })),
  };
  writeFileSync(join(folder, 'report.json'), JSON.stringify(report));
  return outcome(join(folder, 'report.json'));
}

function outcome(...args: readonly string[]): unknown {
  const { stdout, status } = spawnSync(process.execPath, ['scripts/tests/count.js', ...args], { encoding: 'utf8' });
  return [/.*\n$/.exec(stdout)?.[0], status];
}

describe('count-tests', () => {
  it('prints the passed and failed counts from the report', () => {
    expect(count(3, 0, [['passed', ['passed', 'passed', 'passed']]])).toEqual(['3 passed, 0 failed\n', 0]);
    expect(count(1, 1, [['failed', ['passed', 'failed']]])).toEqual(['1 passed, 1 failed\n', 1]);
  });

  it('sums the counts of all reports', () => {
    count(3, 1, []);
    const report = join(folder, 'report.json');
    expect(outcome(report, report, report)).toEqual(['9 passed, 3 failed\n', 1]);
  });

  it('lists the slowest files, slowest first', () => {
    const testResults = [1300, 9100, 600].map((endTime, at) => ({
      name: `file-${at}`,
      startTime: 100,
      endTime,
      assertionResults: [],
    }));
    writeFileSync(join(folder, 'report.json'), JSON.stringify({ numPassedTests: 3, numFailedTests: 0, testResults }));
    const { stdout } = spawnSync(process.execPath, ['scripts/tests/count.js', join(folder, 'report.json')]);
    expect(String(stdout)).toContain('9.0 s  file-1\n    1.2 s  file-0\n    0.5 s  file-2\n');
  });

  it('prints the names of failed tests', () => {
    const assertionResults = [{ status: 'failed', fullName: 'a lock is fair', failureMessages: ['it is not\n  at x'] }];
    const report = { numPassedTests: 0, numFailedTests: 1, testResults: [{ status: 'failed', assertionResults }] };
    writeFileSync(join(folder, 'report.json'), JSON.stringify(report));
    const { stderr } = spawnSync(process.execPath, ['scripts/tests/count.js', join(folder, 'report.json')]);
    expect(String(stderr)).toBe('Failed test: a lock is fair: it is not\n');
  });

  it('counts a file that failed outside its tests as a failure', () => {
    const files = [
      ['failed', []],
      ['failed', ['skipped']],
      ['passed', ['passed']],
    ] as const;
    expect(
      count(
        1,
        0,
        files.map(([status, tests]) => [status, [...tests]]),
      ),
    ).toEqual(['1 passed, 2 failed\n', 1]);
  });

  it('counts failed CI steps as failures even if no test failed', () => {
    count(3, 0, []);
    expect(outcome(join(folder, 'report.json'), '--failed-steps', '2')).toEqual(['3 passed, 2 failed\n', 1]);
  });

  it('fails when the report is missing or has no tests', () => {
    expect(outcome(join(folder, 'none.json'))).toEqual(['0 passed, 1 failed\n', 1]);
    expect(count(0, 0, [])).toEqual(['0 passed, 0 failed\n', 1]);
  });
});
