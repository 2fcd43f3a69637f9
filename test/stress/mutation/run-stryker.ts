import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installPackages } from '../../../scripts/bench/packages.ts';
import { resultsOf, type MutantResult, type StrykerReport } from './report.ts';
import type { Target } from './targets.ts';

const PACKAGE = new URL('stryker/', import.meta.url);
const BIN = fileURLToPath(new URL('node_modules/@stryker-mutator/core/bin/stryker.js', PACKAGE));

const SETTINGS = {
  testRunner: 'vitest',
  vitest: { configFile: 'test/stress/mutation/vitest.config.ts', related: false },
  ignorePatterns: ['/dist', '/.mutants', '/.reports', '/docs/api', '/docs/site', '*.tgz'],
  disableTypeChecks: false,
  // Most strings are messages, whose wording no test should freeze.
  mutator: { excludedMutations: ['StringLiteral'] },
  // A mutant in a top-level constant has no per-test coverage, so it would run every test.
  ignoreStatic: true,
  dryRunTimeoutMinutes: 20,
  logLevel: 'error',
};

/** Mutates a temporary copy of the project. If Stryker fails, it prints the reason itself. */
export function runStryker(
  targets: readonly Target[],
  tests: readonly string[],
  concurrency: number,
): MutantResult[] | 'failed' | 'interrupted' {
  installPackages(PACKAGE);
  mkdirSync('.mutants', { recursive: true });
  const folder = mkdtempSync('.mutants/stryker-');
  const [configFile, reportFile, testsFile] = ['config', 'report', 'tests'].map((name) =>
    resolve(folder, `${name}.json`),
  ) as [string, string, string];
  const config = {
    ...SETTINGS,
    mutate: targets,
    concurrency,
    tempDirName: join(folder, 'copy'),
    reporters: ['json', 'progress-append-only'],
    jsonReporter: { fileName: reportFile },
  };
  try {
    writeFileSync(configFile, JSON.stringify(config));
    writeFileSync(testsFile, JSON.stringify(tests));
    const env = { ...process.env, MUTATION_TESTS: testsFile };
    const { status, signal } = spawnSync(process.execPath, [BIN, 'run', configFile], { stdio: ['ignore', 2, 2], env });
    if (status !== 0) return signal === 'SIGINT' || status === 130 ? 'interrupted' : 'failed';
    return resultsOf(JSON.parse(readFileSync(reportFile, 'utf8')) as StrykerReport);
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
