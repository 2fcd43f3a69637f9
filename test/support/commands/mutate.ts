import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { Command } from 'commander';
import { formatResult } from '../../stress/mutation/report.ts';
import { runStryker } from '../../stress/mutation/run-stryker.ts';
import { changedSince, fileOf, filesIn, nearbyFolder, testsIn, type Target } from '../../stress/mutation/targets.ts';
import { suiteOfFile, suitesOf, testFiles } from '../suites.ts';

const program = new Command('npm run mutate --')
  .description('Mutates source lines with StrykerJS, runs the nearby tests, and lists the mutants that survive.')
  .argument('[paths...]', 'files or folders in src, or FILE:FROM-TO')
  .option('--since <commit>', 'only the lines changed since this commit; HEAD if no path is given')
  .option('--tests <texts...>', 'instead of the nearby tests, the files whose path contains one of these')
  .option('--system', 'also run system tests, which need servers', false)
  .option('--concurrency <count>', 'how many mutants to try at once', Number, availableParallelism())
  .option('--json', 'print one JSON object a line, for every mutant', false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
const options = program.opts<{
  since?: string;
  tests?: string[];
  system: boolean;
  concurrency: number;
  json: boolean;
}>();
const suites = suitesOf(options.system ? 'gate' : 'quick');

function targetsOf(path: string): Target[] {
  const files = filesIn([fileOf(path)]);
  if (files.length === 0) program.error(`error: "${path}" has no source file; name a file or a folder in src`);
  return files.map((file) => file + path.slice(fileOf(path).length));
}

function selectTargets(): Target[] {
  const named = program.args.flatMap(targetsOf);
  if (options.since === undefined && named.length > 0) return named;
  const { since = 'HEAD' } = options;
  if (spawnSync('git', ['cat-file', '-e', `${since}^{commit}`]).status !== 0)
    program.error(`error: --since is "${since}"; name a commit, a tag or a branch`);
  const files = new Set(named.map(fileOf));
  return changedSince(since).filter((target) => files.size === 0 || files.has(fileOf(target)));
}

// Stryker receives the signal too. Outlive it, so that its temporary copy is removed.
process.on('SIGINT', () => {});

const chosenTests =
  options.tests &&
  testFiles().filter(
    (file) => suites.includes(suiteOfFile(file)) && options.tests!.some((text) => file.includes(text)),
  );
if (chosenTests?.length === 0) program.error('error: no test file matches --tests; check it, or add --system');

const groups = Map.groupBy(selectTargets(), (target) => (chosenTests ? 'test' : nearbyFolder(target, suites)));
const totals = { mutants: 0, survivors: 0, timeouts: 0, failedRuns: 0 };
for (const [folder, targets] of groups) {
  const tests = chosenTests ?? testsIn(folder, suites);
  console.error(`== ${new Set(targets.map(fileOf)).size} source files, against ${tests.length} files in ${folder}`);
  const results = runStryker(targets, tests, options.concurrency);
  if (results === 'interrupted') process.exit(130);
  if (results === 'failed') {
    console.error('These files were not mutated. If a test fails in a worker thread, choose others with --tests.');
    totals.failedRuns++;
    continue;
  }
  const survivors = results.filter(({ verdict }) => verdict === 'survived' || verdict === 'not covered');
  if (options.json) for (const result of results) console.log(JSON.stringify(result));
  else for (const survivor of survivors) console.log(formatResult(survivor));
  totals.mutants += results.length;
  totals.timeouts += results.filter(({ verdict }) => verdict === 'timed out').length;
  totals.survivors += survivors.length;
}
console.error(
  `${totals.survivors} of ${totals.mutants} mutants survived, and ${totals.timeouts} timed out. ${totals.failedRuns} runs failed.`,
);
process.exitCode = totals.survivors + totals.failedRuns === 0 ? 0 : 1;
