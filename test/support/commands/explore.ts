import { CommanderError } from 'commander';
import { models } from '../../stress/models/index.ts';
import { parseExploreArgs, type ExploreArgs } from './explore-call.ts';
import { ExplorePool } from './explore-pool.ts';
import { exploreRun, type ExploreReport, type ExploreRun } from './explore-run.ts';

const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

const { runs, json } = parseOrExit();
if (runs.length === 1) runInProcess(runs[0]!);
else await runInPool(runs);

function parseOrExit(): ExploreArgs {
  try {
    return parseExploreArgs(process.argv.slice(2));
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) process.exit(0); // the help was printed
    process.stderr.write(`${error.message.replaceAll('\n', ' ').trim()}\n`);
    process.exit(2);
  }
}

/** Runs a single exploration in this process. */
function runInProcess(run: ExploreRun): void {
  const { line, outcomes, remarks } = exploreRun(run);
  if (json) {
    console.log(JSON.stringify(line));
  } else {
    console.log(`${run.model}, ${run.size} ${models[run.model]!.sizeOf}`);
    console.table(line);
    for (const outcome of outcomes) console.log(outcome);
  }
  for (const remark of remarks) process.stderr.write(`${remark}\n`);
  if (line.violation !== null) process.exitCode = 1;
}

/** Runs several explorations in child processes. */
async function runInPool(all: readonly ExploreRun[]): Promise<void> {
  const pool = new ExplorePool(all);
  let stopped = false;
  for (const [signal, exitCode] of Object.entries(SIGNALS)) {
    process.once(signal, () => {
      stopped = true;
      void pool.end().then(() => process.exit(exitCode));
    });
  }
  const reports: ExploreReport[] = [];
  await pool.run((report) => {
    const { line, remarks } = report;
    reports.push(report);
    if (json) console.log(JSON.stringify(line));
    for (const remark of remarks) process.stderr.write(`${line.model} ${line.size}: ${remark}\n`);
    if (line.violation !== null) process.exitCode = 1;
  });
  if (!stopped && !json) printTable(reports);
}

function printTable(reports: readonly ExploreReport[]): void {
  console.table(reports.map(({ line: { model, size, ...rest } }) => ({ model, size, ...rest })));
  for (const { line, outcomes } of reports) {
    for (const outcome of outcomes) console.log(`${line.model} ${line.size}: ${outcome}`);
  }
}
