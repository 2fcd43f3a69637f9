import { mkdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { entries } from '../entries.js';
import { countTests, failures, readReport } from '../test-report.js';
import type { Children, Ended } from './children.js';
import { findRuntime, type Found, type Runtime } from './runtimes.js';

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
export interface Bench {
  /** The copy of the checkout, where the tests run. */
  readonly checkout: string;
  /** The project that has the packed tarball. */
  readonly project: string;
  /** A folder for other temporary files. */
  readonly temporary: string;
  readonly children: Children;
  /** Whether to skip the test suite. */
  readonly quick: boolean;
  /** Logs the current step. */
  readonly say: (what: string) => void;
  /** Called with the number of finished test files, starting at 0. */
  readonly tested: (files: number) => void;
}

/** Runs everything in one runtime. Rejects only when it is interrupted. */
export async function runEntry(runtime: Runtime, bench: Bench): Promise<Outcome> {
  const { name } = runtime;
  bench.say(`${name}: looking for it`);
  const found = await findRuntime(runtime, bench.temporary, bench.children);
  if ('missing' in found) {
    const row = { runtime: name, version: null, tests: null, import: null, require: null, smoke: null };
    return { row, problems: [], missing: found.missing };
  }
  return await new Entry(runtime, found, bench).run();
}

class Entry {
  readonly #runtime: Runtime;
  readonly #found: Found;
  readonly #bench: Bench;
  readonly #problems: string[] = [];

  constructor(runtime: Runtime, found: Found, bench: Bench) {
    this.#runtime = runtime;
    this.#found = found;
    this.#bench = bench;
  }

  async run(): Promise<Outcome> {
    const { name, runsTests } = this.#runtime;
    const { version } = this.#found;
    this.#bench.say(`${name}: ${version}, the packed tarball`);
    const names = entries.map((entry) => entry.name);
    const imported = await this.#program('import', 'import.mjs', names, (value) => typeof value === 'number');
    const required = await this.#program('require', 'require.cjs', names, (value) => typeof value === 'number');
    const folder = join(this.#bench.temporary, `smoke-${name}`);
    mkdirSync(folder);
    const smoke = await this.#program('smoke', 'smoke.mjs', [folder], (value) => value === null);
    const tests = runsTests && !this.#bench.quick ? await this.#tests() : null;
    const row = { runtime: name, version, tests, import: imported, require: required, smoke };
    return { row, problems: this.#problems, missing: null };
  }

  /** Runs a check program, which prints its results as a JSON object. Returns whether all checks passed. */
  async #program(
    step: string,
    file: string,
    args: readonly string[],
    good: (value: unknown) => boolean,
  ): Promise<boolean> {
    const { project: cwd, children } = this.#bench;
    const ended = await children.run(this.#found.path, [...this.#runtime.args, file, ...args], {
      cwd,
      timeoutMs: PROGRAM_MS,
      env: { NO_COLOR: '1' },
    });
    const findings = parseFindings(ended);
    if (findings === null) return this.#complain(`${step}: no result; ${ended.how}`, ended.stderr.trim());
    const bad = Object.entries(findings).filter(([, value]) => !good(value));
    for (const [what, value] of bad) this.#complain(`${step} of ${what}: ${shortened(String(value))}`);
    return bad.length === 0;
  }

  async #tests(): Promise<{ passed: number; failed: number }> {
    const { checkout, children, temporary } = this.#bench;
    const { name } = this.#runtime;
    this.#bench.say(`${name}: ${this.#found.version}, the tests`);
    const report = join(temporary, `tests-${name}.json`);
    const TMPDIR = join(temporary, `t-${name}`);
    mkdirSync(TMPDIR);
    const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
    let files = 0;
    this.#bench.tested(files);
    const ended = await children.run(this.#found.path, ['node_modules/vitest/vitest.mjs', 'run', ...reporters], {
      cwd: checkout,
      timeoutMs: TESTS_MS,
      env: {
        TMPDIR,
        TEST_SUITE: 'gate',
        NO_COLOR: '1',
        PATH: `${this.#found.folder}${delimiter}${process.env.PATH ?? ''}`,
      },
      onLine: (line) => void (/^ [✓❯] .*\S\.test\.ts/.test(line) && this.#bench.tested(++files)),
    });
    return this.#testCount(report, ended);
  }

  #testCount(file: string, ended: Ended): { passed: number; failed: number } {
    try {
      const report = readReport(file);
      const count = countTests(report);
      for (const failure of failures(report)) this.#complain(`test ${failure}`);
      if (count.failed > 0 || ended.code === 0) return count;
      this.#complain(`tests: ${ended.how}, though none failed`, ended.stderr.trim()); // an error outside of any test
      return { ...count, failed: 1 };
    } catch {
      this.#complain(`tests: no report; ${ended.how}`, ended.stderr.trim());
      return { passed: 0, failed: 1 };
    }
  }

  #complain(...lines: readonly string[]): false {
    const text = lines.filter((line) => line !== '').join('\n');
    this.#problems.push(`${this.#runtime.name} ${this.#found.version}: ${text}`);
    return false;
  }
}

/** Keeps the first lines of an error, dropping the rest of the stack trace. */
function shortened(text: string): string {
  return text.trim().split('\n').slice(0, ERROR_LINES).join('\n');
}

/** Parses the last line of a program's output; `null` if the program failed. */
function parseFindings({ code, stdout }: Ended): Readonly<Record<string, unknown>> | null {
  if (code !== 0) return null;
  try {
    return JSON.parse(stdout.trim().split('\n').at(-1)!) as Record<string, unknown>;
  } catch {
    return null;
  }
}
