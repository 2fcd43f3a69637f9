/**
 * Runs the tests on several Node versions, and smoke-tests the packed tarball on them and on Bun and Deno. Always
 * cleans up its processes and files.
 */
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ProcessRunner } from './children.ts';
import { runEntry, type Outcome } from './entry.ts';
import { parseOptions, type Options } from './options.ts';
import { copyCheckout, makeProject } from './package.ts';
import { MatrixProgress } from './progress.ts';
import { formatProblems, hasPassed, table } from './report.ts';

/** Signals that stop the run, with their conventional exit codes. */
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

const root = fileURLToPath(new URL('../..', import.meta.url));
const interruption = new AbortController();
let interruptedWith: number | null = null;

for (const [signal, exitCode] of Object.entries(SIGNALS))
  process.on(signal, () => {
    interruptedWith ??= exitCode;
    interruption.abort();
  });

/** Runs one runtime at a time, so that timing-sensitive tests do not disturb each other. */
async function runMatrix(options: Options, folder: string, progress: MatrixProgress): Promise<Outcome[]> {
  const [checkout, project, temporary] = ['checkout', 'project', 't'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  mkdirSync(temporary);
  const children = new ProcessRunner(interruption.signal, temporary);
  progress.say('packing a copy of the checkout');
  copyCheckout(root, checkout);
  await makeProject(checkout, project, children);
  const outcomes: Outcome[] = [];
  for (const runtime of options.runtimes) {
    const outcome = await runEntry(runtime, {
      checkout,
      project,
      temporary,
      children,
      quick: options.quick,
      shard: options.shard,
      say: (what) => progress.say(what),
      tested: (files) => progress.tested(files),
    });
    progress.stop();
    process.stderr.write(formatProblems(outcome));
    if (options.json) process.stdout.write(`${JSON.stringify(outcome.row)}\n`);
    outcomes.push(outcome);
  }
  return outcomes;
}

async function main(): Promise<number> {
  const options = parseOptions();
  const folder = mkdtempSync(join(tmpdir(), 'quorate-matrix-'));
  chmodSync(folder, 0o755); // under root, PostgreSQL runs as another user
  const progress = new MatrixProgress(root, options.shard?.count);
  try {
    const outcomes = await runMatrix(options, folder, progress);
    if (!options.json) process.stdout.write(table(outcomes));
    return hasPassed(outcomes, options.allowMissing) ? 0 : 1;
  } catch (error) {
    if (interruptedWith === null) process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    return interruptedWith ?? 1;
  } finally {
    progress.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

process.exitCode = await main();
