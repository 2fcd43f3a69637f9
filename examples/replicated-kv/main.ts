/**
 * A multi-process replicated key-value store whose leader is killed while a client writes. Prints the performance, and
 * whether any write was lost. See docs/guide/replicated-kv.md.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Authority } from './certificates.ts';
import { Cluster } from './cluster.ts';
import { runCommand } from './commands.ts';
import { runDemo, type DemoParts } from './demo.ts';
import { reasonOf } from './errors.ts';
import { noHistory, openHistory } from './history.ts';
import { KeptCluster } from './keep.ts';
import { createReporter } from './narrator.ts';
import { parseCall, type Options } from './options.ts';
import { makeJournalFolder } from './place.ts';
import { RecordedHistory } from './recorded-history.ts';
import { listProblems, hasPassed, jsonLine, table, type Result } from './report.ts';
import { fileRecords, mimeRecords, Workload } from './workload.ts';
import { interrupted, runProgram } from '../helpers/program.ts';

/** Runs the demo or a client command, and returns the exit code. */
async function main(): Promise<number> {
  const call = parseCall(process.argv.slice(2));
  return 'command' in call ? await Promise.race([runCommand(call.command), interrupted]) : await runOnce(call.run);
}

async function runOnce(options: Options): Promise<number> {
  const { records, note } = options.input === undefined ? mimeRecords() : fileRecords(options.input);
  const file = options.history === undefined ? noHistory : openHistory(options.history);
  const history = new RecordedHistory(file, options.ops * (options.nodes + 1));
  const narrator = createReporter();
  if (note !== null) narrator.say(note);
  if (options.nodes < 3) narrator.say(noMajorityWarning(options.nodes));
  const result = await run({ options, workload: new Workload(records, options.ops), history, narrator });
  if (!(options.keep && hasPassed(result))) printResult(options, result);
  return hasPassed(result) ? 0 : 1;
}

/**
 * Runs the demo, and always cleans up its processes and files. With `--keep`, a cluster that passed verification runs
 * until it is stopped.
 */
async function run(parts: Omit<DemoParts, 'cluster' | 'authority' | 'stopped'>): Promise<Result> {
  const { options, history, narrator } = parts;
  const directory = makeJournalFolder();
  const authority = options.secure ? await createAuthority() : null;
  const cluster = new Cluster(options.nodes, directory, { engine: options.engine, firstPort: options.port, authority });
  let kept: KeptCluster | null = null;
  try {
    if (options.keep) kept = await KeptCluster.prepare({ cluster, directory, authority, narrator });
    const stopped = Promise.race([cluster.failure, interrupted, ...(kept === null ? [] : [kept.stoppedEarly()])]);
    const result = await runDemo({ ...parts, cluster, authority, stopped });
    if (kept !== null && hasPassed(result)) {
      printResult(options, result);
      await kept.stay(interrupted);
    }
    await (kept === null ? Promise.race([cluster.stop(), interrupted]) : cluster.stop());
    return result;
  } finally {
    narrator.stop();
    await cluster.killAll();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    history.close();
    await kept?.leave();
  }
}

/** Imports lazily, because the X.509 library is slow to load. */
async function createAuthority(): Promise<Authority> {
  const { Authority } = await import('./certificates.ts');
  return await Authority.create();
}

function printResult(options: Options, result: Result): void {
  process.stdout.write(`${options.json ? jsonLine(options, result) : table(options, result)}\n`);
  for (const problem of listProblems(result)) process.stderr.write(`${problem}\n`);
  if (result.consistency.violation !== null) writePage(options, result.consistency.violation.page);
}

/** Writes the HTML timeline of a violation next to the history file, or else to the temporary folder. */
function writePage(options: Options, page: string): void {
  const path =
    options.history === undefined ? join(tmpdir(), `quorate-violation-${process.pid}.html`) : `${options.history}.html`;
  try {
    writeFileSync(path, page);
    process.stderr.write(`a timeline of the violation: ${path}\n`);
  } catch (error) {
    process.stderr.write(`cannot write a timeline of the violation to ${path}: ${reasonOf(error)}\n`);
  }
}

function noMajorityWarning(nodes: number): string {
  const left = nodes === 1 ? 'nobody is left' : 'one of two is no majority';
  return `no kill is survived here (${left}): the dead process is restarted at once, and failover includes that`;
}

await runProgram(main);
