import { mkdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { entries } from '../entries.js';
import type { Shard } from '../tests/shard.ts';
import { countTests, failures, readReport } from '../tests/report.js';
import type { ProcessRunner, ProcessResult } from './children.ts';
import { findRuntime, type InstalledRuntime, type Runtime } from './runtimes.ts';

const PROGRAM_MS = 120_000;
const TESTS_MS = 3_600_000;
const ERROR_LINES = 8;

/** One runtime's results, as printed by `--json`. `null` marks a step that did not run. */
export interface Row {
  readonly runtime: string;
  readonly version: string | null;
  readonly tests: { readonly passed: number; readonly failed: number } | null;
  readonly import: boolean | null;
  readonly require: boolean | null;
  readonly smoke: boolean | null;
}

/** A runtime's results and their explanations. */
export interface Outcome {
  readonly row: Row;
  /** One message per failure. */
  readonly problems: readonly string[];
  /** Why the runtime is unavailable; `null` if it is available. */
  readonly missing: string | null;
}

/** The context shared by all runtimes. */
export interface MatrixContext {
  /** The copy of the checkout, where the tests run. */
  readonly checkout: string;
  /** The project that has the packed tarball. */
  readonly project: string;
  /** A folder for other temporary files. */
  readonly temporary: string;
  readonly children: ProcessRunner;
  /** Whether to skip the test suite. */
  readonly quick: boolean;
  /** Limits the suite to a part of its files. */
  readonly shard?: Shard | undefined;
  /** Logs the current step. */
  readonly say: (what: string) => void;
  /** Called with the number of finished test files, starting at 0. */
  readonly tested: (files: number) => void;
}

/** Runs everything in one runtime. Rejects only when it is interrupted. */
export async function runEntry(runtime: Runtime, context: MatrixContext): Promise<Outcome> {
  const { name } = runtime;
  context.say(`${name}: looking for it`);
  const installation = await findRuntime(runtime, context.temporary, context.children);
  if ('missing' in installation) {
    const row = { runtime: name, version: null, tests: null, import: null, require: null, smoke: null };
    return { row, problems: [], missing: installation.missing };
  }
  return await new Entry(runtime, installation, context).run();
}

class Entry {
  readonly #runtime: Runtime;
  readonly #installation: InstalledRuntime;
  readonly #context: MatrixContext;
  readonly #problems: string[] = [];

  constructor(runtime: Runtime, installation: InstalledRuntime, context: MatrixContext) {
    this.#runtime = runtime;
    this.#installation = installation;
    this.#context = context;
  }

  async run(): Promise<Outcome> {
    const { name, runsTests } = this.#runtime;
    const { version } = this.#installation;
    this.#context.say(`${name}: ${version}, the packed tarball`);
    const names = entries.map((entry) => entry.name);
    const imported = await this.#runProgram('import', 'import.mjs', names, (value) => typeof value === 'number');
    const required = await this.#runProgram('require', 'require.cjs', names, (value) => typeof value === 'number');
    const folder = join(this.#context.temporary, `smoke-${name}`);
    mkdirSync(folder);
    const smoke = await this.#runProgram('smoke', 'smoke.mjs', [folder], (value) => value === null);
    const tests = runsTests && !this.#context.quick ? await this.#runTests() : null;
    const row = { runtime: name, version, tests, import: imported, require: required, smoke };
    return { row, problems: this.#problems, missing: null };
  }

  /** Runs a check program, which prints its results as a JSON object. Returns whether all checks passed. */
  async #runProgram(
    step: string,
    file: string,
    args: readonly string[],
    isOk: (value: unknown) => boolean,
  ): Promise<boolean> {
    const { project: cwd, children } = this.#context;
    const result = await children.run(this.#installation.path, [...this.#runtime.args, file, ...args], {
      cwd,
      timeoutMs: PROGRAM_MS,
      env: { NO_COLOR: '1' },
    });
    const findings = parseFindings(result);
    if (findings === null) return this.#addProblem(`${step}: no result; ${result.how}`, result.stderr.trim());
    const bad = Object.entries(findings).filter(([, value]) => !isOk(value));
    for (const [what, value] of bad) this.#addProblem(`${step} of ${what}: ${truncateError(String(value))}`);
    return bad.length === 0;
  }

  async #runTests(): Promise<{ passed: number; failed: number }> {
    const { checkout, children, temporary } = this.#context;
    const { name } = this.#runtime;
    this.#context.say(`${name}: ${this.#installation.version}, the tests`);
    const report = join(temporary, `tests-${name}.json`);
    const TMPDIR = join(temporary, `t-${name}`);
    mkdirSync(TMPDIR);
    const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
    const { shard } = this.#context;
    const part = shard === undefined ? [] : [`--shard=${shard.index}/${shard.count}`];
    let files = 0;
    this.#context.tested(files);
    const result = await children.run(
      this.#installation.path,
      ['node_modules/vitest/vitest.mjs', 'run', ...reporters, ...part],
      {
        cwd: checkout,
        timeoutMs: TESTS_MS,
        env: {
          TMPDIR,
          TEST_SUITE: 'gate',
          NO_COLOR: '1',
          PATH: `${this.#installation.folder}${delimiter}${process.env.PATH ?? ''}`,
        },
        onLine: (line) => void (/^ [✓❯] .*\S\.test\.ts/.test(line) && this.#context.tested(++files)),
      },
    );
    return this.#testCount(report, result);
  }

  #testCount(file: string, result: ProcessResult): { passed: number; failed: number } {
    try {
      const report = readReport(file);
      const count = countTests(report);
      for (const failure of failures(report)) this.#addProblem(`test ${failure}`);
      if (count.failed > 0 || result.code === 0) return count;
      // An error outside of any test.
      this.#addProblem(`tests: ${result.how}, though none failed`, result.stderr.trim());
      return { ...count, failed: 1 };
    } catch {
      this.#addProblem(`tests: no report; ${result.how}`, result.stderr.trim());
      return { passed: 0, failed: 1 };
    }
  }

  #addProblem(...lines: readonly string[]): false {
    const text = lines.filter((line) => line !== '').join('\n');
    this.#problems.push(`${this.#runtime.name} ${this.#installation.version}: ${text}`);
    return false;
  }
}

/** Keeps the first lines of an error, dropping the rest of the stack trace. */
function truncateError(text: string): string {
  return text.trim().split('\n').slice(0, ERROR_LINES).join('\n');
}

/** Parses the last line of a program's output; `null` if the program failed. */
function parseFindings({ code, stdout }: ProcessResult): Readonly<Record<string, unknown>> | null {
  if (code !== 0) return null;
  try {
    return JSON.parse(stdout.trim().split('\n').at(-1)!) as Record<string, unknown>;
  } catch {
    return null;
  }
}
