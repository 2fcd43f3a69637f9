import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { readReport, type Report } from '../../../scripts/tests/report.js';
import { ACCEPTED, PUBLISHED, RELEASE } from '../../compat/previous/accepted.js';
import { checkOut, restoreOldNames, swapVersions, wasEdited } from '../../compat/previous/checkout.js';
import { findUnquoted } from '../../compat/previous/quotes.js';
import { RENAMES } from '../../compat/previous/renames.js';
import { unproven, verdictOn } from '../../compat/previous/verdict.js';
import { suiteOfFile } from '../suites.js';

const program = new Command('npm run test:previous --')
  .description("Runs the last release's tests, unedited, against today's source.")
  .argument('[paths...]', 'only the files whose path contains one of these')
  .option('--all', "also the files that are unchanged, which today's suite runs anyway", false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
if (spawnSync('git', ['cat-file', '-e', RELEASE]).status !== 0)
  program.error(`error: the history lacks the commit ${RELEASE}; run "git fetch --unshallow"`);

const readPublished = (path: string) => spawnSync('git', ['show', `${PUBLISHED}:${path}`], { encoding: 'utf8' }).stdout;
const unquoted = findUnquoted(ACCEPTED, readPublished);
for (const problem of unquoted) console.log(`A break, unless you correct test/compat/previous/accepted.ts: ${problem}`);
if (unquoted.length > 0) process.exit(1);

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-previous-')));
process.on('exit', () => rmSync(folder, { recursive: true }));
process.on('SIGINT', () => process.exit(130));
checkOut(RELEASE, folder);
restoreOldNames(join(folder, 'src'), RENAMES);

function isWanted(file: string): boolean {
  // The tooling tests check the repository, not the library.
  if (!file.endsWith('.test.ts') || file.startsWith('test/tooling/') || suiteOfFile(file) === 'long') return false;
  return program.args.length === 0 || program.args.some((path) => file.includes(path));
}

const candidates = readdirSync(join(folder, 'test'), { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter(isWanted);
if (candidates.length === 0) program.error('error: no test file matches; check the paths');

// A change to the shared setup can weaken any test. The quick files are enough to show that.
const hasNewSetup = wasEdited('vitest.config.ts', folder, '.');
const { all } = program.opts<{ all: boolean }>();
const files = candidates.filter(
  (file) => all || (hasNewSetup && suiteOfFile(file) === 'quick') || wasEdited(file, folder, '.'),
);
console.log(
  `Running ${files.length} test files of ${RELEASE}; skipping ${candidates.length - files.length} unchanged.`,
);
if (files.length === 0) process.exit(0);

function run(name: string, testFiles: readonly string[]): Report {
  const output = resolve(`.reports/previous-${name}.json`);
  rmSync(output, { force: true });
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=json', `--outputFile=${output}`];
  spawnSync(process.execPath, [...vitest, ...testFiles], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, TEST_SUITE: 'gate', TEST_BUDGET: undefined, TEST_SEED: undefined },
  });
  return readReport(output);
}

/** Runs today's proof of each corrected result against the release's source. Returns the proofs that do not fail. */
function checkProofs(): string[] {
  const proofs = ACCEPTED.filter(({ tests }) => tests.some(({ file }) => files.includes(`test/${file}`))).flatMap(
    (entry) => ('provenBy' in entry ? [entry.provenBy] : []),
  );
  if (proofs.length === 0) return [];
  swapVersions(RELEASE, folder);
  const proofFiles = proofs.map(({ file }) => `test/${file}`);
  return unproven(run('proofs', proofFiles), join(folder, 'test'), proofs);
}

const report = run('tests', files);
const acceptedFailures = ACCEPTED.flatMap(({ tests }) => tests);
const { accepted, broken, stale } = verdictOn(report, join(folder, 'test'), acceptedFailures);
const finished = report.testResults.filter((file) => file.assertionResults.every(({ status }) => status !== 'pending'));
const unfinished = files.filter((file) => !finished.some(({ name }) => name === join(folder, file)));
for (const { test, message } of broken) console.log(`Broken: ${test}\n  ${message.split('\n', 1)[0]}`);
for (const test of stale)
  console.log(`Did not fail as listed; correct or remove it in test/compat/previous/accepted.ts: ${test}`);
const falseProofs = checkProofs();
for (const test of falseProofs) console.log(`Does not fail on the release, so it proves no wrong result: ${test}`);
for (const file of unfinished) console.log(`Did not finish: ${file}`);
console.log(
  `${RELEASE}: ${report.numPassedTests} tests pass, ${accepted} differ as accepted, ${broken.length} are broken`,
);
process.exitCode = broken.length + stale.length + unfinished.length + falseProofs.length === 0 ? 0 : 1;
